package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/decorrelate"
)

// LockBinder binds a SELECT with a locking clause. It returns the plan and the result's columns.
type LockBinder func(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (planner.Node, *arrow.Schema, error)

// AllowLocks lets subqueries and WITH queries have a locking clause. Each such query becomes one
// of the WithSteps.
func (b *WithBinder) AllowLocks(bind LockBinder) { b.steps.bindLock = bind }

// SelectLocking binds a SELECT with a locking clause, whose FROM is bound already. The targets of
// location follow the select list.
func (b *Binder) SelectLocking(stmt *pgquery.SelectStmt, from *Source, location []Target, wanted []arrow.DataType) (*Output, error) {
	if len(stmt.DistinctClause)+len(stmt.GroupClause)+len(stmt.WindowClause) > 0 || stmt.HavingClause != nil || stmt.IntoClause != nil {
		return nil, b.Unsupported(-1, "FOR UPDATE with DISTINCT, GROUP BY, HAVING, WINDOW or INTO")
	}
	s := &Selection{Binder: b, Stmt: stmt, From: from, Node: from.Node, location: location}
	s.Context = &ExprContext{Scope: from.Scope, aggregates: &aggregates{}, Clause: "SELECT", Subqueries: true}
	out, err := s.bind(wanted)
	if err != nil {
		return nil, err
	}
	return out, checkLockedEffects(s, stmt)
}

// lockingSubquery makes a query with a locking clause a step, and returns a scan of its result. A
// query that is bound twice still runs once.
func (b *WithBinder) lockingSubquery(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (*Output, error) {
	for _, c := range b.steps.bound {
		if c.locks && c.query == stmt {
			return scanResult(c.rows), nil
		}
	}
	defer func(alias string) { b.names.targetAlias = alias }(b.names.targetAlias)
	node, schema, err := b.steps.bindLock(stmt, wanted)
	if err != nil {
		return nil, err
	}
	if decorrelate.Correlated(node) || readsOuterRecursion(node) {
		return nil, b.Unsupported(-1, "FOR UPDATE or FOR SHARE in a subquery that refers to the outer query").
			WithHint("Lock the rows in a WITH query, and join it.")
	}
	if schema.NumFields() == 0 {
		return nil, b.Unsupported(-1, "FOR UPDATE or FOR SHARE in a subquery without output columns").WithHint("Write SELECT 1.")
	}
	step := &cte{query: stmt, locks: true, within: b.steps.binding, rows: b.steps.resultScan("locked", schema).Table}
	b.steps.bound = append(b.steps.bound, step)
	b.build.NoteLockedRows(step.rows)
	return scanResult(step.rows), nil
}

// needed reports whether the statement reads or runs all WITH queries around c, and c itself.
func (c *cte) needed() bool {
	return c == nil || (c.locks || c.change != nil || c.references > 0) && c.within.needed()
}
