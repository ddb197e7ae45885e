package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// orderBy binds ORDER BY: each entry is an output column's number, its name, or
// an expression, which becomes a hidden output column unless it is shown.
func (s *selection) orderBy() error {
	for _, n := range s.stmt.SortClause {
		by := n.GetSortBy()
		key, err := s.scalar.sortKey(by)
		if err != nil {
			return err
		}
		if s.isAll(by.Node) {
			s.orderByAll(key)
			continue
		}
		if key.Column, err = s.sortColumn(by.Node); err != nil {
			return err
		}
		s.keys = append(s.keys, key)
	}
	return nil
}

func (s *selection) sortColumn(n *pgquery.Node) (int, error) {
	if c := n.GetAConst(); c != nil {
		if _, err := s.ordinal(c, "ORDER BY"); err != nil {
			return 0, err
		}
		return int(c.GetIval().Ival) - 1, nil
	}
	if name, ref := plainName(n); ref != nil {
		i, err := s.outputNamed(name, ref.Location)
		if err != nil || i >= 0 {
			return i, err
		}
	}
	e, err := s.scalar.expr(n, s.context)
	if err != nil {
		return 0, err
	}
	if e, err = s.types.DefaultToText(e); err != nil {
		return 0, err
	}
	for i, t := range s.targets {
		if ir.Equal(t.expr, e) {
			return i, nil
		}
	}
	s.targets = append(s.targets, target{e, syntax.ColumnName(n)})
	return len(s.targets) - 1, nil
}

// limitExprs are the bounds of a Limit node that parameters decide; nil where
// the node says it.
type limitExprs struct{ limit, offset planner.Expr }

// limit applies LIMIT, OFFSET and FETCH FIRST.
func (b *binder) limit(stmt *pgquery.SelectStmt, input planner.Node) (planner.Node, error) {
	if stmt.LimitOption == pgquery.LimitOption_LIMIT_OPTION_WITH_TIES {
		return nil, b.ErrorAt(sqlstate.SyntaxError, syntax.Location(stmt.LimitCount), "WITH TIES needs an ORDER BY clause")
	}
	if stmt.LimitCount == nil && stmt.LimitOffset == nil {
		return input, nil
	}
	node := &planner.Limit{Input: input, Limit: -1}
	var open limitExprs
	var err error
	if stmt.LimitCount != nil {
		if node.Limit, open.limit, err = b.rowCount(stmt.LimitCount, "LIMIT", -1); err != nil {
			return nil, err
		}
	}
	if stmt.LimitOffset != nil {
		if node.Offset, open.offset, err = b.rowCount(stmt.LimitOffset, "OFFSET", 0); err != nil {
			return nil, err
		}
	}
	if open != (limitExprs{}) {
		if b.limits == nil {
			b.limits = make(map[*planner.Limit]limitExprs)
		}
		b.limits[node] = open
		return node, nil
	}
	if node.Limit < 0 && node.Offset == 0 {
		return input, nil
	}
	return node, nil
}

// limitWithTies keeps the rows that FETCH FIRST n ROWS WITH TIES asks for: those up
// to the nth and the ones that are equal to it in the order.
func (s *selection) limitWithTies() error {
	if len(s.keys) == 0 {
		return s.ErrorAt(sqlstate.SyntaxError, syntax.Location(s.stmt.LimitCount), "WITH TIES needs an ORDER BY clause")
	}
	count, open, err := s.rowCount(s.stmt.LimitCount, "LIMIT", -1)
	if err != nil {
		return err
	}
	offset := int64(0)
	if s.stmt.LimitOffset != nil && open == nil {
		if offset, open, err = s.rowCount(s.stmt.LimitOffset, "OFFSET", 0); err != nil {
			return err
		}
	}
	if open != nil {
		return s.Unsupported(syntax.Location(s.stmt.LimitCount), "WITH TIES over a number of rows that is a parameter")
	}
	at := s.node.Schema().NumFields()
	rank := ir.RowNumber()
	rank.Func, rank.Name = planner.Rank, "rank"
	w := &planner.Window{Input: s.node, OrderBy: s.keys, Calls: []planner.WindowCall{ir.RowNumber(), rank}}
	schema := w.Schema()
	kept := ir.CompareInt(">", planner.ColumnOf(schema, at), offset)
	if count >= 0 {
		upTo := ir.CompareInt("<=", planner.ColumnOf(schema, at+1), ir.SaturatingAdd(offset, count))
		kept = s.build.Combine("and", []planner.Expr{kept, upTo}, -1)
	}
	s.node = ir.FirstColumns(&planner.Filter{Input: w, Predicate: kept}, at)
	return nil
}

// rowCount is the value of a LIMIT or OFFSET, or the expression that parameters
// will decide. NULL means absent.
func (b *binder) rowCount(n *pgquery.Node, what string, absent int64) (int64, planner.Expr, error) {
	e, err := b.scalar.constantExpr(n, catalog.BigInt, what)
	if err != nil {
		return 0, nil, err
	}
	if ir.HasParam(e) {
		return absent, e, nil
	}
	l, err := ir.Evaluate(e)
	if err != nil {
		return 0, nil, b.WithLocation(err, syntax.Location(n))
	}
	count, err := countValue(l, what, absent)
	return count, nil, b.WithLocation(err, syntax.Location(n))
}

func countValue(l *planner.Literal, what string, absent int64) (int64, error) {
	if l.Value == nil {
		return absent, nil
	}
	count, ok := l.Value.(int64)
	if !ok || count < 0 {
		code := sqlstate.InvalidLimit
		if what == "OFFSET" {
			code = sqlstate.InvalidOffset
		}
		return 0, sqlstate.New(code, "%s must not be negative", what)
	}
	return count, nil
}
