package logical

import (
	"regexp"

	"skein/catalog"
)

// This file tells which calls of a JSON_TABLE cannot fail. The others are postponed above its Unnests, and so are
// computed again for each nested row.

// The name, some arguments and some options of jsonfn.QueryFunc.
const (
	jsonQueryFunc = "json_query_text"

	queryPath, queryVars, querySilent, queryZone, queryOptions, queryLength = 1, 2, 3, 4, 5, 6

	wrapOption, errorOnEmptyOption int64 = 1 << 1, 1 << 5
)

// pathMethod finds the calls of methods, whose invalid arguments are errors that no clause suppresses, and comments.
var pathMethod = regexp.MustCompile(`\.\s*[\w\\{}]+\s*\(|/\*`)

// isSilentQuery reports whether a call of jsonQueryFunc has no ERROR clause, and a constant path without methods.
func isSilentQuery(c *Call) bool {
	path, known := constantArgument(c, queryPath).(string)
	options, fixed := constantArgument(c, queryOptions).(int64)
	return known && fixed && options&errorOnEmptyOption == 0 && constantArgument(c, querySilent) == true && !pathMethod.MatchString(path)
}

// isWrappedQuery reports whether e casts the array of a path's items to jsonb.
func isWrappedQuery(e Expr) bool {
	cast, ok := e.(*Cast)
	if !ok || cast.DataType != catalog.JSONB {
		return false
	}
	c, ok := cast.Arg.(*Call)
	return ok && c.Func == jsonQueryFunc && constantArgument(c, queryOptions) == wrapOption && constantArgument(c, queryLength) == int64(0)
}

// constantArgument returns the value of an argument that is a literal, or nil.
func constantArgument(c *Call, i int) any {
	if i < len(c.Args) {
		if l, ok := c.Args[i].(*Literal); ok {
			return l.Value
		}
	}
	return nil
}
