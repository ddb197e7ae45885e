package flightserver

import (
	"testing"

	"skein/sqlstate"
)

func TestLikePattern(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		want          bool
	}{
		{"%", "anything", true},
		{"", "", true},
		{"", "t", false},
		{"line%", "lineitem", true},
		{"line%", "LINEITEM", false},
		{"l_neitem", "lineitem", true},
		{`l\_neitem`, "lineitem", false},
		{`l\_n`, "l_n", true},
		{"a.c", "abc", false},
		{"%item", "lineitem", true},
	} {
		if got := matches(likePattern(&c.pattern), c.name); got != c.want {
			t.Errorf("%q against %q = %v", c.pattern, c.name, got)
		}
	}
	if !matches(likePattern(nil), "x") {
		t.Error("no pattern must match all")
	}
}

func TestTableOfPath(t *testing.T) {
	if schema, name, err := tableOfPath([]string{"t"}); schema != "" || name != "t" || err != nil {
		t.Errorf("one element: %q %q %v", schema, name, err)
	}
	if schema, name, err := tableOfPath([]string{"s", "T"}); schema != "s" || name != "T" || err != nil {
		t.Errorf("two elements: %q %q %v", schema, name, err)
	}
	if _, _, err := tableOfPath([]string{"a", "b", "c"}); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
		t.Errorf("three elements: %v", err)
	}
}
