package regex

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// checkQuick compares the quick matcher with package regexp, from every offset.
func checkQuick(t *testing.T, pattern string, texts ...string) (decisions int) {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return 0
	}
	m, general := newQuickMatcher(pattern, re.NumSubexp()), &linear{re: re}
	for _, text := range texts {
		for from := range text + " " {
			if m == nil || !utf8.ValidString(text) {
				break
			}
			want, err := general.findSlowly(nil, []byte(text), from)
			if got, decided := m.find([]byte(text), from); decided && err == nil {
				if decisions++; !slices.Equal(got, want) {
					t.Fatalf("%q in %q from %d: %v, want %v", pattern, text, from, got, want)
				}
			}
		}
	}
	return decisions
}

func randomPattern(r *rand.Rand, depth int) (pattern string) {
	atoms := strings.Fields(`a b ab k é € . [^a] [a-k] [aé] \d \pL \W ^ $ \b \B \n (?i:k) (?i:é) (?s:.) (?m:^) (?m:$) [^\x00-\x{10FFFF}]`)
	for range 1 + r.IntN(3) {
		switch kind := r.IntN(6); {
		case depth == 0 || kind > 1:
			pattern += atoms[r.IntN(len(atoms))]
		case kind == 0:
			pattern += "(" + randomPattern(r, depth-1) + ")"
		default:
			pattern += "(?:" + randomPattern(r, depth-1) + "|" + randomPattern(r, depth-1) + ")"
		}
		pattern += []string{"", "", "", "", "*", "+", "?", "*?", "+?", "{2}", "{0,2}", "{0}"}[r.IntN(12)]
	}
	return pattern
}

func TestQuickMatcherEqualsRegexp(t *testing.T) {
	r, decisions := rand.New(rand.NewPCG(1, 2)), 0
	letters := []rune("aaabbkK\u212aéÉ€1 \n")
	for range 3000 {
		texts := make([]string, 4)
		for i := range texts {
			for range r.IntN(9) {
				texts[i] += string(letters[r.IntN(len(letters))])
			}
		}
		decisions += checkQuick(t, randomPattern(r, 2), texts...)
	}
	if decisions < 40000 {
		t.Errorf("the quick matcher decided only %d searches", decisions)
	}
}

type uninterrupted struct{}

func (uninterrupted) Interrupted() error { return nil }

func TestRunsEqualRegexp(t *testing.T) {
	r, compared := rand.New(rand.NewPCG(5, 6)), 0
	text := []byte("ab 12éÉ€ka\nK\u212a€€1a")
	for range 6000 {
		re, err := regexp.Compile(randomPattern(r, r.IntN(2)))
		if err != nil {
			continue
		}
		if m := newQuickMatcher(re.String(), re.NumSubexp()); m.only != nil {
			var got [][]int
			err := m.eachRun(uninterrupted{}, text, 0, func(m []int) (bool, error) { got = append(got, slices.Clone(m)); return true, nil })
			if compared++; err != nil || !slices.EqualFunc(got, re.FindAllSubmatchIndex(text, -1), slices.Equal) {
				t.Fatalf("%s finds %v, %v", re, got, err)
			}
		}
	}
	if compared < 30 {
		t.Errorf("only %d patterns are runs", compared)
	}
}

func TestQuickMatcherGivesUp(t *testing.T) {
	if _, decided := newQuickMatcher(`(a+)+b`, 1).find([]byte(strings.Repeat("a", 60)+"cb"), 0); decided {
		t.Error("an exponential search ran to its end")
	}
}

func FuzzQuickMatcher(f *testing.F) {
	f.Add(`^https://([^/]+)/.*$`, "https://é.example/a")
	f.Add(`(?i)(a|ab)*?\bk+(x*)*`, "abab K")
	f.Fuzz(func(t *testing.T, pattern, text string) { checkQuick(t, pattern, text[:min(len(text), 64)]) })
}
