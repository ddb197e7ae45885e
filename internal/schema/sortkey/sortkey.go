// Package sortkey reads the text of the table option sort_key, such as `tenant, "Time" DESC`.
package sortkey

import (
	"errors"
	"fmt"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// maxColumns bounds the columns of a sort key.
const maxColumns = 16

// Part is one column of a sort key.
type Part struct {
	// Name is folded to lower case, unless it is Quoted.
	Name       string
	Quoted     bool
	Descending bool
}

// Parse reads a list of column names, each with an optional direction.
func Parse(text string) ([]Part, error) {
	parts, err := parseList(text)
	if err != nil {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the sort key cannot be %.200q: %v", text, err).
			WithHint("List columns, as in 'tenant, ts DESC'. An expression needs a generated column. RESET (sort_key) removes a key.")
	}
	return parts, nil
}

func parseList(text string) (parts []Part, err error) {
	lexer := sqllex.New(text)
	for len(parts) < maxColumns {
		part, err := parsePart(&lexer)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
		if next := lexer.Next(); next.Kind == sqllex.EOF {
			return parts, nil
		} else if next.Text != "," {
			return nil, unexpected(next, "a comma")
		}
	}
	return nil, fmt.Errorf("the limit is %d columns", maxColumns)
}

func parsePart(lexer *sqllex.Lexer) (Part, error) {
	token := lexer.Next()
	name := sqllex.SplitName(token.Text)
	if isName := token.Kind == sqllex.Word || token.Kind == sqllex.QuotedName; !isName || len(name) != 1 {
		return Part{}, unexpected(token, "a column's name")
	}
	part := Part{Name: name[0], Quoted: token.Kind == sqllex.QuotedName}
	nulls := "last"
	if !accept(lexer, "asc") && accept(lexer, "desc") {
		part.Descending, nulls = true, "first"
	}
	if accept(lexer, "nulls") && !accept(lexer, nulls) {
		return Part{}, errors.New("NULLs always come last, or first with DESC")
	}
	return part, nil
}

// accept consumes the next token if it is a keyword.
func accept(lexer *sqllex.Lexer, keyword string) bool {
	ahead := *lexer
	found := strings.EqualFold(ahead.Next().Text, keyword)
	if found {
		*lexer = ahead
	}
	return found
}

func unexpected(token sqllex.Token, wanted string) error {
	if token.Kind == sqllex.EOF {
		return fmt.Errorf("it ends where %s is expected", wanted)
	}
	return fmt.Errorf("it has %.40q where %s is expected", token.Text, wanted)
}

// Format reverses Parse.
func Format(parts []Part) string {
	list := make([]string, len(parts))
	for i, part := range parts {
		list[i] = part.Name
		if part.Quoted {
			list[i] = sqllex.QuoteName(part.Name)
		}
		if part.Descending {
			list[i] += " DESC"
		}
	}
	return strings.Join(list, ", ")
}
