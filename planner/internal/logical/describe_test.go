package logical

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

func TestNodesDescribeThemselves(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Boolean}, {Name: "n", Type: catalog.BigInt}}, nil)
	a, n, one := ColumnOf(schema, 0), ColumnOf(schema, 1), &Literal{Value: int64(1), DataType: catalog.BigInt}
	in := &Values{Fields: schema, Rows: [][]Expr{{BoolLiteral(true), one}, {BoolLiteral(false), one}}}
	table := &catalog.Table{Name: "t", Columns: []catalog.Column{{Name: "a", Type: catalog.Boolean}}}
	common := &Common{ID: 1, Input: in}
	for _, c := range []struct {
		node   described
		passed []int
	}{
		{in, []int{Computed, Computed}},
		{&Scan{Table: table, Projection: []int{0}, Filter: a}, []int{Computed}},
		{&Filter{Input: in, Predicate: a}, []int{0, 1}},
		{&Project{Input: in, Exprs: []Expr{n, one}, Names: []string{"n", "one"}}, []int{1, Computed}},
		{&Aggregate{Input: in, GroupBy: []int{1}, Calls: []AggCall{{Func: Count, Arg: -1, DataType: catalog.BigInt}}}, []int{1, Computed}},
		{&Join{Kind: LeftJoin, Left: in, Right: in, Residual: a}, []int{0, 1, 2, 3}},
		{&Join{Kind: MarkJoin, Left: in, Right: in}, []int{0, 1, Computed}},
		{&NearestJoin{Kind: FullJoin, Left: in, Right: in, Residual: a, Nearest: []SortKey{{Column: 1}}}, []int{0, 1, 2, 3}},
		{&Union{Branches: []Node{in, in}}, []int{Computed, Computed}},
		{&Window{Input: in, Calls: []WindowCall{{Func: RowNumber, DataType: catalog.BigInt}}}, []int{0, 1, Computed}},
		{&Unnest{Input: in, Lists: 1}, []int{0, Computed, Computed}},
		{&Sort{Input: in, Keys: []SortKey{{Column: 1}}, Limit: 3}, []int{0, 1}},
		{&Limit{Input: in, Limit: 1}, []int{0, 1}},
		{&With{Commons: []*Common{common}, Main: common.Scan()}, []int{2, 3}},
		{&Recursive{ID: 2, Seed: in, Step: &WorkingScan{ID: 2, Fields: schema}, Fields: schema}, []int{Computed, Computed}},
	} {
		if got := PassedColumns(c.node); !slices.Equal(got, c.passed) {
			t.Errorf("%T passes %v, want %v", c.node, got, c.passed)
		}
		copied := Rebuild(c.node, c.node.Inputs(), NodeExprs(c.node))
		if err := ValidateLite(copied); err != nil {
			t.Errorf("%T: %v", c.node, err)
		}
		if !copied.Schema().Equal(c.node.Schema()) || SameOperation(c.node, copied) != SameOperation(c.node, c.node) {
			t.Errorf("the copy of %T differs", c.node)
		}
		if exprs := slices.Clone(NodeExprs(c.node)); len(exprs) > 0 {
			exprs[0] = &Literal{DataType: catalog.Boolean}
			if changed := Rebuild(c.node, c.node.Inputs(), exprs); SameOperation(c.node, changed) || !EqualExprs(NodeExprs(changed), exprs) {
				t.Errorf("%T ignores its new expressions", c.node)
			}
		}
	}
}
