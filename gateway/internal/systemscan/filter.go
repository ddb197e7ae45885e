package systemscan

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/gateway/internal/valueset"
	"skein/planner"
)

// accepted returns the values of a column for which a condition can be true, or nil if it does not know. The column has no NULL.
func accepted(cond planner.Expr, column int) *valueset.Set {
	if in, ok := cond.(*planner.InList); ok && !in.Negate {
		return equalTo(in.Arg, column, in.List...)
	}
	c, ok := cond.(*planner.Call)
	if !ok {
		return nil
	}
	switch c.Func {
	case "and", planner.TolerateFunc: // The forms below cannot fail.
		for _, arg := range c.Args {
			if values := accepted(arg, column); values != nil {
				return values
			}
		}
	case "or":
		sets := make([]*valueset.Set, len(c.Args))
		for i, arg := range c.Args {
			sets[i] = accepted(arg, column)
		}
		return valueset.Union(sets...)
	case "=", "is not distinct from":
		for i, arg := range c.Args {
			if value := constant(arg); value != nil {
				return equalTo(c.Args[1-i], column, value)
			}
		}
	case planner.AnyFunc:
		if folded, _ := exec.Fold(c); folded != nil {
			if in, ok := folded.(*planner.InList); ok {
				return accepted(in, column)
			}
		}
	case "like", "ilike", "~", "postgresql ~":
		return matching(c, column)
	}
	return nil
}

// matching is accepted for the match of a pattern.
func matching(c *planner.Call, column int) *valueset.Set {
	if len(c.Args) < 2 || columnOf(c.Args[0]) != column {
		return nil
	}
	pattern, known := constantText(c.Args[1])
	if len(c.Args) > 2 {
		escape, _ := constantText(c.Args[2])
		known = known && escape == `\`
	}
	switch {
	case !known:
		return nil
	case strings.HasSuffix(c.Func, "~"):
		return valueset.Regexp(pattern)
	}
	return valueset.Like(pattern, c.Func == "ilike")
}

var likeEscapes = strings.NewReplacer(`\`, `\\`, `%`, `\%`, `_`, `\_`)

// equalTo returns the values of a column for which an expression can equal one of some constants.
func equalTo(e planner.Expr, column int, constants ...*planner.Literal) *valueset.Set {
	if c, ok := e.(*planner.Call); ok && (c.Func == "lower" || c.Func == "upper") && columnOf(c.Args[0]) == column {
		sets := make([]*valueset.Set, len(constants))
		for i, l := range constants {
			text, _ := l.Value.(string)
			sets[i] = valueset.Like(likeEscapes.Replace(text), true)
		}
		return valueset.Union(sets...)
	}
	values := new(valueset.Set)
	if columnOf(e) != column || slices.ContainsFunc(constants, func(l *planner.Literal) bool { return !sameValues(l.DataType, e.Type()) || !values.Add(l.Value) }) {
		return nil
	}
	return values
}

// constant returns the value of an expression that reads no column, or nil.
func constant(e planner.Expr) *planner.Literal {
	if !planner.ColumnsWithin(e, 0, 0) {
		return nil
	}
	folded, _ := exec.Fold(e) // The filter itself reports an error.
	l, _ := folded.(*planner.Literal)
	return l
}

func constantText(e planner.Expr) (text string, ok bool) {
	if l := constant(e); l != nil {
		text, ok = l.Value.(string)
	}
	return text, ok
}

// columnOf returns the column whose value an expression has, or -1. It looks through casts that change no value.
func columnOf(e planner.Expr) int {
	switch e := e.(type) {
	case *planner.Column:
		return e.Index
	case *planner.Cast:
		if from := e.Arg.Type(); sameValues(from, e.DataType) && (from.ID() == e.DataType.ID() || e.DataType.ID() == arrow.INT64) {
			return columnOf(e.Arg)
		}
	}
	return -1
}

// sameValues reports whether two types are both integers or both plain texts.
func sameValues(a, b arrow.DataType) bool {
	isText := func(dt arrow.DataType) bool { return arrow.TypeEqual(catalog.PhysicalType(dt), catalog.Text) }
	return arrow.IsInteger(a.ID()) && arrow.IsInteger(b.ID()) || isText(a) && isText(b)
}

func isVolatile(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool { c, ok := x.(*planner.Call); return ok && planner.Volatile(c.Func) })
}
