package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// sample is an archive in which record n ends at moment 10n and has one file.
type sample struct {
	*Log
	*memoryStore
	t    testing.TB
	tail Tail
}

func newSample(t testing.TB, script string) *sample {
	store := newMemoryStore(map[string][]byte{})
	return (&sample{Open(store), store, t, Tail{Next: 1}}).add(script)
}

// add writes, for each letter, the start of a Chain, a Record, a record that is one Gap, or a Base.
func (s *sample) add(script string) *sample {
	for _, step := range script {
		n := s.tail.Next
		if step == 'b' {
			b := Base{fmt.Sprintf("manifest-%d.json", n-1), s.tail.Last.Chain, s.tail.Last.UpTo, n}
			s.files[b.Manifest] = []byte("good")
			must(s.t, s.AddBase(s.t.Context(), b, s.files[b.Manifest]))
			continue
		}
		r := &Record{Header: Header{Chain: fmt.Sprint(n), After: 10 * n, UpTo: 10 * n}}
		if step != 'c' {
			r.Chain, r.After = s.tail.Last.Chain, s.tail.Last.UpTo
		}
		if step == 'g' {
			r.Gaps = []Gap{{r.After + 2, r.UpTo}, {r.After, r.After + 5}}
		}
		f := File{Path: RowsPath(n) + ".arrow"}
		s.files[f.Path], r.Tables = []byte("good"), []Table{{Changes: []Changes{{After: r.After, UpTo: r.UpTo, Files: []File{f}}}}}
		var err error
		s.tail, err = s.Append(s.t.Context(), s.tail, r)
		must(s.t, err)
	}
	return s
}

func (s *sample) checkFile(_ context.Context, f File) error {
	if string(s.files[f.Path]) != "good" {
		return s.damaged(f.Path, "is bad")
	}
	return nil
}

func (s *sample) checkBase(ctx context.Context, b Base) error {
	return s.checkFile(ctx, File{Path: b.Manifest})
}

// expect verifies the archive.
func (s *sample) expect(spans, damage string) {
	s.t.Helper()
	r, err := s.Verify(s.t.Context(), Checks{s.checkBase, s.checkFile, 2})
	must(s.t, err)
	if fmt.Sprintf("%d", r.Spans) != spans || (damage == "") != (r.Damage == nil) || !strings.Contains(fmt.Sprint(r.Damage), damage) {
		s.t.Fatalf("got %d and %v, want %s and %q", r.Spans, r.Damage, spans, damage)
	}
}

func (s *sample) replay(moment int64) (numbers []int64, _ error) {
	p, err := s.Plan(s.t.Context(), moment)
	if err == nil {
		err = s.Records(s.t.Context(), p, func(r *Record) error { numbers = append(numbers, r.Number); return nil })
	}
	return numbers, err
}

func (s *sample) prune(keep time.Duration) Pruned {
	survey, err := s.Survey(s.t.Context())
	must(s.t, err)
	p, err := s.Prune(s.t.Context(), survey, keep*time.Microsecond, s.checkBase)
	must(s.t, err)
	return p
}

func TestSpansAndPlans(t *testing.T) {
	s := newSample(t, "cbrgrbrcrbrcr")
	s.expect("[{10 20} {30 50} {70 80}]", "")
	for moment, want := range map[int64][]int64{10: nil, 11: {2}, 20: {2}, 30: {2, 3}, 39: {2, 3, 4}, 40: nil, 41: {5}, Latest: {8}} {
		if got, err := s.replay(moment); err != nil || !slices.Equal(got, want) {
			t.Errorf("moment %d takes %d, %v; want %d", moment, got, err, want)
		}
	}
	for _, moment := range []int64{-1, 9, 21, 25, 29, 51, 69, 81, 100} {
		_, err := s.replay(moment)
		failsWith(t, err, sqlstate.ObjectNotInState, "it covers 1970-01-01T00:00:00.000010Z to 1970-01-01T00:00:00.000020Z and ")
	}
	if p, err := s.Plan(t.Context(), Latest); err != nil || len(p.Notes) != 1 {
		t.Errorf("the latest moment is not the end of the log, but the plan is %v, %v", p, err)
	}
	for script, want := range map[string]string{"": "has no archive", "cr": "no base backup", "cbgggggggggggg": "3 more"} {
		_, err := newSample(t, script).replay(15)
		failsWith(t, err, sqlstate.ObjectNotInState, want)
	}
}

func TestDamageIsReportedAndArchivingGoesOn(t *testing.T) {
	const script = "cbrrrrbrrr"
	remove := func(numbers ...int64) func(*sample) {
		return func(s *sample) {
			for _, n := range numbers {
				delete(s.files, recordPath(n))
			}
		}
	}
	spoil := func(pattern string) func(*sample) { return func(s *sample) { s.files[s.glob(pattern)[0]][2] ^= 1 } }
	for name, c := range map[string]struct {
		harm          func(*sample)
		spans, damage string
		lost          int64 // a moment whose records cannot be read
	}{
		"missing":            {remove(3), "[{10 20} {50 80}]", "3.json is missing", 35},
		"missing after base": {remove(7), "[{10 60}]", "7.json is missing", 80},
		"missing tail":       {remove(7, 8), "[{10 60}]", "7.json is missing", 61},
		"missing up to base": {remove(4, 5, 6, 7, 8), "[{10 30}]", "records up to 7", 50},
		"damaged":            {spoil(recordPath(3)), "[{10 20} {50 80}]", "3.json", 21},
		"damaged first":      {spoil(recordPath(1)), "[{10 80}]", "1.json", 0},
		"damaged at base":    {spoil(recordPath(6)), "[{10 50}]", "6.json", 51},
		"damaged tail":       {spoil(recordPath(8)), "[{10 70}]", "8.json", 71},
		"damaged rows":       {spoil(rowsFolder + digits(3) + "*"), "[{10 20} {50 80}]", ".arrow is bad", 0},
		"damaged base":       {spoil("manifest-1.json"), "[{50 80}]", "manifest-1.json is bad", 0},
		"damaged entry":      {spoil(basesFolder + "*"), "[{50 80}]", basesFolder, 20},
		"missing base":       {func(s *sample) { delete(s.files, "manifest-5.json") }, "[{10 80}]", "manifest-5.json is missing", 0},
		"misplaced":          {func(s *sample) { s.files[recordPath(3)] = s.files[recordPath(4)] }, "[{10 20} {50 80}]", "has the number 4", 30},
		"of another log": {func(s *sample) {
			other := newSample(t, "cbrr")
			delete(other.files, recordPath(1))
			delete(other.files, recordPath(2))
			maps.Copy(s.files, other.files)
		}, "[{10 20} {50 80}]", "3.json does not continue", 30},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSample(t, script)
			c.harm(s)
			files := len(s.files)
			s.expect(c.spans, c.damage)
			if _, err := s.replay(c.lost); err == nil {
				t.Errorf("moment %d can be restored", c.lost)
			}
			if s.prune(0); len(s.files) != files && name != "of another log" {
				t.Error("pruning has removed the files of a lost record")
			}
			var err error
			s.tail, err = s.Tail(t.Context())
			if must(t, err); s.tail.Last == nil {
				s.add("c")
			}
			s.add("rrrrbr").prune(10)
			s.expect(fmt.Sprintf("[{%d %d}]", s.tail.Last.After, s.tail.Last.UpTo), "")
		})
	}
}

func TestAppendNoticesALostPredecessor(t *testing.T) {
	s := newSample(t, "cbr")
	var err error
	if s.tail, err = s.Advance(t.Context(), s.tail); err != nil || s.tail.NeedsBase || s.add("r").tail.Complete != 30 {
		t.Fatalf("%+v, %v", s.tail, err)
	}
	delete(s.files, recordPath(3))
	if s.add("r"); !s.tail.NeedsBase || s.tail.Damage == nil || s.tail.Complete != 20 {
		t.Fatalf("%+v", s.tail)
	}
}

func TestAppendRecognisesItsOwnWrite(t *testing.T) {
	_, recipient, err := backupstore.NewKeyPair()
	must(t, err)
	keys, err := backupstore.ParseKeys([]string{recipient}, nil, "")
	must(t, err)
	s := newSample(t, "cb")
	s.Store, err = backupstore.Open(backupstore.Config{Location: t.TempDir(), Keys: keys}) // Each encryption gives other bytes.
	must(t, err)
	defer s.Close()
	direct := s.request
	s.request = func(what string, do func() error) error {
		if err := do(); !strings.HasPrefix(what, "write") {
			return err
		}
		s.request = direct
		return errNoAnswer
	}
	h := Header{Chain: "1", After: 10, UpTo: 20}
	mine := &Record{Header: h}
	for i, want := range []error{errNoAnswer, ErrTaken, nil} {
		if _, err := s.Append(t.Context(), s.tail, []*Record{mine, {Header: h}, mine}[i]); !errors.Is(err, want) {
			t.Fatalf("call %d: got %v, want %v", i, err, want)
		}
	}
}

func TestAppendRefusesWhatCannotBeRead(t *testing.T) {
	s := newSample(t, "cb")
	for want, change := range map[string]func(*Record){
		"the one before ends": func(r *Record) { r.After++ },
		"out of order":        func(r *Record) { r.UpTo = 5 },
		"gap outside":         func(r *Record) { r.Gaps = []Gap{{5, 20}} },
		"outside its moments": func(r *Record) { r.Tables = []Table{{Copies: []Copy{{At: 21}}}} },
		"does not fit": func(r *Record) {
			f := File{Path: RowsPath(2) + ".bundle", Bytes: 5, Bundle: backupstore.Placement{Offset: 5, Bytes: 9}}
			r.Tables = []Table{{Copies: []Copy{{At: 20, Files: []File{f}}}}}
		},
		"cannot have the file": func(r *Record) { r.Tables = []Table{{Copies: []Copy{{At: 20, Files: s.tail.Last.Files}}}} },
	} {
		r := &Record{Header: Header{Chain: "1", After: 10, UpTo: 20}}
		change(r)
		if _, err := s.Append(t.Context(), s.tail, r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

type overwritingStore struct{ Store }

func (s overwritingStore) WriteNew(ctx context.Context, name string, data []byte) error {
	return s.Write(ctx, name, data)
}

func TestCheckExclusive(t *testing.T) {
	s := newSample(t, "")
	must(t, errors.Join(s.CheckExclusive(t.Context()), s.CheckExclusive(t.Context())))
	failsWith(t, Open(overwritingStore{s.memoryStore}).CheckExclusive(t.Context()), sqlstate.FeatureNotSupported, "If-None-Match")
}

func TestNewerFormatIsRefused(t *testing.T) {
	s := newSample(t, "cb")
	must(t, s.writeDocument(t.Context(), recordPath(2), map[string]any{"archive_format": format + 1, "number": "two"}))
	_, err := s.Tail(t.Context())
	failsWith(t, err, sqlstate.FeatureNotSupported, "newer release")
}

func TestPrune(t *testing.T) {
	for _, c := range []struct {
		script string
		keep   time.Duration
		want   string
	}{
		{"cbrrbrrbr", 0, "[{10 60}]"},
		{"cbrrbrrbr", 31, "[{10 60}]"},
		{"cbrrbrrbr", 30, "[{30 60}]"},
		{"cbrrbrrbr", 1, "[{50 60}]"},
		{"cbrgrr", 1, "[{10 20} {30 50}]"},
		{"cbrbrcrrrr", 1, "[{20 30}]"},
		{"cbrbcbr", 11, "[{10 20} {30 40}]"},
		{"cbrbcbr", 10, "[{30 40}]"},
	} {
		s := newSample(t, c.script)
		s.prune(c.keep)
		s.expect(c.want, "")
	}

	s := newSample(t, "cbrrbrrbr")
	s.files["manifest-5.json"] = []byte("bad")
	stays := map[string]bool{RowsPath(5) + ".arrow": false, logFolder + "." + digits(6) + ".json.X.tmp": false, RowsPath(7) + ".arrow": true, rowsFolder + digits(1) + ".txt": true}
	for name := range stays {
		s.files[name] = []byte("x")
	}
	plan, err := s.Plan(t.Context(), 15)
	must(t, err)
	failsWith(t, s.prune(1).Passed, sqlstate.DataCorrupted, "manifest-5.json")
	s.expect("[{30 60}]", "manifest-5.json")
	failsWith(t, s.Records(t.Context(), plan, nil), sqlstate.ObjectNotInState, "--keep-for")
	for name, want := range stays {
		if got := s.files[name] != nil; got != want {
			t.Errorf("%s stays: %t", name, got)
		}
	}
}

func TestNoticeOutlivesAPausedSweep(t *testing.T) {
	s, ctx := newSample(t, ""), t.Context()
	s.files["data/a"], s.files["data/b"] = []byte("a"), []byte("b")
	expectAnnounced := func(want ...string) {
		t.Helper()
		var got []string
		must(t, errors.Join(s.DropNotices(ctx), s.Announced(ctx, func(path string) { got = append(got, path) })))
		if !slices.Equal(got, want) {
			t.Fatalf("%q are announced, want %q", got, want)
		}
	}
	must(t, s.Sweep(ctx, map[string]bool{"data/a": true, "data/b": true}, func() error {
		delete(s.files, "data/a")
		expectAnnounced("data/a", "data/b")
		delete(s.files, "data/b")
		expectAnnounced()
		return nil
	}))
}

// streamingStore lists as a real store does, without collecting the names.
type streamingStore struct{ *memoryStore }

func (s streamingStore) Walk(ctx context.Context, folder, glob string, visit func(backupstore.Entry) error) error {
	if folder != logFolder && folder != rowsFolder {
		return s.memoryStore.Walk(ctx, folder, glob, visit)
	}
	prefix, _, _ := strings.Cut(folder+glob, "*")
	for name := range s.files {
		if strings.HasPrefix(name, prefix) {
			if err := visit(backupstore.Entry{Name: strings.Clone(name)}); err != nil {
				return err
			}
		}
	}
	return nil
}

func TestAWeekOfRecords(t *testing.T) {
	testtier.Sequential(t)
	day := 21_600
	if testtier.Reduced(t) {
		day = 200
	}
	s, all := newSample(t, "c"), map[string][]byte{}
	for _, step := range strings.Repeat("b"+strings.Repeat("r", day), 7) {
		maps.Copy(all, s.add(string(step)).files)
		clear(s.files) // Each append lists the store.
		s.files[recordPath(s.tail.Next-1)] = all[recordPath(s.tail.Next-1)]
	}
	s.files, s.Log = all, Open(streamingStore{s.memoryStore})
	heap := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	var requests atomic.Int64
	before := heap()
	s.request = func(what string, do func() error) error {
		if n := requests.Add(1); n == 20 || n%int64(2*day) == 0 {
			if now := heap(); now > before+2<<20 {
				t.Errorf("the heap has grown by %d bytes at %s", now-before, what)
			}
		}
		return do()
	}
	if s.prune(0); requests.Load() > int64(40+2*7*day/blockRecords) {
		t.Errorf("a survey and a search for orphans take %d requests", requests.Load())
	}
	s.expect(fmt.Sprintf("[{10 %d}]", 10+70*day), "")
	if numbers, err := s.replay(Latest); err != nil || len(numbers) != day {
		t.Errorf("the latest moment takes %d records, %v", len(numbers), err)
	}
	if s.prune(1); len(s.glob(logFolder+"*")) != day || len(s.glob(rowsFolder+"*")) != day {
		t.Errorf("%d files stay", len(s.files))
	}
}

// FuzzDocuments replaces a record or the entry of a base, with a matching checksum.
func FuzzDocuments(f *testing.F) {
	original := newSample(f, "cbrgbr")
	names := original.glob("archive/*/*.json")
	for i, name := range names {
		_, content, _ := bytes.Cut(original.files[name], []byte(`"document": `))
		f.Add(uint8(i), bytes.TrimSuffix(content, []byte("}\n")))
	}
	f.Fuzz(func(t *testing.T, which uint8, content []byte) {
		s := newSample(t, "")
		maps.Copy(s.files, original.files)
		s.files[names[int(which)%len(names)]] = backupstore.Envelope(4, "document", content)
		report, err := s.Verify(t.Context(), Checks{s.checkBase, s.checkFile, 1})
		if sqlstate.CodeOf(err) == sqlstate.FeatureNotSupported {
			return
		}
		must(t, err)
		for _, span := range report.Spans {
			if _, err := s.replay(span.To); span.From > span.To || err != nil && report.Damage == nil && report.Locked == 0 {
				t.Errorf("the span %d is verified, but: %v", span, err)
			}
		}
		s.prune(1)
	})
}
