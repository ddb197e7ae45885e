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
	scan := from.Scope.Relations[0].scan
	if scan == nil || scan.Table.System {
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
	rows, err := b.visibleRows(scan, s.Location)
	if err != nil {
		return nil, err
	}
	tablet, rowID := planner.ColumnOf(scan.Schema(), from.Width), planner.ColumnOf(scan.Schema(), from.Width+1)
	sampled, err := b.Types.Call("sample_row", []planner.Expr{percent, seed, tablet, rowID}, s.Location)
	if err != nil {
		return nil, err
	}
	from.Node = ir.FirstColumns(&planner.Filter{Input: rows, Predicate: sampled}, from.Width)
	return from, nil
}

// usingSample binds USING SAMPLE, which picks from the rows of all FROM.
func (b *Binder) usingSample(from *Source, size *pgquery.Node, percent bool) (*Source, error) {
	location := syntax.Location(size)
	rows, err := b.Decorrelator.Where(from.Node, nil)
	if err != nil {
		return nil, err
	}
	random, err := b.Types.Call("random", nil, location)
	if err != nil {
		return nil, err
	}
	p := ir.Identity(ir.FirstColumns(rows, from.Width))
	p.Exprs, p.Names = append(p.Exprs, random), append(p.Names, "random")
	if percent {
		rows, err = b.samplePercent(p, size)
	} else {
		rows, err = b.Limits.limit(&pgquery.SelectStmt{LimitCount: size}, &Scope{}, &planner.Sort{Input: p, Keys: []planner.SortKey{{Column: from.Width}}, Limit: -1})
	}
	if err != nil {
		return nil, err
	}
	return &Source{ir.FirstColumns(rows, from.Width), from.Scope, from.Width}, nil
}

// samplePercent keeps the rows whose last column, a random fraction, lies below a percentage.
func (b *Binder) samplePercent(rows *planner.Project, size *pgquery.Node) (planner.Node, error) {
	percent, err := b.Scalar.ConstantExpr(size, catalog.Double, "the percentage of USING SAMPLE")
	if err != nil {
		return nil, err
	}
	if l, ok := percent.(*planner.Literal); ok && l.Value.(float64) > 100 {
		return nil, b.ErrorAt(sqlstate.InvalidSampleArgument, syntax.Location(size), "the percentage of USING SAMPLE must lie between 0 and 100")
	}
	fraction := &planner.Call{Func: "/", Args: []planner.Expr{percent, &planner.Literal{Value: 100.0, DataType: catalog.Double}}, DataType: catalog.Double, Null: true}
	below, err := b.Build.Predicate("<", -1, true, planner.ColumnOf(rows.Schema(), len(rows.Exprs)-1), fraction)
	return &planner.Filter{Input: rows, Predicate: below}, err
}
