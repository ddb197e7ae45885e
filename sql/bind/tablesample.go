package bind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// tableSample binds TABLESAMPLE as a filter over a scan. Both methods sample single rows.
func (b *binder) tableSample(s *pgquery.RangeTableSample) (*source, error) {
	method := strings.Join(syntax.Strings(s.Method), ".")
	if method != "bernoulli" && method != "system" {
		return nil, b.ErrorAt(sqlstate.UndefinedObject, s.Location, "the TABLESAMPLE method %q does not exist", method).
			WithHint("Use BERNOULLI or SYSTEM.")
	}
	if len(s.Args) != 1 {
		return nil, b.ErrorAt(sqlstate.InvalidSampleArgument, s.Location, "TABLESAMPLE takes one argument, a percentage")
	}
	from, err := b.fromItem(s.Relation)
	if err != nil {
		return nil, err
	}
	scan, ok := from.node.(*planner.Scan)
	if !ok || scan.Table.System || from.scope.relations[0].table == nil || from.scope.relations[0].table.ID != scan.Table.ID {
		return nil, b.Unsupported(s.Location, "TABLESAMPLE on a view, a WITH query or a system table").
			WithHint("Filter the rows with random() instead.")
	}
	percent, err := b.scalar.constantExpr(s.Args[0], catalog.Double, "the percentage of TABLESAMPLE")
	if err != nil {
		return nil, err
	}
	var seed planner.Expr
	if s.Repeatable == nil {
		seed, err = b.types.Call("random", nil, s.Location)
	} else {
		seed, err = b.scalar.constantExpr(s.Repeatable, catalog.Double, "the seed of REPEATABLE")
	}
	if err != nil {
		return nil, err
	}
	scan = &planner.Scan{Table: scan.Table, Alias: scan.Alias,
		Projection: append(slices.Clone(scan.Projection), planner.TabletColumn, planner.RowIDColumn)}
	tablet, rowID := planner.ColumnOf(scan.Schema(), from.width), planner.ColumnOf(scan.Schema(), from.width+1)
	sampled, err := b.types.Call("sample_row", []planner.Expr{percent, seed, tablet, rowID}, s.Location)
	if err != nil {
		return nil, err
	}
	from.node = ir.FirstColumns(&planner.Filter{Input: scan, Predicate: sampled}, from.width)
	return from, nil
}
