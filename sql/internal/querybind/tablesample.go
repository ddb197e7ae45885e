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

// usingSample binds USING SAMPLE, which picks from the rows of all FROM. The seed may be nil.
func (b *Binder) usingSample(from *Source, size, seed *pgquery.Node, percent bool) (*Source, error) {
	location := syntax.Location(size)
	rows, err := b.Decorrelator.Where(from.Node, nil)
	if err != nil {
		return nil, err
	}
	rows = ir.FirstColumns(rows, from.Width)
	var random planner.Expr
	if seed == nil {
		random, err = b.Types.Call("random", nil, location)
	} else {
		rows, random, err = b.seededFraction(rows, from.Scope, seed)
	}
	if err != nil {
		return nil, err
	}
	p := ir.Identity(rows)
	p.Exprs, p.Names = append(p.Exprs[:from.Width], random), append(p.Names[:from.Width], "random")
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

// seededFraction returns a fraction for each row that follows from a seed and from the row's values, and so not from the
// order in which rows arrive. Equal rows are numbered, so that they get different fractions.
func (b *Binder) seededFraction(rows planner.Node, columns *Scope, seed *pgquery.Node) (planner.Node, planner.Expr, error) {
	location, width := syntax.Location(seed), ir.Width(rows)
	start, err := b.Scalar.ConstantExpr(seed, catalog.BigInt, "the seed of a sample")
	if err != nil {
		return nil, nil, err
	}
	values := []planner.Expr{start}
	for _, c := range columns.Columns {
		column := b.Scalar.Columns.Column(c, location)
		b.Resolver.read(column)
		values = append(values, column)
	}
	hash, err := b.Types.Call("skein_hash", values, location)
	if err != nil {
		return nil, nil, err
	}
	hashed := ir.Identity(rows)
	hashed.Exprs, hashed.Names = append(hashed.Exprs, hash), append(hashed.Names, "hash")
	numbered := &planner.Window{Input: hashed, PartitionBy: []int{width}, Calls: []planner.WindowCall{ir.RowNumber()}}
	schema := numbered.Schema()
	if hash, err = b.Types.Call("skein_hash", []planner.Expr{planner.ColumnOf(schema, width), planner.ColumnOf(schema, width+1)}, location); err != nil {
		return nil, nil, err
	}
	const steps = 1 << 53 // A double holds each of them exactly.
	bits := &planner.Cast{Arg: operation("&", catalog.BigInt, hash, bigint(steps-1)), DataType: catalog.Double}
	return numbered, operation("*", catalog.Double, bits, &planner.Literal{Value: 1.0 / steps, DataType: catalog.Double}), nil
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
