package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// Styled names the types whose text form a session has changed. Only results that are sent as text follow
// those settings, so an expression that makes such a text is refused.
type Styled struct{ Intervals, Bytea, Floats bool }

// textMakers are the name prefixes of the functions that convert a value of any type to text.
var textMakers = []string{"concat", "format", "quote_", "array_to_string", "array_to_json", "row_to_json", "to_json", "json"}

// Conflict returns the setting that the outermost operation of e would ignore, or "".
func (s Styled) Conflict(e planner.Expr) string {
	var operands []planner.Expr
	switch e := e.(type) {
	case *planner.Cast:
		if holds(e.DataType, arrow.STRING) && s.setting(e.DataType) == "" {
			operands = []planner.Expr{e.Arg}
		}
	case *planner.Call:
		if s.setting(e.DataType) == "" && slices.ContainsFunc(textMakers, func(prefix string) bool { return strings.HasPrefix(e.Func, prefix) }) {
			operands = e.Args
		}
	}
	for _, operand := range operands {
		if name := s.setting(operand.Type()); name != "" {
			return name
		}
		if _, implicit := operand.(*planner.Cast); implicit {
			if name := s.Conflict(operand); name != "" {
				return name
			}
		}
	}
	return ""
}

func (s Styled) setting(dt arrow.DataType) string {
	switch {
	case s.Intervals && holds(dt, catalog.Interval.ID()):
		return "IntervalStyle"
	case s.Bytea && holds(dt, arrow.BINARY):
		return "bytea_output"
	case s.Floats && (holds(dt, arrow.FLOAT64) || holds(dt, arrow.FLOAT32)):
		return "extra_float_digits"
	}
	return ""
}

// holds reports whether a type is of a kind, or has elements or fields that are.
func holds(dt arrow.DataType, id arrow.Type) bool {
	nested, ok := dt.(arrow.NestedType)
	return dt != nil && dt.ID() == id || ok && slices.ContainsFunc(nested.Fields(), func(f arrow.Field) bool { return holds(f.Type, id) })
}
