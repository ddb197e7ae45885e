package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// Row builds a row with the given field names, or with f1, f2, ... if names is nil.
func (c *Checker) Row(values []planner.Expr, names []string, location int32) (planner.Expr, error) {
	if len(values) == 0 {
		return nil, c.report.Unsupported(location, "a row without fields")
	}
	row := &planner.Call{Func: "row", Args: make([]planner.Expr, len(values))}
	fields := make([]arrow.Field, len(values))
	for i, value := range values {
		var err error
		row.Args[i], err = c.DefaultToText(value)
		if err != nil {
			return nil, err
		}
		row.Args[i], err = c.Aliases.Names(row.Args[i])
		if err != nil {
			return nil, err
		}
		fields[i] = arrow.Field{Name: constructorField(i), Type: row.Args[i].Type(), Nullable: true}
		if names != nil {
			fields[i].Name = names[i]
		}
	}
	row.DataType = arrow.StructOf(fields...)
	if fields, depth := measure(row.DataType); fields > maxRowFields || depth > maxRowDepth {
		return nil, c.report.ErrorAt(sqlstate.ProgramLimitExceeded, location, "the row has more than %d fields or %d levels of nesting", maxRowFields, maxRowDepth)
	}
	c.Constructors.rows[row] = values
	c.Constructors.markRowType(row.DataType)
	return c.report.At(row, location), nil
}

// Limits of a row type, nested fields included. Rows of rows can double at each level.
const (
	maxRowFields = 4096
	maxRowDepth  = 32
)

func measure(dt arrow.DataType) (fields, depth int) {
	for _, part := range coltype.Parts(dt) {
		n, d := measure(part)
		fields, depth = fields+n+1, max(depth, d+1)
	}
	return fields, depth
}

// Field returns field i of a row.
func Field(row planner.Expr, i int) planner.Expr {
	if call, ok := row.(*planner.Call); ok && call.Func == "row" && !HasSet(row) {
		return call.Args[i]
	}
	dt := row.Type().(*arrow.StructType).Field(i).Type
	return &planner.Call{Func: "field", Args: []planner.Expr{row, IntegerLiteral(i + 1)}, DataType: dt, Null: true}
}

// WithField returns row with field i replaced by value, which has that field's type.
func WithField(row planner.Expr, i int, value planner.Expr) planner.Expr {
	out := &planner.Call{Func: "row", DataType: row.Type()}
	for k := range coltype.Parts(row.Type()) {
		out.Args = append(out.Args, Field(row, k))
	}
	out.Args[i] = value
	return out
}

// NullWith returns e, or NULL where all of others are NULL.
func NullWith(e planner.Expr, others ...planner.Expr) planner.Expr {
	tests := make([]planner.Expr, len(others))
	for i, other := range others {
		tests[i] = &planner.Call{Func: "is null", Args: []planner.Expr{other}, DataType: catalog.Boolean}
	}
	return &planner.Case{Whens: []planner.When{{Cond: planner.And(tests...), Then: &planner.Literal{DataType: e.Type()}}}, Else: e, DataType: e.Type()}
}
