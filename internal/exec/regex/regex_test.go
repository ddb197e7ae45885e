package regex

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"

	"skein/sqlstate"
)

type running struct{ err error }

func (r running) Interrupted() error { return r.err }

func mustCompile(t *testing.T, pattern, flags string, dialect Dialect) *Regexp {
	t.Helper()
	r, err := Compile(pattern, flags, dialect)
	if err != nil {
		t.Fatalf("%q: %v", pattern, err)
	}
	return r
}

func allMatches(r *Regexp, text string) (all [][]int, err error) {
	err = r.Each(running{}, []byte(text), 0, func(m []int) (bool, error) {
		all = append(all, slices.Clone(m))
		return true, nil
	})
	return all, err
}

// An empty lookahead changes no match, but selects the backtracker.
func TestMatchersAgree(t *testing.T) {
	for _, pattern := range []string{``, `a*`, `a|b*`, `a|ab`, `^a`, `a$`, `^`, `\b`, `\Ba`, `(a)|(ä)`, `.`, `a*?`, `(?i:A+)`, `\Qa.`, `(\w+)\W`} {
		for _, text := range []string{"", "a", "baaab", "aa ab\na.\n", "ääaä b"} {
			for _, flags := range []string{"", "n"} {
				for _, dialect := range []Dialect{RE2, POSIX} {
					want, wantErr := allMatches(mustCompile(t, pattern, flags, dialect), text)
					got, err := allMatches(mustCompile(t, "(?=)"+pattern, flags, dialect), text)
					if err = errors.Join(err, wantErr); err != nil || !reflect.DeepEqual(got, want) {
						t.Errorf("%q with flags %q in %q: %v, %v; want %v", pattern, flags, text, got, err, want)
					}
				}
			}
		}
	}
}

func TestLongSearchIsCancelled(t *testing.T) {
	for pattern, size := range map[string]int{`x+y`: 5 << 20, `(x+)+\1y`: 100} {
		_, err := mustCompile(t, pattern, "", RE2).Match(running{context.Canceled}, bytes.Repeat([]byte("x"), size))
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s: error %v", pattern, err)
		}
	}
}

func TestBacktrackingMemoryIsBounded(t *testing.T) {
	_, err := mustCompile(t, `(x)*(?=y)`, "", POSIX).Match(running{}, bytes.Repeat([]byte("x"), 2<<20))
	if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("error %v", err)
	}
}

func FuzzSearch(f *testing.F) {
	for _, pattern := range []string{`(a*)*\1`, `(?<!a|bc)\m[^\W[:digit:]-]{1,2}?`, `(?b)\(a\)\{2\}`, `%\"[a]\"_`, `(?x) \u0061 # c`} {
		f.Add(pattern, "aa bä")
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		similar, _ := FromSimilar(pattern, `\`)
		for _, p := range []string{pattern, similar} {
			r, err := Compile(p, "", POSIX)
			if err != nil {
				continue
			}
			m, _ := r.Find(running{context.Canceled}, []byte(text), 0)
			if m != nil && len(m) != 2*r.Groups+2 {
				t.Fatalf("match %v for %d groups", m, r.Groups)
			}
			for group := range slices.Chunk(m, 2) {
				if group[0] > group[1] || group[1] > len(text) {
					t.Fatalf("match %v", m)
				}
			}
		}
	})
}
