package worker_test

import (
	"testing"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// One fragment of a query fails and nobody cancels the rest, which does not run yet: a
// client reads from the worker itself, or the gateway is gone.
func TestFailedQueriesLeaveNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	n.mustWrite(table, 0, "a", 0, 1000)
	p := newPlan()
	zero := &planner.Literal{Value: int64(0), DataType: catalog.BigInt}
	id := &planner.Column{Index: 0, Name: "id", DataType: catalog.BigInt}
	quotient := &planner.Call{Func: "/", Args: []planner.Expr{id, zero}, DataType: catalog.BigInt}
	bad := p.scan(n, table, 0, &planner.Call{Func: "=", Args: []planner.Expr{quotient, zero}, DataType: catalog.Boolean})
	failing := p.exchange(bad, coordinator, merge(table))
	waiting := p.exchange(p.scan(n, table, 0, nil), coordinator, merge(table))
	p.start(t)
	if _, err := p.pull(t.Context(), failing); sqlstate.CodeOf(err) != sqlstate.DivisionByZero {
		t.Fatalf("error is %v", err)
	}
	eventually(t, "all is given back", func() bool { return n.fragments() == 0 && n.pinned.Load() == n.released.Load() })
	// A late request gets the cause.
	if _, err := p.pull(t.Context(), waiting); sqlstate.CodeOf(err) != sqlstate.DivisionByZero {
		t.Errorf("pulling what is left: %v", err)
	}
	if _, err := n.conn.StartFragments(t.Context(), p.requests(t, n.clock.Now())[n]); sqlstate.CodeOf(err) != sqlstate.DivisionByZero {
		t.Errorf("starting more of it: %v", err)
	}
}
