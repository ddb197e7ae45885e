package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// IsPlainNumeric reports whether an output column would be a numeric without a precision, or an array of it, in
// PostgreSQL.
func (o *Output) IsPlainNumeric(column int) bool {
	leaf, _ := coltype.Leaf(o.Fields[column].Type)
	return sqltype.IsDecimalOrNumeric(leaf) && o.Traits(column).Plain
}

// DeclareNumbers records the traits of a query's numbers in the columns of its view or table. rules are those of the query.
func DeclareNumbers(b *Binder, columns []catalog.Column, out *Output, rules catalog.NumericRules) {
	if !b.Types.Places.Checkable() {
		return
	}
	for i := range columns {
		c := &columns[i]
		leaf, _ := coltype.Leaf(c.Type)
		c.Declared.Integer = (sqltype.IsDecimalOrNumeric(leaf) || sqltype.IsFloat(leaf)) && out.Traits(i).Number == typecheck.Integer
		if t, ok := leaf.(*coltype.NumericType); ok {
			c.Declared.Plain = t.Precision == 0
		} else if d, ok := leaf.(*arrow.Decimal128Type); ok && rules == catalog.PostgreSQLNumerics {
			c.Declared.Plain = out.IsPlainNumeric(i)
			c.Declared.Precise = !c.Declared.Plain && d.Precision == catalog.MaxDecimalPrecision && d.Scale >= scalar.UnboundedScale
		}
	}
}

// adoptNumbers gives the numerics of a view's query the Fixed types of its columns. Under Skein's rules, it marks
// the computed decimals that stand for numerics.
func adoptNumbers(out *Output, v *catalog.Table) {
	out.Fields, out.traits = slices.Clone(out.Fields), slices.Clone(out.traits)
	for i := range out.Fields {
		f := &out.Fields[i]
		f.Type = sqltype.WithFixed(f.Type, v.Columns[i].Type)
		if v.View.NumericRules == catalog.SkeinNumerics && out.Traits(i).Plain && fixednumeric.Trims(f.Type) {
			out.traits[i].Trimmed = true
		}
	}
	if slices.ContainsFunc(out.Fields, func(f arrow.Field) bool { return coltype.HasNumeric(f.Type) }) {
		typed := &planner.Project{Input: out.Node}
		for i, f := range out.Fields {
			typed.Exprs, typed.Names = append(typed.Exprs, ir.Column(i, f)), append(typed.Names, f.Name)
		}
		out.Node = typed
	}
}
