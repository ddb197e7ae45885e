package valueset

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestPatternsMatchAsRegularExpressionsDo(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	word := func(atoms string) (text string) {
		list := strings.Fields(atoms)
		for range random.IntN(5) {
			text += list[random.IntN(len(list))]
		}
		return text
	}
	likeAsRegexp := strings.NewReplacer(`\_`, "_", `\%`, "%", "_", ".", "%", ".*")
	matched := 0
	for range 2000 {
		like, inner := word(`a a B é _ % % \_ \%`), word(`a a B é _ . .* \. \$ \\ | ? * ) (`)
		for source, set := range map[string]*Set{
			"(?s)^" + likeAsRegexp.Replace(like) + "$": Like(like, false), "(?i)^" + likeAsRegexp.Replace(like) + "$": Like(like, true),
			"^(" + inner + ")$": Regexp("^(" + inner + ")$"), "^" + inner: Regexp("^" + inner), inner + "$": Regexp(inner + "$"),
		} {
			if set == nil {
				continue
			}
			re := regexp.MustCompile(source)
			for range 20 {
				text := word(`a a a b B é _ % . $ \`)
				want := re.MatchString(text) || strings.HasPrefix(source, "(?i)") && like != "" && !isASCII(text)
				if set.HasText(text) != want {
					t.Fatalf("%q and %q: want %t", source, text, want)
				} else if want {
					matched++
				}
			}
		}
	}
	if matched < 1000 {
		t.Errorf("only %d matches", matched)
	}
}

func TestCostlyPatternsRestrictNothing(t *testing.T) {
	var sets []*Set
	for i := range maxPatterns + 1 {
		sets = append(sets, Like(fmt.Sprint(i, "%"), false))
	}
	if Union(sets[1:]...) == nil || Union(sets...) != nil || Like(strings.Repeat("%a", maxPatternBytes), false) != nil {
		t.Error("the bounds are not kept")
	}
}
