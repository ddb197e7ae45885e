package viewdelta

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/exectest"
	"skein/planner"
)

// contents has the rows of each table, as readOf names it. A row has the table's columns, and then the kind of its change or its row id.
type contents map[string][][]any

func readOf(t *catalog.Table) string {
	switch {
	case t.ChangesAfter != 0:
		return t.Name + " changes"
	case t.AsOf != 0:
		return fmt.Sprint(t.Name, " at ", t.AsOf)
	}
	return t.Name
}

func constant(value any, dt arrow.DataType) planner.Expr {
	if n, ok := value.(int); ok {
		return &planner.Cast{Arg: integer(n), DataType: dt}
	}
	return &planner.Literal{Value: value, DataType: dt}
}

// inline replaces the scans of a plan by their rows, and its common tables by their queries.
func (c contents) inline(n planner.Node, commons []*planner.Common) planner.Node {
	switch n := n.(type) {
	case *planner.With:
		return c.inline(n.Main, n.Commons)
	case *planner.CommonScan:
		in := c.inline(commons[n.ID-firstCommonID].Input, commons)
		return project(in, pick(columns(in), n.Columns))
	case *planner.Scan:
		values := &planner.Values{Fields: arrow.NewSchema(planner.OutputFields(n), nil)}
		for _, row := range c[readOf(n.Table)] {
			var exprs []planner.Expr
			for i, at := range n.Projection {
				if at < 0 { // a hidden column
					at = len(row) - 1
				}
				exprs = append(exprs, constant(row[at], values.Fields.Field(i).Type))
			}
			values.Rows = append(values.Rows, exprs)
		}
		return values
	}
	var inputs []planner.Node
	for _, in := range n.Inputs() {
		inputs = append(inputs, c.inline(in, commons))
	}
	return planner.Rebuild(n, inputs, planner.NodeExprs(n))
}

type noStatistics struct{}

func (noStatistics) Version() uint64 { return 1 }

func (noStatistics) TableStats(*catalog.Table) (planner.TableStats, error) {
	return planner.TableStats{}, nil
}

// expect compares the rows of a plan, without their NULLs, in any order.
func (c contents) expect(t *testing.T, n planner.Node, want ...string) {
	t.Helper()
	distributed, err := planner.Distribute(planner.Description{QueryID: "q", Root: c.inline(n, nil)}, planner.NewCatalogLocator(), noStatistics{})
	if err != nil {
		t.Fatal(err)
	}
	root, err := exec.Build(t.Context(), distributed.Root().Operators, &exec.Env{Parallelism: 1, Budget: exec.NewBudget("test", 1<<30, nil)})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range exectest.Drain(t, root) {
		got = append(got, fmt.Sprint(slices.DeleteFunc(row, func(v any) bool { return v == nil })))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestExample runs the example of the package comment.
func TestExample(t *testing.T) {
	const orders, customers = 1, 2
	v := analyzed(t, "SELECT region, sum(amount) FROM t1 orders JOIN t2 customers ON customer = customers.id GROUP BY region", func(t *catalog.Table) {
		t.Columns = []catalog.Column{t.Columns[0], {Name: "customer", Type: catalog.Integer}, {Name: "amount", Type: catalog.Integer}}
		if t.ID == customers {
			t.Columns = []catalog.Column{t.Columns[0], {Name: "region", Type: catalog.Text}}
		}
	})
	in := inputsFor(v)
	in.Changes[orders], in.Changes[customers] = Changes{Inserts: 1}, Changes{Inserts: 1, Deletes: 1}
	c := contents{
		"t1 at 1":    {{10, 1, 5}, {11, 2, 7}, {12, 3, 4}},
		"t1 changes": {{13, 2, 3, "insert"}},
		"t2 changes": {{2, "south", "delete"}, {2, "north", "insert"}},
		"t2 at 2":    {{1, "north"}, {2, "north"}, {3, "west"}},
		"state":      {{1, "north", 5, 1, 5, 21}, {1, "south", 7, 1, 7, 22}, {1, "west", 4, 1, 4, 23}},
		"view":       {{"north", 5, 31}, {"south", 7, 32}, {"west", 4, 33}},
	}
	action := func(kind int, values ...any) string { return fmt.Sprint(append([]any{kind}, values...)) }

	p, s := newPlan(v, in), v.stages[0]
	c.expect(t, p.finish(p.delta(s.input())), "[1 2 3 2 north]", "[-1 2 7 2 south]", "[1 2 7 2 north]")
	c.expect(t, p.finish(s.grouping.differences(p.delta(s.input()))), "[north 2 10]", "[south -1 -7]")
	others := []string{
		action(DeleteFromState, 21, 21), action(DeleteFromState, 22, 22), action(InsertIntoState, 1, "north", 15, 3, 15),
		action(DeleteFromView, 31, 31), action(InsertIntoView, "north", 15),
	}
	c.expect(t, v.Incremental(in), append(slices.Clone(others), action(DeleteFromView, 32, 32))...)

	c["view"] = slices.Delete(c["view"], 1, 2)
	c.expect(t, v.Incremental(in), append(others, action(Mismatch))...)

	delete(in.Changes, customers)
	c["t1 changes"] = [][]any{{13, 1, 0, "insert"}}
	c.expect(t, v.Incremental(in), action(DeleteFromState, 21, 21), action(InsertIntoState, 1, "north", 5, 2, 5))
}
