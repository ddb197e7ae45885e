package regex

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// The groups are those that PostgreSQL 17 returns. A dash is a group without a match.
func TestGroupsAsInPostgreSQL(t *testing.T) {
	for _, c := range []struct{ pattern, text, want string }{
		{`(a|ab)(c|bcd)?(d*)`, "abcd", "ab,c,d"},
		{`(week|wee)(night|knights)`, "weeknights", "wee,knights"},
		{`(a?(?:ab)?)(b*)`, "ab", "ab,"},
		{`(?:(a?)(ab)?)(b*)`, "ab", ",ab,"},
		{`(?:a*b*?)(b*)`, "abb", ""},
		{`(?:ab?){0}(k+?)`, "kk", "k"},
		{`(a*)+`, "aa", ""},
		{`(a*)*`, "b", ""},
		{`(a|ab|b)*`, "ab", "ab"},
		{`(?:(a)|(b))*`, "ab", "-,b"},
		{`(a|aa){0,2}`, "aaa", "a"},
		{`(a+?)(a*)$`, "aaa", "a,aa"},
		{`(x|xy)(?=z|yz)(y?z)`, "xyz", "xy,z"},
		{`(\w+)`, "हिंदी", "हिंदी"},
		{`(a\bb)`, "a\bb", "a\bb"},
	} {
		m, err := mustCompile(t, c.pattern, "", PostgreSQL).Find(running{}, []byte(c.text), 0)
		var groups []string
		for i := 2; i < len(m); i += 2 {
			if groups = append(groups, "-"); m[i] >= 0 {
				groups[i/2-1] = c.text[m[i]:m[i+1]]
			}
		}
		if got := strings.Join(groups, ","); err != nil || m == nil || got != c.want {
			t.Errorf("%s in %q: %q, %v; want %q", c.pattern, c.text, got, err, c.want)
		}
	}
}

// A statement keeps the function of Skein's rules for a pattern that FindsAlike accepts.
func TestAlikePatternsHaveOneMeaning(t *testing.T) {
	tokens := strings.Fields(`a b é . [ab] [^a] \d \. \w ( ( ) ) (?: * + ? {1,2} | ^ $`)
	random, alike := rand.New(rand.NewPCG(1, 1)), 0
	for range 5000 {
		var pattern, text string
		for range 1 + random.IntN(7) {
			pattern, text = pattern+tokens[random.IntN(len(tokens))], text+[]string{"a", "b", "é", "1"}[random.IntN(4)]
		}
		postgres, err := Compile(pattern, "", PostgreSQL)
		if err != nil {
			continue
		}
		want, err := allMatches(postgres, text)
		if err != nil {
			t.Fatalf("%s in %q: %v", pattern, text, err)
		}
		for _, dialect := range []Dialect{RE2, POSIX} {
			if !FindsAlike(pattern) {
				continue
			}
			alike++
			if got, err := allMatches(mustCompile(t, pattern, "", dialect), text); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s in %q: %v, %v; want %v", pattern, text, got, err, want)
			}
		}
	}
	if alike < 500 {
		t.Errorf("only %d patterns were compared", alike)
	}
}
