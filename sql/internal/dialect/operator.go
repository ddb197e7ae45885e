package dialect

import "strings"

// operators maps each of DuckDB's operators to a PostgreSQL operator of the same precedence.
var operators = map[string]string{"==": "=", "//": "/", "**": "^"}

// Operator rewrites the operator characters at an offset, if they are one of DuckDB's operators and any signs:
//
//	a == b    a = b
//	a // b    a / b
//	a ** b    a ^ b
//
// The parser restores the names of the last two in the tree.
func Operator(run string, offset int) (e Edit, ok bool) {
	text, ok := operators[strings.TrimRight(run, "+-")]
	return Edit{From: offset, To: offset + 2, Text: text + " "}, ok
}
