package regex

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestRequired(t *testing.T) {
	for pattern, want := range map[string]string{
		`ab.*(cd)+(ef)?`: "[[{ab false}] [{cd false}]]", `(?i)ab|c.def`: "[[{AB true} {DEF true}]]", `ab|c*`: "[]",
		`\m(a)b\1c(?!d)`: "[[{a false}] [{b false}] [{c false}]]",
	} {
		re, err := CompileCondition(pattern, "", PostgreSQL)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(re.Required()); got != want {
			t.Errorf("%s requires %s, want %s", pattern, got, want)
		}
	}
}

func TestMatchesHaveTheRequiredLiterals(t *testing.T) {
	r, letters, checked := rand.New(rand.NewPCG(3, 4)), []rune("aaabbkK\u212aéÉ€1 \n"), 0
	for range 2000 {
		pattern := randomPattern(r, 2)
		re, err := CompileCondition(pattern, "", RE2)
		if err != nil || re.linear == nil {
			continue
		}
		text := ""
		for range 20 {
			text += string(letters[r.IntN(len(letters))])
		}
		match := re.linear.re.Find([]byte(text))
		occurs := func(l Literal) bool {
			return strings.Contains(string(match), l.Text) || l.Fold && strings.Contains(strings.ToLower(string(match)), strings.ToLower(l.Text))
		}
		for _, either := range re.Required() {
			if match == nil {
				break
			}
			if checked++; !slices.ContainsFunc(either, occurs) {
				t.Fatalf("%q matches %q without any of %v", pattern, match, either)
			}
		}
	}
	if checked < 100 {
		t.Errorf("only %d conditions were checked", checked)
	}
}
