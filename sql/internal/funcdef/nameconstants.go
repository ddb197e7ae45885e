package funcdef

import (
	"regexp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
)

// takesName matches the functions and types that take the name of an object as a string.
var takesName = regexp.MustCompile(`(?i)\b((next|curr|set)val|reg(class|type|proc|namespace)|pg_\w+_size|pg_sequence_last_value)\b`)

// HasNames reports whether the body of a function may name a relation, a function, a type or a sequence.
func HasNames(f *catalog.Function) bool {
	return len(f.Body.Sources)+len(f.Body.Objects) > 0 || !f.Unresolved && takesName.MatchString(f.Body.Query)
}

// castSequences casts the names of sequences in an SQL-standard body to regclass, as PostgreSQL does. Such a name follows a
// rename. uses has the functions and types of the body.
func (b Binder) castSequences(text string, uses []catalog.ObjectUse) string {
	functions := []string{"nextval", "currval", "setval"}
	for _, use := range uses {
		if o := b.Resolver.ObjectByID(use.ID); o != nil && slices.Contains(functions, o.Name) { // A user's function takes a text.
			return text
		}
	}
	var tokens []sqllex.Token
	for lexer := sqllex.New(text); len(tokens) == 0 || tokens[len(tokens)-1].Kind != sqllex.EOF; {
		tokens = append(tokens, lexer.Next())
	}
	for i := len(tokens) - 2; i >= 2; i-- {
		isFirstArgument := tokens[i-1].Text == "(" && (tokens[i+1].Text == ")" || tokens[i+1].Text == ",")
		function := strings.ToLower(strings.Trim(tokens[i-2].Text, `"`))
		if tokens[i].Kind == sqllex.String && isFirstArgument && slices.Contains(functions, function) {
			text = text[:tokens[i].End()] + "::regclass" + text[tokens[i].End():]
		}
	}
	return text
}
