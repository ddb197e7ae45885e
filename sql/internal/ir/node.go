package ir

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// Width returns the number of output columns of n.
func Width(n planner.Node) int {
	if p, ok := n.(*planner.Project); ok {
		return len(p.Exprs)
	}
	if u, ok := n.(*planner.Union); ok {
		return Width(u.Branches[0])
	}
	return n.Schema().NumFields()
}

// OneRow returns the input of a SELECT without FROM: one row with one unnamed column.
func OneRow() planner.Node {
	fields := arrow.NewSchema([]arrow.Field{{Name: "", Type: catalog.Boolean}}, nil)
	row := []planner.Expr{planner.BoolLiteral(true)}
	return &planner.Values{Fields: fields, Rows: [][]planner.Expr{row}}
}

// Identity returns a projection of all columns of n.
func Identity(n planner.Node) *planner.Project {
	schema := n.Schema()
	p := &planner.Project{Input: n}
	for i, f := range schema.Fields() {
		p.Exprs = append(p.Exprs, planner.ColumnOf(schema, i))
		p.Names = append(p.Names, f.Name)
	}
	return p
}

// FirstColumns projects n to its first width columns.
func FirstColumns(n planner.Node, width int) planner.Node {
	p := Identity(n)
	if len(p.Exprs) == width {
		return n
	}
	p.Exprs, p.Names = p.Exprs[:width], p.Names[:width]
	return p
}

// Distinct returns the distinct rows of the first width columns of input.
func Distinct(input planner.Node, width int) planner.Node {
	a := &planner.Aggregate{Input: input}
	for i := range width {
		a.GroupBy = append(a.GroupBy, i)
	}
	return a
}

// Column returns a reference to column i, which f describes.
func Column(i int, f arrow.Field) *planner.Column {
	return &planner.Column{Index: i, Name: f.Name, DataType: f.Type, Null: f.Nullable}
}

// RowNumber returns a call of row_number().
func RowNumber() planner.WindowCall {
	return planner.WindowCall{Func: planner.RowNumber, Frame: planner.DefaultFrame(), DataType: catalog.BigInt, Name: "row_number"}
}

// CompareInt compares e, a BIGINT that is never NULL, with n.
func CompareInt(op string, e planner.Expr, n int64) planner.Expr {
	return &planner.Call{
		Func: op, DataType: catalog.Boolean,
		Args: []planner.Expr{e, &planner.Literal{Value: n, DataType: catalog.BigInt}},
	}
}

// SaturatingAdd adds two non-negative numbers. It returns the largest int64 on overflow.
func SaturatingAdd(a, b int64) int64 {
	if s := a + b; s >= a {
		return s
	}
	return 1<<63 - 1
}
