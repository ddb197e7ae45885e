package archive

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"skein/internal/files/store"
)

// freeze makes some files cold, and returns a count of the reads.
func (s *sample) freeze(cold func(name string) bool) *atomic.Int64 {
	var reads atomic.Int64
	s.request = func(what string, do func() error) error {
		if name, ok := strings.CutPrefix(what, "read "); ok {
			if reads.Add(1); s.files[name] != nil && cold(name) {
				return store.ErrCold
			}
		}
		return do()
	}
	return &reads
}

// A moment stays restorable if its base and its records can be read. No other moment takes its place, and no gap is hidden.
func TestRandomColdFiles(t *testing.T) {
	s, random := newSample(t, "cbrrgrbrrrbgrcrbrrgbrr"), rand.New(rand.NewPCG(1, 2))
	moments, needs := []int64{Latest}, map[int64][]string{}
	for moment := int64(5); moment < s.tail.Last.UpTo; moment += 10 {
		moments = append(moments, moment)
	}
	for _, moment := range moments {
		if p, err := s.Plan(t.Context(), moment); err == nil {
			needs[moment] = []string{p.Base.path()}
			for n := p.Base.Next; 10*(n-1) < p.Moment; n++ {
				needs[moment] = append(needs[moment], recordPath(n))
			}
		}
	}
	for range 40 {
		share := random.Float64()
		cold := slices.DeleteFunc(s.glob("archive/*/*.json"), func(string) bool { return random.Float64() < share })
		isCold := func(name string) bool { return slices.Contains(cold, name) }
		s.freeze(isCold)
		for _, moment := range moments {
			read, err := s.replay(moment)
			if need := needs[moment]; err != nil && need != nil && !slices.ContainsFunc(need, isCold) {
				t.Fatalf("moment %d with %q: %v", moment, cold, err)
			} else if err == nil && (need == nil || len(read) == 0 || recordPath(slices.Max(read)) != need[len(need)-1]) {
				t.Fatalf("moment %d with %q takes %d", moment, cold, read)
			}
		}
		if tail, err := s.Tail(t.Context()); err != nil || tail.Damage != nil {
			t.Fatalf("with %q: %v, %v", cold, tail.Damage, err)
		}
	}
}

func TestSurveyReadsFewColdRecords(t *testing.T) {
	s := newSample(t, "cb"+strings.Repeat("r", 300)+"gbr")
	reads := s.freeze(func(name string) bool { return strings.HasPrefix(name, logFolder) && name != recordPath(303) })
	if _, err := s.replay(Latest); err != nil || reads.Load() > 25 {
		t.Fatalf("%d reads, %v", reads.Load(), err)
	}
}

func TestColdNoticeAnnouncesTheEarlierFiles(t *testing.T) {
	s := newSample(t, "")
	s.files["data/t/a"], s.files["sweep-"+randomWord()+".json"] = []byte("a"), []byte("x")
	s.freeze(func(string) bool { return true })
	must(t, errors.Join(s.Announced(t.Context(), func(path string) { delete(s.files, path) }), s.DropNotices(t.Context())))
	if len(s.files) > 0 {
		t.Errorf("%q stay", s.files)
	}
}

func TestScrub(t *testing.T) {
	for name, c := range map[string]struct {
		lost           string
		prunes, broken bool
		damaged        int
	}{
		"intact":           {},
		"old rows":         {lost: rowsFolder + digits(2) + "*", damaged: 1},
		"new rows":         {lost: rowsFolder + digits(4) + "*", damaged: 1, broken: true},
		"pruned meanwhile": {prunes: true},
	} {
		s := newSample(t, "cbrrbrr")
		for _, path := range s.glob(c.lost) {
			delete(s.files, path)
		}
		checkBase := func(ctx context.Context, b Base) error {
			if c.prunes {
				s.prune(1)
			}
			return s.checkBase(ctx, b)
		}
		var found Scrubbed
		must(t, s.Scrub(t.Context(), Checks{checkBase, s.checkFile, 1}, func(soFar Scrubbed) { found = soFar }))
		if len(found.Damage) != c.damaged || (found.Broken != nil) != c.broken || found.Records == 0 {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
