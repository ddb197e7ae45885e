package logical

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"skein/catalog"
)

// IsJSONRead reports whether a call looks into the jsonb value of its first argument, with constants as its other
// arguments. Such a call is NULL if that value is. It raises no error, unless it RunsJSONPath and exceeds a limit.
func IsJSONRead(c *Call) bool {
	if len(c.Args) == 0 || slices.ContainsFunc(c.Args[1:], isComputed) {
		return false
	}
	path, known := constantArgument(c, queryPath).(string)
	if c.Func == "json_extract" || c.Func == "json_extract_string" {
		inner, nested := c.Args[0].(*Call)
		isValid := known && (!strings.HasPrefix(path, "$") || plainDuckPath().MatchString(path))
		return isValid && (c.Args[0].Type() == catalog.JSONB || nested && inner.Func == "json_extract" && IsJSONRead(inner))
	}
	if c.Args[0].Type() != catalog.JSONB {
		return false
	}
	switch c.Func {
	case "->", "->>", "#>", "#>>", "jsonb_extract_path", "jsonb_extract_path_text", "jsonb_typeof",
		"?", "?|", "?&", "jsonb_exists", "jsonb_exists_any", "jsonb_exists_all", "@>", "jsonb_contains":
		return true
	case "@?", "@@":
		return plainPath().MatchString(path)
	case "jsonb_path_exists", "jsonb_path_exists_tz", "jsonb_path_query_first":
		return isPlainQuery(c, path) && (constantArgument(c, querySilent) == true || !strings.HasPrefix(path, "strict"))
	case "jsonb_path_match":
		return isPlainQuery(c, path) && (constantArgument(c, querySilent) == true || plainPredicate().MatchString(path))
	case jsonQueryFunc:
		return isPlainQuery(c, path) && isSilentQuery(c)
	}
	return false
}

// RunsJSONPath reports whether e is a call that takes a jsonpath.
func RunsJSONPath(e Expr) bool {
	c, ok := e.(*Call)
	return ok && (c.Func == "@?" || c.Func == "@@" || c.Func == jsonQueryFunc || strings.HasPrefix(c.Func, "jsonb_path_"))
}

func isComputed(e Expr) bool {
	_, isLiteral := e.(*Literal)
	_, isParam := e.(*Param)
	return !isLiteral && !isParam
}

// isPlainQuery reports whether a call has a plain path, and neither variables nor a time zone that may be invalid.
func isPlainQuery(c *Call, path string) bool {
	inUTC := len(c.Args) <= queryZone || constantArgument(c, queryZone) == "UTC"
	return inUTC && constantArgument(c, queryVars) == "{}" && plainPath().MatchString(path)
}

// A plain jsonpath has only keys, indexes and comparisons with scalars, so it is sure to be valid. The planner has no
// parser of paths, because that needs the engine's functions.
const (
	pathString = `"[^"\\[:cntrl:]]*"`
	pathSteps  = `(\.([A-Za-z_]\w*|` + pathString + `)|\[(0|[1-9]\d{0,5})\])*`
	pathScalar = `(true|false|null|-?(0|[1-9]\d{0,20})(\.\d{1,20})?|` + pathString + `)`
	pathTest   = pathSteps + `(\[\*\])? *(==|!=|<=?|>=?) *` + pathScalar
	pathTests  = `\$` + pathTest + `( *(&&|\|\|) *\$` + pathTest + `)*`
	pathFilter = `(\[\*\])? *\? *\( *@` + pathTest + `( *(&&|\|\|) *@` + pathTest + `)* *\)`
	pathMode   = `(lax |strict )?`
)

var (
	plainPredicate = wholeMatch(pathMode + `(` + pathTests + `|\(` + pathTests + `\))`)
	plainPath      = wholeMatch(pathMode + `(` + pathTests + `|\(` + pathTests + `\)|\$` + pathSteps + `(` + pathFilter + `)?)`)
	plainDuckPath  = wholeMatch(`\$` + pathSteps)
)

func wholeMatch(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^` + pattern + `$`) })
}
