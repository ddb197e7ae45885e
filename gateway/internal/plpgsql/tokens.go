package plpgsql

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// token is a token of SQL, or one of the two that only PL/pgSQL has: := and ..
type token struct {
	sqllex.Token
	line int
	// word is the text in lower case for a keyword or a name without quotes, and the text itself for other tokens.
	word string
}

// tokenize returns the tokens of a body. The last one has the kind EOF.
func tokenize(source string) (tokens []token) {
	lexer, line, counted := sqllex.New(source), 1, 0
	for {
		t := lexer.Next()
		if cut := ownToken(source[t.Start:], t); cut != t.Text {
			t.Text = cut
			lexer = sqllex.NewAt(source, t.End())
		}
		line += strings.Count(source[counted:t.Start], "\n")
		counted = t.Start
		word := t.Text
		if t.Kind == sqllex.Word {
			word = strings.Map(lowerASCII, word)
		}
		tokens = append(tokens, token{t, line, word})
		if t.Kind == sqllex.EOF {
			return tokens
		}
	}
}

// ownToken returns the text of the token that starts rest. SQL's lexer has found t there, which may end elsewhere, as in 1..3 and x=-1.
func ownToken(rest string, t sqllex.Token) string {
	switch {
	case strings.HasPrefix(rest, ".."), strings.HasPrefix(rest, ":="), strings.HasPrefix(rest, "=>"), strings.HasPrefix(rest, "::"):
		return rest[:2]
	case t.Kind == sqllex.Number:
		number, _, _ := strings.Cut(t.Text, "..")
		return number
	case t.Kind == sqllex.Operator && rest[0] == '=':
		return "="
	}
	return t.Text
}

func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r - 'A' + 'a'
	}
	return r
}

// reserved are the keywords that cannot name a variable.
var reserved = strings.Fields("all begin by case declare else end for foreach from if in into loop not null or then to using when while")

// name returns the identifier that a token spells, or "".
func (t token) name() string {
	switch {
	case t.Kind == sqllex.QuotedName:
		if parts := sqllex.SplitName(t.Text); len(parts) == 1 {
			return parts[0]
		}
	case t.Kind == sqllex.Parameter, t.Kind == sqllex.Word && !slices.Contains(reserved, t.word):
		return t.word
	}
	return ""
}

// is reports whether the token is one of some keywords or symbols.
func (t token) is(words ...string) bool { return slices.Contains(words, t.word) }
