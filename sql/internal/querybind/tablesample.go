package querybind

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
func (b *Binder) tableSample(s *pgquery.RangeTableSample, from *Source) (*Source, error) {
	method := strings.Join(syntax.Strings(s.Method), ".")
	if method != "bernoulli" && method != "system" {
		return nil, b.ErrorAt(sqlstate.UndefinedObject, s.Location, "the TABLESAMPLE method %q does not exist", method).
			WithHint("Use BERNOULLI or SYSTEM.")
	}
	if len(s.Args) != 1 {
		return nil, b.ErrorAt(sqlstate.InvalidSampleArgument, s.Location, "TABLESAMPLE takes one argument, a percentage")
	}
	scan, ok := from.Node.(*planner.Scan)
	if !ok || scan.Table.System || from.Scope.Relations[0].table == nil || from.Scope.Relations[0].table.ID != scan.Table.ID {
		return nil, b.Unsupported(s.Location, "TABLESAMPLE on a view, a WITH query or a system table").
			WithHint("Filter the rows with random() instead.")
	}
	percent, err := b.Scalar.ConstantExpr(s.Args[0], catalog.Double, "the percentage of TABLESAMPLE")
	if err != nil {
		return nil, err
	}
	var seed planner.Expr
	if s.Repeatable == nil {
		seed, err = b.Types.Call("random", nil, s.Location)
	} else {
		seed, err = b.Scalar.ConstantExpr(s.Repeatable, catalog.Double, "the seed of REPEATABLE")
	}
	if err != nil {
		return nil, err
	}
	scan = &planner.Scan{Table: scan.Table, Alias: scan.Alias,
		Projection: append(slices.Clone(scan.Projection), planner.TabletColumn, planner.RowIDColumn)}
	tablet, rowID := planner.ColumnOf(scan.Schema(), from.Width), planner.ColumnOf(scan.Schema(), from.Width+1)
	sampled, err := b.Types.Call("sample_row", []planner.Expr{percent, seed, tablet, rowID}, s.Location)
	if err != nil {
		return nil, err
	}
	from.Node = ir.FirstColumns(&planner.Filter{Input: scan, Predicate: sampled}, from.Width)
	return from, nil
}
