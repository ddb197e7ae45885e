package notice

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestListIsDistinctAndBounded(t *testing.T) {
	var l List
	if got := l.Add("a", "", "b", "a"); !slices.Equal(got, []string{"a", "b"}) || len(l.Add("b")) > 0 {
		t.Fatalf("added %q", got)
	}
	for i := range 3 * MaxCount {
		l.Add(fmt.Sprint(i))
	}
	if all := l.All(); len(all) != MaxCount+1 || all[MaxCount] != Omitted {
		t.Fatalf("the list is %q", all)
	}
}

func TestClean(t *testing.T) {
	if got, want := Clean("é\x1b[2J\n\xff\u202e\u009b\"\\"), `é\x1b[2J\n\xff\u202e\u009b"\`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	got := Clean("file: " + strings.Repeat("é\x00", MaxBytes) + "; skip overrides this")
	if len(got) > MaxBytes || !utf8.ValidString(got) || !strings.HasPrefix(got, "file: ") || !strings.HasSuffix(got, "overrides this") || Clean(got) != got {
		t.Errorf("a long text became %q", got)
	}
}
