package querybind

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
)

// computed reports whether a Limit node cannot hold the bounds for an input: one of them reads an
// outer row or a subquery, or is a parameter above outer references.
func (l LimitExprs) computed(input planner.Node) bool {
	return variesByRow(l.Limit) || variesByRow(l.Offset) || l != (LimitExprs{}) && decorrelate.Correlated(input)
}

func variesByRow(e planner.Expr) bool {
	return e != nil && (decorrelate.HasSubquery(e) || decorrelate.HasOuter(e))
}

// byRowNumber applies computed bounds as a filter on the numbers of the rows, in the order of input.
// An expression in open takes the place of count or offset.
func (b *LimitBinder) byRowNumber(stmt *pgquery.SelectStmt, input planner.Node, count, offset int64, open LimitExprs) (planner.Node, error) {
	rows, keys, err := b.build.OrderOf(input, true).Keyed(input)
	if err != nil {
		return nil, err
	}
	w := &planner.Window{Input: rows, OrderBy: keys, Calls: []planner.WindowCall{ir.RowNumber()}}
	ties := stmt.LimitOption == pgquery.LimitOption_LIMIT_OPTION_WITH_TIES
	if ties {
		w.Calls = append(w.Calls, ir.RowNumber())
		w.Calls[1].Func, w.Calls[1].Name = planner.Rank, "rank"
	}
	at := ir.Width(rows)
	number, place := planner.ColumnOf(w.Schema(), at), planner.ColumnOf(w.Schema(), at+len(w.Calls)-1)

	node := planner.Node(w)
	bound := func(e planner.Expr, what string, otherwise int64) (planner.Expr, error) {
		if e == nil {
			return bigint(otherwise), nil
		}
		if node, e, err = b.decorrelator.Attach(node, e); err != nil {
			return nil, err
		}
		return checkedCount(e, what, otherwise), nil
	}
	if count < 0 {
		count = math.MaxInt64
	}
	most, err := bound(open.Limit, "LIMIT", count)
	if err != nil {
		return nil, err
	}
	skipped, err := bound(open.Offset, "OFFSET", offset)
	if err != nil {
		return nil, err
	}
	last := most
	if stmt.LimitOffset != nil {
		room := operation("-", catalog.BigInt, bigint(math.MaxInt64), skipped)
		last = operation("+", catalog.BigInt, skipped, operation("least", catalog.BigInt, most, room))
	}
	kept := []planner.Expr{operation("<=", catalog.Boolean, place, last)}
	if stmt.LimitOffset != nil {
		kept = append(kept, operation(">", catalog.Boolean, number, skipped))
	}
	if ties {
		kept = append(kept, ir.CompareInt(">", most, 0))
	}
	predicate, err := b.build.Fold(b.build.Combine("and", kept, -1))
	if err != nil {
		return nil, err
	}
	if node = (&planner.Filter{Input: node, Predicate: predicate}); keys != nil {
		node = sortRows(node, []planner.SortKey{{Column: at}})
	}
	return ir.FirstColumns(node, ir.Width(input)), nil
}

// checkedCount is CountValue as an expression.
func checkedCount(e planner.Expr, what string, absent int64) planner.Expr {
	failure := &planner.Case{DataType: catalog.Text, Else: &planner.Literal{DataType: catalog.Text}, Whens: []planner.When{{
		Cond: &planner.Call{Func: "<", Args: []planner.Expr{e, bigint(0)}, DataType: catalog.Boolean, Null: e.Nullable()},
		Then: &planner.Literal{Value: eval.ErrorText(negativeCountError(what)), DataType: catalog.Text},
	}}}
	return planner.UnlessError(operation("coalesce", catalog.BigInt, e, bigint(absent)), failure)
}

func bigint(n int64) planner.Expr { return &planner.Literal{Value: n, DataType: catalog.BigInt} }

// operation returns a call whose result is never NULL.
func operation(name string, dt arrow.DataType, x, y planner.Expr) planner.Expr {
	return &planner.Call{Func: name, DataType: dt, Args: []planner.Expr{x, y}}
}
