package frames

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/cmpop"
	"skein/planner"
)

// maxConditionDepth bounds the nesting of AND and OR, which a client follows by recursion.
const maxConditionDepth = 32

// condition holds for every row that a scan's filter accepts, and may hold for others. A nil condition holds for all.
type condition struct {
	// Op is "and" or "or" of Args. Otherwise it tests Column: "is null", "is not null", "in", "not in", "prefix",
	// "<", "<=", ">" or ">=".
	Op     string       `json:"op"`
	Args   []*condition `json:"args,omitempty"`
	Column int          `json:"column"`
	Kind   valueKind    `json:"kind,omitempty"`
	Values []string     `json:"values,omitempty"`
}

// conditionOf returns the parts of a filter that compare a frame's columns with constants.
func conditionOf(filter planner.Expr, projection []int) *condition {
	return translator{projection}.condition(filter, 0)
}

// translator has the frame's column for each column of a filter.
type translator struct{ projection []int }

func (t translator) condition(e planner.Expr, depth int) *condition {
	switch e := e.(type) {
	case *planner.Column:
		return t.isBoolean(e, true)
	case *planner.InList:
		if e.Negate {
			return t.comparison("not in", e.Arg, e.List...)
		}
		return t.comparison("in", e.Arg, e.List...)
	case *planner.Call:
		switch {
		case e.Func == "and" || e.Func == "or":
			return t.junction(e, depth)
		case len(e.Args) == 1:
			return t.unary(e.Func, e.Args[0])
		case len(e.Args) == 2:
			return t.binary(e.Func, e.Args[0], e.Args[1])
		}
	}
	return nil
}

func (t translator) junction(e *planner.Call, depth int) *condition {
	if depth == maxConditionDepth {
		return nil
	}
	var parts []*condition
	for pending := slices.Clone(e.Args); len(pending) > 0; pending = pending[1:] {
		if inner, ok := pending[0].(*planner.Call); ok && inner.Func == e.Func {
			pending = append(pending, inner.Args...)
		} else {
			parts = append(parts, t.condition(pending[0], depth+1))
		}
	}
	return join(e.Func, parts...)
}

// join returns the "and" or the "or" of some conditions.
func join(op string, parts ...*condition) *condition {
	if op == "or" && slices.Contains(parts, nil) {
		return nil
	}
	switch parts = slices.DeleteFunc(parts, func(c *condition) bool { return c == nil }); len(parts) {
	case 0:
		return nil
	case 1:
		return parts[0]
	}
	return &condition{Op: op, Args: parts}
}

func (t translator) unary(op string, operand planner.Expr) *condition {
	column, ok := operand.(*planner.Column)
	if !ok {
		return nil
	}
	switch op {
	case "is null", "is not null":
		return &condition{Op: op, Column: t.projection[column.Index]}
	case "is true":
		return t.isBoolean(column, true)
	case "is false", "not":
		return t.isBoolean(column, false)
	}
	return nil
}

func (t translator) isBoolean(column *planner.Column, value bool) *condition {
	return t.comparison("in", column, &planner.Literal{Value: value, DataType: column.DataType})
}

func (t translator) binary(op string, left, right planner.Expr) *condition {
	if _, ok := left.(*planner.Literal); ok && cmpop.Is(op) {
		op, left, right = cmpop.Mirror(op), right, left
	}
	constant, ok := right.(*planner.Literal)
	switch {
	case !ok:
		return nil
	case op == "=" || op == "is not distinct from":
		return t.comparison("in", left, constant)
	case op == "<>":
		return t.comparison("not in", left, constant)
	case cmpop.IsOrdering(op):
		return t.comparison(op, left, constant)
	case op == "like" || op == "starts_with":
		return t.prefix(op, left, constant)
	}
	return nil
}

func (t translator) prefix(op string, operand planner.Expr, pattern *planner.Literal) *condition {
	text, _ := pattern.Value.(string)
	if end := strings.IndexAny(text, `%_\`); op == "like" && end >= 0 {
		text = text[:end]
	}
	if text == "" {
		return nil
	}
	return t.comparison("prefix", operand, &planner.Literal{Value: text, DataType: pattern.DataType})
}

func (t translator) comparison(op string, operand planner.Expr, constants ...*planner.Literal) *condition {
	if cast, ok := operand.(*planner.Cast); ok && cast.DataType.ID() == arrow.DATE32 && cast.Arg.Type().ID() == arrow.TIMESTAMP {
		return t.onDays(op, cast.Arg, constants)
	}
	column := comparedColumn(operand)
	if column == nil || len(constants) == 0 {
		return nil
	}
	c := &condition{Op: op, Column: t.projection[column.Index], Kind: kindOf(column.DataType)}
	for _, constant := range constants {
		value, ok := encode(constant, c.Kind)
		if !ok {
			return nil
		}
		c.Values = append(c.Values, value)
	}
	return c
}

// onDays turns a comparison of a timestamp's date into one of the timestamp.
func (t translator) onDays(op string, timestamp planner.Expr, dates []*planner.Literal) *condition {
	var each []*condition
	for _, date := range dates {
		day, ok := date.Value.(int64)
		if !ok || isInfinite(date) {
			return nil
		}
		next := &planner.Literal{Value: day + 1, DataType: date.DataType}
		switch op {
		case "<", ">=":
			return t.comparison(op, timestamp, date)
		case "<=":
			return t.comparison("<", timestamp, next)
		case ">":
			return t.comparison(">=", timestamp, next)
		case "in":
			each = append(each, join("and", t.comparison(">=", timestamp, date), t.comparison("<", timestamp, next)))
		}
	}
	return join("or", each...)
}
