package viewdelta

import (
	"fmt"
	"slices"

	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sqlstate"
)

const fullRefreshHint = "Leave out refresh = 'incremental'. With refresh_every alone, the cluster refreshes any query in full."

func refuse(hint, part string, args ...any) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s cannot be maintained incrementally", fmt.Sprintf(part, args...)).WithHint("%s", hint)
}

// checkNode refuses a node that has no delta. It does not check the inputs.
func checkNode(n planner.Node) (err error) {
	for _, e := range planner.NodeExprs(n) {
		if planner.ContainsExpr(e, func(x planner.Expr) bool { err = checkTerm(x); return err != nil }) {
			return err
		}
	}
	switch n := n.(type) {
	case *planner.Scan:
		return checkScan(n)
	case *planner.Recursive:
		return refuse(fullRefreshHint, "the recursive query %q", n.Name)
	case *planner.NearestJoin:
		return refuse(fullRefreshHint, "an ASOF JOIN with a further condition on both tables")
	case *planner.Values, *planner.Filter, *planner.Project, *planner.Unnest, *planner.Barrier, *planner.Union, *planner.Join,
		*planner.Aggregate, *planner.CommonScan, *planner.Limit, *planner.Sort, *planner.Window:
	default:
		return refuse(fullRefreshHint, "the operator %T", n)
	}
	return nil
}

// checkRelease05 refuses the further nodes that release 0.5 cannot maintain.
func checkRelease05(n planner.Node) error {
	const hint = "Run skein admin upgrade finalize, or CALL skein.finalize_upgrade()."
	if readsClock(n) {
		return refuse(hint, "until the upgrade is finalized, the current time")
	}
	if asLimit(n) != nil {
		return refuse(hint, "until the upgrade is finalized, LIMIT or OFFSET")
	}
	if w, ok := n.(*planner.Window); ok && len(w.PartitionBy) == 0 {
		return refuse(hint, "until the upgrade is finalized, the window function %s() without PARTITION BY", w.Calls[0].Func)
	}
	return nil
}

func checkScan(n *planner.Scan) error {
	switch t := n.Table; {
	case n.Files != nil:
		return refuse(fullRefreshHint, "a query of files or of a lake table")
	case t.System:
		return refuse(fullRefreshHint, "a query of the system table %s.%s", t.Schema, t.Name)
	case t.AsOf != 0:
		return refuse(fullRefreshHint, "a query of the history of %q", t.Name)
	case slices.ContainsFunc(n.Projection, func(c int) bool { return c < 0 }):
		return refuse(fullRefreshHint, "a query of the row ids of %q, as by TABLESAMPLE or ctid,", t.Name)
	}
	return nil
}

// checkTerm refuses an operation whose result depends on more than the tables and the timestamp.
func checkTerm(e planner.Expr) error {
	const hint = "Its value can change while the tables do not. Use it in the query that reads the view, or leave out refresh = 'incremental'."
	switch e := e.(type) {
	case *planner.Param:
		if e.Ordinal > 0 {
			return refuse(hint, "the parameter $%d", e.Ordinal)
		}
	case *planner.Call:
		switch {
		case e.Func == "current_setting":
			return refuse(hint, "current_setting(), which reads a session setting,")
		case e.Func == "sample_row":
			return refuse(fullRefreshHint, "TABLESAMPLE")
		case planner.Volatile(e.Func):
			return refuse(hint, "the volatile function %s()", e.Func)
		case planner.LazyArgument(e) != nil:
			return refuse(hint, "a function that reads the system catalog")
		}
	}
	return nil
}

// checkSortedInput refuses a node that takes its order from an ORDER BY below it, since the plans do not keep that order.
func checkSortedInput(n planner.Node) error {
	switch n := n.(type) {
	case *planner.Aggregate:
		for _, c := range n.Calls {
			if len(c.OrderBy) == 0 && seesOrder(aggregate.Get(c.Func)) {
				return refuse("Write the ORDER BY inside the call.", "%s() in the order of a subquery's ORDER BY", c.Func)
			}
		}
	case *planner.Window:
		varies := func(column int) bool { return !slices.Contains(n.PartitionBy, column) }
		hasOwnOrder := slices.ContainsFunc(n.OrderBy, func(k planner.SortKey) bool { return varies(k.Column) })
		hasEqualRows := !slices.ContainsFunc(span(0, width(n.Input)), varies) // as in INTERSECT ALL
		if hasOwnOrder || hasEqualRows {
			return nil
		}
		for _, c := range n.Calls {
			if f := aggregate.Get(c.Func); f.Name == "" || c.Frame.Mode == planner.RowsFrame || len(c.OrderBy) == 0 && seesOrder(f) {
				return refuse("Give it an ORDER BY of its own.", "a window, LIMIT or DISTINCT ON in the order of a subquery's ORDER BY")
			}
		}
	}
	return nil
}

func seesOrder(f *aggregate.Func) bool {
	return f.OrderSensitive || f.Holistic != nil && !f.Sorted && !f.OrderedSet
}
