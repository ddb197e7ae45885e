package sqllex

import (
	"slices"
	"testing"
)

func TestTokens(t *testing.T) {
	for kind, texts := range map[Kind][]string{
		Word:        {"a", "_x1$", "größe"},
		QuotedName:  {`"a;""b"`},
		String:      {`'a'';'`, `'a\'`, `E'a''\';'`, "e'a'\n'\\';'", "x'ff'", "$$;$$", "$a$ $b$ $a$"},
		Number:      {"1", "1.5e-3", "0x1f"},
		Parameter:   {"$12"},
		Operator:    {"<=", "?|"},
		Punctuation: {";", "(", "$"},
	} {
		for _, text := range texts {
			const before = " /* a /* ; */ */ -- b\r"
			lexer := New(before + text + "/**/--")
			got := []Token{lexer.Next(), lexer.Next()}
			want := []Token{{kind, len(before), text}, {EOF, len(before) + len(text) + 6, ""}}
			if !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	}
}

// Tokens are not empty and do not overlap, and only blanks lie between them.
func FuzzTokens(f *testing.F) {
	for _, seed := range []string{"select 1;", `E'\`, `"a`, "$a$", "/*/", "1e", "\xff$"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		lexer := New(text)
		for end := 0; ; {
			token := lexer.Next()
			if token.Start < end || text[token.Start:token.End()] != token.Text || (token.Text == "") != (token.Kind == EOF) {
				t.Fatalf("%v follows offset %d", token, end)
			}
			if gap := New(text[end:token.Start]); gap.Next().Kind != EOF {
				t.Fatalf("skipped %q", text[end:token.Start])
			}
			if token.Kind == EOF {
				return
			}
			end = token.End()
		}
	})
}
