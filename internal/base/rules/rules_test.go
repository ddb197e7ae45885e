package rules

import (
	"os"
	"strings"
	"testing"
)

func TestEachRuleHasItsOwnSwitch(t *testing.T) {
	for _, r := range All() {
		if named, ok := Named(strings.ToUpper(r.String())); !ok || named != r {
			t.Errorf("%s names rule %d, not %d", r, named, r)
		}
		s := From(With(t.Context(), Switches{}.Without(r)))
		if s.On(r) || s.String() != r.String() {
			t.Errorf("without %s, these are off: %s", r, s)
		}
	}
}

func TestEachRuleIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range All() {
		if !strings.Contains(string(page), "`"+r.String()+"`") {
			t.Errorf("the page lacks %s", r)
		}
	}
}
