package regex

import (
	"math/rand/v2"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"
)

func randomStraight(r *rand.Rand, depth int) (pattern string) {
	steps := strings.Fields(`a b b ab é k a? b? (a)? (?:ab)? (?:ab)? (ab)? (?:aa)? (ba)? (?:éa)? (?:aaaabbbba)? a* a+ b+ [ab]* [^a]+ [^b]* .* . .?
		[ab]{2} a{1,3} [ab]{2,} a{0} \w+ ^ $`)
	for range 1 + r.IntN(4) {
		if depth > 0 && r.IntN(3) == 0 {
			pattern += "(" + randomStraight(r, depth-1) + ")"
		} else {
			pattern += steps[r.IntN(len(steps))]
		}
	}
	return pattern
}

func TestStraightPatternsEqualRegexp(t *testing.T) {
	r, decisions := rand.New(rand.NewPCG(11, 12)), 0
	for range 2000 {
		decisions += checkQuick(t, []string{"", "^", "(?i)", "(?s)"}[r.IntN(4)]+randomStraight(r, 2), randomTexts(r)...)
	}
	if decisions < 40000 {
		t.Errorf("the quick matcher decided only %d searches", decisions)
	}
}

// A lookahead that always holds changes no match, but selects the backtracker and the dissector.
func TestOrderedPatternsNeedNoDissector(t *testing.T) {
	r, compared := rand.New(rand.NewPCG(13, 14)), 0
	for range 6000 {
		pattern := []string{"", "^"}[r.IntN(2)] + randomStraight(r, 2)
		tree, err := syntax.Parse(pattern, syntax.Perl)
		if err != nil {
			t.Fatal(err)
		}
		if !ambiguous(tree) || !isOrdered(tree) {
			continue
		}
		compared++
		fast, exact := accelerated(mustCompile(t, pattern, "", PostgreSQL)), mustCompile(t, pattern+"(?=)", "", PostgreSQL)
		for _, text := range append(randomTexts(r), "aab", "abab", "aaaabbbbab") {
			want, wantErr := allMatches(exact, text)
			got, err := allMatches(fast, text)
			if err != nil || wantErr != nil || !slices.EqualFunc(got, want, slices.Equal) {
				t.Fatalf("%q in %q: %v, %v; want %v, %v", pattern, text, got, err, want, wantErr)
			}
		}
	}
	if compared < 500 {
		t.Errorf("only %d patterns were compared", compared)
	}
}

func TestIsOrdered(t *testing.T) {
	for pattern, want := range map[string]bool{
		`^ftps?://(?:www\.)?([^/]+)/.*$`: true, `[a-z]+:(//)?(.*)`: true,
		`a?(?:ab)?`: false, `(?:ab)?(?:abc)?`: false, `(?:ab)*`: false, `(?:ab)?a{64}`: false,
	} {
		tree, err := syntax.Parse(pattern, syntax.Perl)
		if err != nil || isOrdered(tree) != want {
			t.Errorf("%s: %v; want %v", pattern, err, want)
		}
	}
}
