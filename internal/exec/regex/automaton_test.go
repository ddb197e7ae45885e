package regex

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"skein/internal/base/threshold"
)

// withoutAcceleration keeps a pattern on the matchers that it starts with.
func withoutAcceleration(r *Regexp) *Regexp {
	r.searches = threshold.QuickRegexSearches.Int()
	return r
}

func accelerated(r *Regexp) *Regexp {
	withoutAcceleration(r).accelerate()
	return r
}

// checkAutomata compares the searches with and without automata, from every offset. It counts the matches that automata
// found. They have room for some bytes.
func checkAutomata(t *testing.T, pattern, flags string, dialect Dialect, room int, texts ...string) (matches int) {
	exact, err := Compile(pattern, flags, dialect)
	if err != nil {
		return 0
	}
	withoutAcceleration(exact)
	fast := accelerated(mustCompile(t, pattern, flags, dialect))
	if fast.locator != nil {
		fast.locator.forward.spent = max(fast.locator.forward.spent, maxAutomataBytes-room)
	}
	for _, text := range texts {
		for from := range text + " " {
			want, err := exact.Find(running{}, []byte(text), from)
			if err != nil {
				return matches
			}
			got, err := fast.Find(running{}, []byte(text), from)
			if err != nil || !slices.Equal(got, want) {
				t.Fatalf("%q with flags %q of dialect %d in %q from %d: %v, %v; want %v", pattern, flags, dialect, text, from, got, err, want)
			}
			if got != nil && fast.locates(nil) {
				matches++
			}
			if from > 0 {
				continue
			}
			if found, err := fast.Match(running{}, []byte(text)); err != nil || found != (want != nil) {
				t.Fatalf("%q with flags %q of dialect %d matches %q: %v, %v", pattern, flags, dialect, text, found, err)
			}
		}
	}
	return matches
}

// randomGroups returns a pattern with many groups, most of which match often.
func randomGroups(r *rand.Rand, depth int) (pattern string) {
	atoms := strings.Fields(`a a a b b ab ba k é € . . [^a] [^b] [ab] [aé] \w \W \d ^ $ \y \m \M \Y \b \n`)
	for range 1 + r.IntN(3) {
		opening := []string{"(", "(", "(?:"}[r.IntN(3)]
		switch kind := r.IntN(5); {
		case depth == 0 || kind > 2:
			pattern += atoms[r.IntN(len(atoms))]
		case kind > 0:
			pattern += opening + randomGroups(r, depth-1) + ")"
		default:
			pattern += opening + randomGroups(r, depth-1) + "|" + randomGroups(r, depth-1) + ")"
		}
		pattern += []string{"", "", "", "", "*", "*", "+", "?", "?", "*?", "+?", "??", "{2}", "{0,2}", "{1,3}?", "{0}"}[r.IntN(16)]
	}
	return pattern
}

func randomTexts(r *rand.Rand) []string {
	letters, texts := []rune("aaaaaabbbbkK\u212aéÉ€ि1 \n"), make([]string, 4)
	for i := range texts {
		for range r.IntN(4 + 6*i) {
			texts[i] += string(letters[r.IntN(len(letters))])
		}
	}
	return texts
}

func TestAutomataEqualTheExactMatchers(t *testing.T) {
	r, matches := rand.New(rand.NewPCG(7, 8)), 0
	for range 2500 {
		dialect := []Dialect{PostgreSQL, PostgreSQL, PostgreSQL, POSIX, POSIX, RE2}[r.IntN(6)]
		flags := []string{"", "", "i", "n"}[r.IntN(4)]
		room := []int{maxAutomataBytes, maxAutomataBytes, maxAutomataBytes, r.IntN(4000)}[r.IntN(4)]
		matches += checkAutomata(t, randomGroups(r, 1+r.IntN(2)), flags, dialect, room, randomTexts(r)...)
	}
	if matches < 15000 {
		t.Errorf("automata found only %d matches", matches)
	}
}

func FuzzAutomata(f *testing.F) {
	f.Add(`^[a-z]+://(?:shop\.)?([^/]*)/.*$`, "https://shop.é.example/a", uint16(60000))
	f.Add(`(?i)(a|ab)*?\y(k+|(x*))*`, "abab K", uint16(2000))
	f.Add(`(?n)(\w+)@(a|ab)(.*)$`, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa b@ab\nc", uint16(60000))
	f.Fuzz(func(t *testing.T, pattern, text string, room uint16) {
		text = text[:min(len(text), 64)]
		if utf8.ValidString(text) && len(pattern) <= 64 {
			checkAutomata(t, pattern, "", PostgreSQL, int(room), text)
			checkAutomata(t, pattern, "", POSIX, int(room), text)
		}
	})
}

func TestFailedAttemptsEndInABackwardScan(t *testing.T) {
	const pattern = `(\w+)@(a|ab)`
	text := strings.Repeat("é", 100) + " b@ab"
	checkAutomata(t, pattern, "", PostgreSQL, maxAutomataBytes, text, text[:200])
	r := accelerated(mustCompile(t, pattern, "", PostgreSQL))
	if m, err := r.Find(running{}, []byte(text), 0); err != nil || m == nil || r.locator.backward == nil {
		t.Errorf("match %v, error %v, backward automaton %v", m, err, r.locator.backward)
	}
}

func TestSearchesPastTheLimitsOfAutomata(t *testing.T) {
	random := rand.New(rand.NewPCG(9, 10))
	var noise, distinct strings.Builder
	for range 40000 {
		noise.WriteByte("ab"[random.IntN(2)])
	}
	for c := range rune(maxSymbols) {
		distinct.WriteRune('一' + c)
	}
	for limit, c := range map[string]struct{ pattern, text string }{
		"states":  {`(a|b)*a[ab]{16}`, noise.String()},
		"symbols": {"(x|" + distinct.String() + ")", distinct.String()},
		"program": {`(x|(?:abcde){1000})`, strings.Repeat("abcde", 1000)},
		"text":    {`(x|xy)`, strings.Repeat("a", maxAutomataText) + "xy"},
	} {
		text := []byte(c.text)
		want, wantErr := withoutAcceleration(mustCompile(t, c.pattern, "", PostgreSQL)).Find(running{}, text, 0)
		r := accelerated(mustCompile(t, c.pattern, "", PostgreSQL))
		got, err := r.Find(running{}, text, 0)
		if err = errors.Join(err, wantErr); err != nil || got == nil || !slices.Equal(got, want) || r.locates(text) {
			t.Errorf("%s: %v, %v; want %v without automata", limit, got, err, want)
		}
	}
}

func TestDivisionWithAutomataIsCancelled(t *testing.T) {
	r := accelerated(mustCompile(t, `(a|a.*b)*`, "", PostgreSQL))
	if _, err := r.Find(running{context.Canceled}, bytes.Repeat([]byte("a"), maxAutomataText), 0); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}

func TestAlphabetKnowsTheCharactersOfWords(t *testing.T) {
	for _, dialect := range []Dialect{POSIX, PostgreSQL} {
		a := newAlphabet(&distinctions{inWord: dialect.inWord})
		for c := range unicode.MaxRune + 1 {
			if dialect.inWord(a.neighbours[a.of(c)]) != dialect.inWord(c) {
				t.Fatalf("%U in dialect %d", c, dialect)
			}
		}
	}
}

func BenchmarkGroups(b *testing.B) {
	text := []byte("https://shop.site17.example/catalog/0cc175b9c0f1b6a831c399e269772661/page.html?user=anna@mail.example&n=12")
	for _, c := range []struct{ name, pattern string }{
		{"optional", `^[a-z]+://(?:shop\.)?([^/]+)/.*$`},
		{"two optional", `^[a-z]+://(?:shop\.)?(?:eu\.)?([^/]+)/.*$`},
		{"alternatives", `(user|name|id)=([^&]*)`},
		{"repeated", `//(\w+\.)+(\w+)`},
		{"last", `^(.*)/(page|index)\.(html?|php)`},
		{"shortest", `//(.*?)/`},
		{"words", `\m(\w+)@(mail|post)\M`},
	} {
		for name, prepare := range map[string]func(*Regexp) *Regexp{"exact": withoutAcceleration, "fast": accelerated} {
			for dialect, dialectName := range []string{RE2: "RE2", POSIX: "POSIX", PostgreSQL: "PostgreSQL"} {
				b.Run(c.name+"/"+dialectName+"/"+name, func(b *testing.B) {
					r, err := Compile(c.pattern, "", Dialect(dialect))
					if err != nil {
						b.Fatal(err)
					}
					prepare(r)
					for b.Loop() {
						if m, err := r.Find(running{}, text, 0); m == nil || err != nil {
							b.Fatal(m, err)
						}
					}
				})
			}
		}
	}
}
