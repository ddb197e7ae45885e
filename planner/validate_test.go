package planner

import (
	"errors"
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/plantest"
	"skein/sqlstate"
)

func TestValidateLiteRejects(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.ThreeTablets(1, 1), plantest.Table{Name: "s", Columns: []string{"n text", "b boolean"}, Tablets: plantest.IDs(9)})
	in, s := w.Scan("t"), w.Scan("s")
	badColumn := &Column{Index: 17, Name: "x", DataType: catalog.BigInt}
	for _, c := range []struct {
		node Node
		want string
	}{
		{nil, "no root"},
		{&Scan{}, "scan needs a table"},
		{&Scan{Table: &catalog.Table{}}, "scan needs a table"},
		{&Scan{Table: w.Tables["t"], Projection: []int{6}}, "projects column 6 of 6"},
		{plantest.WithFilter(in, plantest.Col(in, "v")), "not boolean"},
		{plantest.WithFilter(in, &Column{Index: 0, DataType: catalog.Text}), "read as"},
		{&Filter{Predicate: plantest.Lit(true)}, "filter needs an input"},
		{&Filter{Input: in}, "missing"},
		{&Filter{Input: in, Predicate: plantest.Call("=", badColumn, plantest.Lit(1))}, "column 17 of 6"},
		{&Filter{Input: in, Predicate: plantest.Call("=", plantest.Col(in, "v"), &Param{Ordinal: 2, DataType: catalog.BigInt})}, "$2 has no value"},
		{&Project{Input: in, Exprs: []Expr{plantest.Lit(1)}}, "1 expressions and 0 names"},
		{&Project{Input: in, Exprs: []Expr{&Cast{Arg: badColumn, DataType: catalog.Text}}, Names: []string{"x"}}, "column 17"},
		{&Aggregate{Input: in, Calls: []AggCall{{Func: Sum, Arg: -1, DataType: catalog.BigInt}}}, "sum needs a column"},
		{&Aggregate{Input: in, Calls: []AggCall{{Func: Avg, Arg: -1, DataType: catalog.Double}}}, "avg needs a column"},
		{&Aggregate{Input: in, Calls: []AggCall{{Func: Count, Arg: 6, DataType: catalog.BigInt}}}, "count reads column 6"},
		{&Aggregate{Input: in, Calls: []AggCall{{Func: "no_such", Arg: 0, DataType: catalog.BigInt}}}, `unknown aggregate "no_such"`},
		{&Aggregate{Input: in, GroupBy: []int{-1}}, "groups by column -1"},
		{&Join{Kind: InnerJoin, Left: in, Right: in}, "join needs at least one key"},
		{&Join{Kind: CrossJoin, Left: in, Right: in, On: []JoinKey{{}}}, "cross join has keys"},
		{&Join{Kind: "outer", Left: in, Right: in, On: []JoinKey{{}}}, `unknown join kind "outer"`},
		{&Join{Kind: InnerJoin, Left: in, Right: in, On: []JoinKey{{Left: 0, Right: 6}}}, "join key 0 = 6"},
		{&Join{Kind: InnerJoin, Left: in, Right: s, On: []JoinKey{{}}}, "compares bigint with text"},
		{&Join{Kind: InnerJoin, Left: in}, "join needs an input"},
		{&Join{Kind: InnerJoin, Left: in, Right: in, Residual: plantest.Lit(3)}, "not boolean"},
		{&Sort{Input: in, Limit: -1}, "sort needs at least one key"},
		{&Sort{Input: in, Keys: []SortKey{{Column: 9}}, Limit: -1}, "sort by column 9"},
		{&Sort{Input: in, Keys: []SortKey{{}}, Limit: -2}, "may not be negative"},
		{&Limit{Input: in, Limit: -2}, "neither may be negative"},
		{&Limit{Input: in, Limit: 1, Offset: -1}, "neither may be negative"},
		{&Values{}, "values need a schema"},
		{&Values{Fields: s.Schema(), Rows: [][]Expr{{plantest.Lit("a")}}}, "has 1 columns instead of 2"},
		{&Values{Fields: s.Schema(), Rows: [][]Expr{{plantest.Lit("a"), plantest.Lit(1)}}}, "is bigint instead of boolean"},
	} {
		err := ValidateLite(c.node)
		var invalid *InvalidPlanError
		if !errors.As(err, &invalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T: %v, want %q", c.node, err, c.want)
		}
		if sqlstate.CodeOf(err) != sqlstate.InternalError {
			t.Errorf("%v has code %s", err, sqlstate.CodeOf(err))
		}
		if _, err := Distribute(Description{Root: c.node}, w, w); !errors.As(err, &invalid) {
			t.Errorf("distributing %T: %v", c.node, err)
		}
		if _, err := Optimize(c.node, w); !errors.As(err, &invalid) && !strings.Contains(c.want, "no value") {
			t.Errorf("optimizing %T: %v", c.node, err)
		}
	}
}

func TestUnknownTableAndEmptyLayout(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.Table{Name: "e", Columns: []string{"id bigint"}, Hash: []string{"id"}})
	elsewhere := plantest.NewCatalog(t, plantest.Table{Name: "x", Columns: []string{"id bigint"}}, plantest.Table{Name: "nope", Columns: []string{"id bigint"}, Tablets: plantest.IDs(3)})
	_, err := Distribute(Description{Root: elsewhere.Scan("nope")}, w, w)
	var unknown *UnknownTableError
	if !errors.As(err, &unknown) || unknown.Table != "nope" || sqlstate.CodeOf(err) != sqlstate.UndefinedTable {
		t.Error(err)
	}
	_, err = Optimize(plantest.Join(elsewhere.Scan("nope"), elsewhere.Scan("nope"), "id", "id"), w)
	if !errors.As(err, &unknown) {
		t.Error(err)
	}
	for _, root := range []Node{w.Scan("e"), plantest.Join(w.Scan("e"), w.Scan("e"), "id", "id")} {
		_, err = Distribute(Description{Root: root}, w, w)
		var empty *EmptyLayoutError
		if !errors.As(err, &empty) || empty.Table != "e" || sqlstate.CodeOf(err) != sqlstate.CannotConnectNow {
			t.Error(err)
		}
	}
}
