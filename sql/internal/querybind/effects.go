package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/infobind"
	"skein/sql/internal/ir"
	"skein/sql/parse"
)

// checkLockedEffects refuses a locking query that would pass set_config or setval a value from a row that it does not
// return. With SKIP LOCKED, the select list runs for more rows than the query locks.
func checkLockedEffects(s *Selection, stmt *pgquery.SelectStmt) error {
	skips := slices.ContainsFunc(stmt.LockingClause, func(n *pgquery.Node) bool {
		return n.GetLockingClause().WaitPolicy == pgquery.LockWaitPolicy_LockWaitSkip
	})
	stores := func(x planner.Expr) bool {
		c, ok := x.(*planner.Call)
		return ok && (c.Func == "set_config" || c.Func == "setval") && ir.HasColumn(c)
	}
	if skips && slices.ContainsFunc(s.Targets, func(t Target) bool { return planner.ContainsExpr(t.Expr, stores) }) {
		return s.Binder.Unsupported(-1, "set_config or setval of a column beside SKIP LOCKED").WithHint("Lock the rows in a subquery, and call the function outside it.")
	}
	for _, f := range parse.FindAll[*pgquery.FuncCall](&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: stmt}}) {
		if name := f.Funcname[len(f.Funcname)-1].GetString_().GetSval(); skips && infobind.UsesLocks(name) {
			return s.Binder.Unsupported(f.Location, "%s beside SKIP LOCKED", name).WithHint("Lock the rows in a subquery, and call the function outside it.")
		}
	}
	return nil
}

// computeRowsOnce turns the volatile or large values of a struct type into columns of node. Otherwise each access to a field
// would evaluate the value again.
func computeRowsOnce(node planner.Node, values []planner.Expr) planner.Node {
	p := ir.Identity(node)
	for i, e := range values {
		if e.Type().ID() == arrow.STRUCT && (planner.IsVolatile(e) || isLargeRow(e)) {
			p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, "row")
			values[i], node = &planner.Column{Index: len(p.Exprs) - 1, Name: "row", DataType: e.Type(), Null: e.Nullable()}, p
		}
	}
	return node
}
