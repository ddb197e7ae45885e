package exectest

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// Column returns a reference to column i of s.
func Column(s *arrow.Schema, i int) planner.Expr {
	return &planner.Column{Index: i, Name: s.Field(i).Name, DataType: catalog.PublicType(s.Field(i).Type), Null: true}
}

// JoinSchema returns the output schema of an inner join.
func JoinSchema(left, right *arrow.Schema) *arrow.Schema {
	return vectest.PublicSchema(arrow.NewSchema(append(left.Fields(), right.Fields()...), nil))
}

// JoinOutput returns the output schema of a join of any kind.
func JoinOutput(kind planner.JoinKind, left, right *arrow.Schema) *arrow.Schema {
	fields := left.Fields()
	switch kind {
	case planner.SemiJoin, planner.AntiJoin:
	case planner.MarkJoin:
		fields = append(fields, arrow.Field{Name: "mark", Type: catalog.Boolean, Nullable: true})
	default:
		fields = append(fields, right.Fields()...)
	}
	return vectest.PublicSchema(arrow.NewSchema(fields, nil))
}
