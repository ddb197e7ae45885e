package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// percentage returns the value in LIMIT 10%, or nil for another clause.
func (b *LimitBinder) percentage(count *pgquery.Node) *pgquery.Node {
	f := count.GetFuncCall()
	if !slices.Equal(syntax.Strings(f.GetFuncname()), []string{dialect.LimitPercent}) || len(f.Args) != 1 || !b.Statement().Added(f.Location) {
		return nil
	}
	return f.Args[0]
}

// limitPercent keeps a share of all rows, rounded down, after those that OFFSET skips.
func (b *LimitBinder) limitPercent(stmt *pgquery.SelectStmt, percentage *pgquery.Node, own *Scope, input planner.Node) (planner.Node, error) {
	location := syntax.Location(percentage)
	percent, err := b.scalar.ConstantExpr(percentage, catalog.Double, "the percentage of LIMIT")
	if err != nil {
		return nil, err
	}
	literal, constant := percent.(*planner.Literal)
	if !constant {
		return nil, b.Unsupported(location, "a parameter as the percentage of LIMIT")
	}
	if share, ok := literal.Value.(float64); !ok || !(0 <= share && share <= 100) {
		return nil, b.ErrorAt(sqlstate.InvalidLimit, location, "the percentage of LIMIT must lie between 0 and 100")
	}
	var offset int64
	if stmt.LimitOffset != nil {
		var open planner.Expr
		if offset, open, err = b.rowCount(stmt.LimitOffset, own, "OFFSET", 0); err != nil {
			return nil, err
		} else if open != nil {
			return nil, b.Unsupported(syntax.Location(stmt.LimitOffset), "a computed OFFSET after a percentage")
		}
	}
	rows, keys, err := b.build.OrderOf(input, true).Keyed(input)
	if err != nil {
		return nil, err
	}
	count := planner.WindowCall{Func: planner.WindowFunc(planner.Count), Frame: planner.DefaultFrame(), DataType: catalog.BigInt, Name: "count"}
	counted := &planner.Window{Input: rows, Calls: []planner.WindowCall{count}}
	numbered := &planner.Window{Input: counted, OrderBy: keys, Calls: []planner.WindowCall{ir.RowNumber()}}
	at := ir.Width(rows)
	total, number := planner.ColumnOf(numbered.Schema(), at), planner.ColumnOf(numbered.Schema(), at+1)
	place := operation("-", catalog.BigInt, number, bigint(offset))
	hundredfold := &planner.Cast{Arg: operation("*", catalog.BigInt, place, bigint(100)), DataType: catalog.Double}
	bound := operation("*", catalog.Double, &planner.Cast{Arg: total, DataType: catalog.Double}, percent)
	kept := &planner.Filter{Input: &planner.Filter{Input: numbered, Predicate: ir.CompareInt(">", number, offset)}, Predicate: operation("<=", catalog.Boolean, hundredfold, bound)}
	return ir.FirstColumns(sortRows(kept, []planner.SortKey{{Column: at + 1}}), ir.Width(input)), nil
}
