package bind

import (
	"strings"

	"skein/internal/base/sqllex"
)

// NamesInStrings returns the names, without their schemas, that the string constants of a query may hold. A macro can read a
// table by such a name.
func NamesInStrings(query string) (names []string) {
	lexer := sqllex.New(query)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if t.Kind != sqllex.String {
			continue
		}
		if parts := sqllex.SplitName(strings.Trim(t.Text, "'")); len(parts) > 0 {
			names = append(names, parts[len(parts)-1])
		}
	}
	return names
}
