package textfn

import (
	"bytes"
	"context"
	"reflect"
	"testing"

	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

func TestMatchesInTurnEqualFindAll(t *testing.T) {
	for _, pattern := range []string{``, `a*`, `a|b*`, `^a`, `a$`, `^`, `\b`, `\Ba`, `(a)|(ä)`, `.`, `a*?`, `(?i)A+`, `\Qa.`} {
		for _, text := range []string{"", "a", "baaab", "aa ab\na.\n", "ääaä b"} {
			for _, flags := range []string{"", "n"} {
				c := &regexCache{}
				if err := c.compile([]byte(pattern), []byte(flags), false); err != nil {
					t.Fatal(err)
				}
				var got [][]int
				err := c.eachInTurn(&kernel.Frame{Scratch: &kernel.Scratch{}}, []byte(text), func(m []int) error { got = append(got, m); return nil })
				if want := c.re.FindAllSubmatchIndex([]byte(text), -1); err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%q with flags %q in %q: %v, %v; want %v", pattern, flags, text, got, err, want)
				}
			}
		}
	}
}

func TestLongSearchIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := &regexCache{}
	if err := c.compile([]byte("x+y"), nil, false); err != nil {
		t.Fatal(err)
	}
	f := &kernel.Frame{Scratch: &kernel.Scratch{}}
	f.Scratch.SetQuota(&kernel.TextQuota{Ctx: ctx})
	_, err := c.matches(f, bytes.Repeat([]byte("x"), 5<<20))
	if sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("error %v", err)
	}
}
