package querybind

import (
	"math"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// LimitBinder binds LIMIT and OFFSET.
type LimitBinder struct {
	*syntax.Reporter
	// Deferred has the nodes whose bounds are known only with the values of the parameters.
	Deferred map[*planner.Limit]LimitExprs

	scalar       *ExprBinder
	build        *ir.Builder
	decorrelator *decorrelate.Decorrelator
}

// LimitExprs are the bounds of a Limit node that depend on parameters. A bound is nil if the node holds its value.
type LimitExprs struct{ Limit, Offset planner.Expr }

// limit applies LIMIT, OFFSET and FETCH FIRST. own has the columns of the query, which they must not read.
func (b *LimitBinder) limit(stmt *pgquery.SelectStmt, own *Scope, input planner.Node) (planner.Node, error) {
	if stmt.LimitOption == pgquery.LimitOption_LIMIT_OPTION_WITH_TIES {
		return nil, b.ErrorAt(sqlstate.SyntaxError, syntax.Location(stmt.LimitCount), "WITH TIES needs an ORDER BY clause")
	}
	if stmt.LimitCount == nil && stmt.LimitOffset == nil {
		return input, nil
	}
	if percentage := b.percentage(stmt.LimitCount); percentage != nil {
		return b.limitPercent(stmt, percentage, own, input)
	}
	node := &planner.Limit{Input: input, Limit: -1}
	var open LimitExprs
	var err error
	if stmt.LimitCount != nil {
		node.Limit, open.Limit, err = b.rowCount(stmt.LimitCount, own, "LIMIT", -1)
		if err != nil {
			return nil, err
		}
	}
	if stmt.LimitOffset != nil {
		node.Offset, open.Offset, err = b.rowCount(stmt.LimitOffset, own, "OFFSET", 0)
		if err != nil {
			return nil, err
		}
	}
	if open.computed(input) {
		return b.byRowNumber(stmt, input, node.Limit, node.Offset, open)
	}
	if open != (LimitExprs{}) {
		b.deferLimit(node, open)
	} else if node.Limit < 0 && node.Offset == 0 {
		if stmt.LimitOffset == nil || decorrelate.Correlated(input) {
			return input, nil
		}
		return node, nil // OFFSET 0 is an optimization fence: it keeps the outer query's expressions from being evaluated on excluded rows.
	}
	if _, sorted := input.(*planner.Sort); sorted {
		return node, nil
	}
	// Without an ORDER BY below it, an uncorrelated LIMIT may stop its input early.
	order := b.decorrelator.LostOrder(input)
	if order == nil || order.Source == nil && !decorrelate.Correlated(input) {
		return node, nil
	}
	node.Input, err = order.Sorted(input)
	if err != nil {
		return nil, err
	}
	return ir.FirstColumns(node, ir.Width(input)), nil
}

// deferLimit records the bounds that node gets when the parameters are known.
func (b *LimitBinder) deferLimit(node *planner.Limit, open LimitExprs) {
	if b.Deferred == nil {
		b.Deferred = make(map[*planner.Limit]LimitExprs)
		b.build.LimitCopied = func(from, to *planner.Limit) {
			if open, ok := b.Deferred[from]; ok {
				b.Deferred[to] = open
			}
		}
	}
	b.Deferred[node] = open
}

// rowCount returns the value of a LIMIT or OFFSET, or its expression if it depends on parameters, outer rows or
// subqueries. NULL means that the clause is absent.
func (b *LimitBinder) rowCount(n *pgquery.Node, own *Scope, what string, absent int64) (int64, planner.Expr, error) {
	e, err := b.scalar.typedExpr(n, catalog.BigInt, &ExprContext{Scope: own, Clause: what, Subqueries: true, parametersFirst: true})
	switch {
	case err != nil:
		return 0, nil, err
	case ir.HasColumn(e):
		return 0, nil, b.ErrorAt(sqlstate.InvalidColumnReference, syntax.Location(n), "%s must not refer to columns of its own query", what)
	case variesByRow(e):
		return absent, e, b.scalar.types.Repeatable(e, syntax.Location(n), what)
	case planner.HasParams(e):
		return absent, e, nil
	}
	l, err := ir.EvaluateUntil(b.scalar.Ctx, e)
	if err != nil {
		return 0, nil, b.WithLocation(err, syntax.Location(n))
	}
	count, err := CountValue(l, what, absent)
	return count, nil, b.WithLocation(err, syntax.Location(n))
}

// CountValue checks the value of LIMIT or OFFSET. It returns absent for NULL.
func CountValue(l *planner.Literal, what string, absent int64) (int64, error) {
	if l.Value == nil {
		return absent, nil
	}
	count, ok := l.Value.(int64)
	if !ok || count < 0 {
		return 0, negativeCountError(what)
	}
	return count, nil
}

func negativeCountError(what string) error {
	code := sqlstate.InvalidLimit
	if what == "OFFSET" {
		code = sqlstate.InvalidOffset
	}
	return sqlstate.New(code, "%s must not be negative", what)
}

// limitScope has the names that hide those of outer queries from LIMIT and OFFSET. The output columns
// of a set operation or of VALUES hide none.
func (s *Selection) limitScope() *Scope {
	if len(s.Stmt.FromClause) == 0 {
		return &Scope{}
	}
	return s.From.Scope
}

// limitWithTies keeps the rows that FETCH FIRST n ROWS WITH TIES asks for: those up
// to the nth and the ones that are equal to it in the order.
func (s *Selection) limitWithTies() error {
	if len(s.keys) == 0 {
		return s.Binder.ErrorAt(sqlstate.SyntaxError, syntax.Location(s.Stmt.LimitCount), "WITH TIES needs an ORDER BY clause")
	}
	var open LimitExprs
	var count, offset int64
	var err error
	count, open.Limit, err = s.Binder.Limits.rowCount(s.Stmt.LimitCount, s.limitScope(), "LIMIT", -1)
	if err != nil {
		return err
	}
	if s.Stmt.LimitOffset != nil {
		offset, open.Offset, err = s.Binder.Limits.rowCount(s.Stmt.LimitOffset, s.limitScope(), "OFFSET", 0)
		if err != nil {
			return err
		}
	}
	if open.computed(s.Node) {
		s.Node, err = s.Binder.Limits.byRowNumber(s.Stmt, sortRows(s.Node, s.keys), count, offset, open)
		return err
	}
	at := s.Node.Schema().NumFields()
	rank := ir.RowNumber()
	rank.Func, rank.Name = planner.Rank, "rank"
	w := &planner.Window{Input: s.Node, OrderBy: s.keys, Calls: []planner.WindowCall{ir.RowNumber(), rank}}
	schema := w.Schema()
	if open != (LimitExprs{}) {
		s.Node = ir.FirstColumns(s.tiesByParameters(w, count, offset, open), at)
		return nil
	}
	kept := ir.CompareInt(">", planner.ColumnOf(schema, at), offset)
	if count == 0 { // A row after the offset may tie with one before it.
		offset = 0
	}
	if count >= 0 {
		upTo := ir.CompareInt("<=", planner.ColumnOf(schema, at+1), ir.SaturatingAdd(offset, count))
		kept = s.Binder.Build.Combine("and", []planner.Expr{kept, upTo}, -1)
	}
	s.Node = ir.FirstColumns(&planner.Filter{Input: w, Predicate: kept}, at)
	return nil
}

// tiesByParameters filters the rows of w, whose last columns are the row number and the rank.
// An expression in open takes the place of count or offset.
func (s *Selection) tiesByParameters(w *planner.Window, count, offset int64, open LimitExprs) planner.Node {
	// A Limit node checks the parameter: it gets the value only if that is negative, and then raises the error.
	bound := func(e planner.Expr, otherwise int64) (value, negative planner.Expr) {
		if e == nil {
			return bigint(otherwise), nil
		}
		when := func(op string) []planner.When { return []planner.When{{Cond: ir.CompareInt(op, e, 0), Then: e}} }
		return &planner.Case{DataType: catalog.BigInt, Whens: when(">="), Else: bigint(otherwise)},
			&planner.Case{DataType: catalog.BigInt, Whens: when("<"), Else: &planner.Literal{DataType: catalog.BigInt}}
	}
	if count < 0 {
		count = math.MaxInt64
	}
	most, negativeCount := bound(open.Limit, count)
	skipped, negativeOffset := bound(open.Offset, offset)
	schema := w.Schema()
	row, rank := planner.ColumnOf(schema, schema.NumFields()-2), planner.ColumnOf(schema, schema.NumFields()-1)
	kept := s.Binder.Build.Combine("and", []planner.Expr{
		operation(">", catalog.Boolean, row, skipped),
		operation("<=", catalog.Boolean, operation("-", catalog.BigInt, rank, skipped), most),
		ir.CompareInt(">", most, 0),
	}, -1)
	check := &planner.Limit{Input: &planner.Filter{Input: w, Predicate: kept}, Limit: -1}
	s.Binder.Limits.deferLimit(check, LimitExprs{negativeCount, negativeOffset})
	return check
}
