package logical

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"skein/catalog"
)

// IsJSONRead reports whether a call looks into the jsonb value of its first argument, with constants as its other
// arguments. Such a call is NULL if that value is. It raises no error.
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
	allowsMissing := constantArgument(c, querySilent) == true || !strings.HasPrefix(path, "strict")
	switch c.Func {
	case "->", "->>", "#>", "#>>", "jsonb_extract_path", "jsonb_extract_path_text", "jsonb_typeof",
		"?", "?|", "?&", "jsonb_exists", "jsonb_exists_any", "jsonb_exists_all", "@>", "jsonb_contains":
		return true
	case "@?":
		return plainFilter().MatchString(path)
	case "@@":
		return plainPredicate().MatchString(path)
	case "jsonb_path_exists", "jsonb_path_exists_tz":
		return isPlainQuery(c, plainFilter()) && allowsMissing
	case "jsonb_path_query_first":
		return isPlainQuery(c, plainMember()) && allowsMissing
	case "jsonb_path_match":
		return isPlainQuery(c, plainPredicate())
	case jsonQueryFunc:
		return isPlainQuery(c, plainMember()) && isSilentQuery(c)
	}
	return false
}

// QueriedMember returns the jsonpath of a call that reads one member of a document, as JSON_VALUE can.
func QueriedMember(c *Call) (path string, ok bool) {
	path, _ = constantArgument(c, queryPath).(string)
	return path, (c.Func == jsonQueryFunc || c.Func == "jsonb_path_query_first") && isPlainQuery(c, plainMember())
}

// RunsJSONPath reports whether e is a call that takes a jsonpath.
func RunsJSONPath(e Expr) bool {
	c, ok := e.(*Call)
	return ok && (c.Func == "@?" || c.Func == "@@" || c.Func == jsonQueryFunc || strings.HasPrefix(c.Func, "jsonb_path_"))
}

// ParsesJSONArray reports whether a part of a JSON read takes an index, or all elements of an array.
func ParsesJSONArray(e Expr) bool {
	c, ok := e.(*Call)
	if !ok || len(c.Args) < 2 {
		return false
	}
	switch c.Func {
	case "#>", "#>>", "jsonb_extract_path", "jsonb_extract_path_text":
		return slices.ContainsFunc(c.Args[1:], hasIndexStep)
	}
	path, _ := constantArgument(c, queryPath).(string)
	takesPath := RunsJSONPath(c) || strings.HasPrefix(c.Func, "json_extract")
	return c.Args[1].Type() == catalog.Integer || takesPath && strings.Contains(path, "[")
}

// hasIndexStep reports whether a constant text is an integer, or an array of texts has one.
func hasIndexStep(steps Expr) bool {
	l, ok := steps.(*Literal)
	if !ok || l.Value == nil {
		return false
	}
	if step, ok := l.Value.(string); ok {
		_, err := strconv.Atoi(step)
		return err == nil
	}
	return slices.ContainsFunc(l.Parts(), func(step *Literal) bool { return hasIndexStep(step) })
}

func isComputed(e Expr) bool {
	_, isLiteral := e.(*Literal)
	_, isParam := e.(*Param)
	return !isLiteral && !isParam
}

// isPlainQuery reports whether a call has a path of some form, and neither variables nor a time zone that may be invalid.
func isPlainQuery(c *Call, form *regexp.Regexp) bool {
	path, _ := constantArgument(c, queryPath).(string)
	inUTC := len(c.Args) <= queryZone || constantArgument(c, queryZone) == "UTC"
	return inUTC && constantArgument(c, queryVars) == "{}" && form.MatchString(path)
}

// A plain jsonpath has only keys, indexes and comparisons with scalars, so it is valid and within the limit on items.
// The planner has no parser of paths, because that needs the engine's functions.
const (
	pathString = `"[^"\\[:cntrl:]]*"`
	pathSteps  = `(\.([A-Za-z_]\w*|` + pathString + `)|\[(0|[1-9]\d{0,5})\])*`
	pathScalar = `(true|false|null|-?(0|[1-9]\d{0,20})(\.\d{1,20})?|` + pathString + `)`
	pathTest   = pathSteps + ` *(==|!=|<=?|>=?) *` + pathScalar
	pathTests  = `\$` + pathTest + `( *(&&|\|\|) *\$` + pathTest + `)*`
	pathFilter = ` *\? *\( *@` + pathTest + `( *(&&|\|\|) *@` + pathTest + `)* *\)`
	pathMode   = `(lax |strict )?`
)

var (
	plainPredicate = wholeMatch(pathMode + `(` + pathTests + `|\(` + pathTests + `\))`)
	plainMember    = wholeMatch(pathMode + `\$` + pathSteps)
	plainFilter    = wholeMatch(`(strict \$` + pathSteps + `|(lax )?\$` + pathSteps + `(\[\*\])?)(` + pathFilter + `)?`)
	plainDuckPath  = wholeMatch(`\$` + pathSteps)
)

func wholeMatch(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^` + pattern + `$`) })
}
