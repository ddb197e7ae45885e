package exec

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/threshold"
	"skein/internal/exec/operator"
	"skein/planner"
)

// A top-k over the rows of one table needs only its keys and the rows' ids. This file narrows the operators from the
// scan to the top-k to those columns. The other columns are fetched and computed for the k rows that remain.
// The operators keep their places in the program, and the top-k keeps its output, so the plan need not know.

// lateTopK is what follows a narrowed top-k.
type lateTopK struct {
	fetch   operator.Fetch
	restore planner.ProjectOp // over the columns of the top-k, and then the fetched ones
}

// maxLateExprSize bounds an expression after those of the projections below it were put in.
const maxLateExprSize = 512

// narrowTopK rewrites the current operator and the following ones, if they lead from a scan to a top-k.
func (b *builder) narrowTopK(source *tabletScan) {
	scan := source.Read
	projections, top := b.pathToTopK()
	if source.restore != nil {
		projections = []*planner.ProjectOp{source.restore}
	}
	_, fetches := b.env.Tables.(operator.RowFetcher)
	if top == nil || !fetches || !isWellFormed(scan, projections, slices.Concat(top.Keys, top.Ties)) {
		return
	}
	sources, schema := sourcesOf(scan, projections)
	isHidden := func(key planner.SortKey, ordinal int) bool {
		c, ok := sources[key.Column].(*planner.Column)
		return ok && scan.Projection[c.Index] == ordinal
	}
	if !isHidden(top.Ties[0], planner.TabletColumn) || !isHidden(top.Ties[1], planner.RowIDColumn) {
		return
	}
	early := earlyColumns(scan, top, sources)
	if !slices.Contains(early, false) {
		return
	}
	narrowed := *top
	places := placesOf(early)
	narrowed.Keys, narrowed.Ties = remapKeys(top.Keys, places), remapKeys(top.Ties, places)
	ops, width := narrow(scan, projections, early)
	late := &lateTopK{fetch: operator.Fetch{Table: source.Planned.Table, Paths: source.Paths}}
	late.fetch.Tablet, late.fetch.Row = narrowed.Ties[0].Column, narrowed.Ties[1].Column
	late.restore.Schema = schema
	for c, e := range sources {
		if early[c] {
			late.restore.Exprs = append(late.restore.Exprs, remap(planner.ColumnOf(schema, c), places))
		} else {
			late.restore.Exprs = append(late.restore.Exprs, late.overFetched(e, scan, width))
		}
	}
	b.ops, b.late = slices.Clone(b.ops), late
	source.Read, ops = ops[0].(*planner.TabletScan), ops[1:]
	if source.restore != nil {
		source.restore, ops = ops[0].(*planner.ProjectOp), nil
	}
	copy(b.ops[b.at+1:], append(ops, &narrowed))
}

// pathToTopK returns the projections after the current operator, and the top-k that follows them. That is nil unless
// it keeps few rows and knows their ids.
func (b *builder) pathToTopK() (projections []*planner.ProjectOp, _ *planner.TopK) {
	for {
		switch op := b.neighbour(1 + len(projections)).(type) {
		case *planner.ProjectOp:
			projections = append(projections, op)
			continue
		case *planner.TopK:
			if len(op.Ties) == 2 && op.K <= int64(threshold.FetchedRows.Int()) {
				return projections, op
			}
		}
		return nil, nil
	}
}

// isWellFormed checks the ordinals of some operators. Building them reports what is wrong.
func isWellFormed(scan *planner.TabletScan, projections []*planner.ProjectOp, keys []planner.SortKey) bool {
	width := len(scan.Projection)
	outside := func(e planner.Expr) bool { return !planner.ColumnsWithin(e, 0, width) }
	if outside(scan.Filter) || slices.ContainsFunc(scan.Projection, func(c int) bool { return !planner.ValidProjection(scan.Table, c) }) {
		return false
	}
	for _, p := range projections {
		if slices.ContainsFunc(p.Exprs, outside) || len(p.Exprs) != p.Schema.NumFields() {
			return false
		}
		width = len(p.Exprs)
	}
	return !slices.ContainsFunc(keys, func(k planner.SortKey) bool { return k.Column < 0 || k.Column >= width })
}

// sourcesOf returns the output of the last projection as expressions over the scan's columns, and its schema. An
// expression is nil if it must be computed in its place.
func sourcesOf(scan *planner.TabletScan, projections []*planner.ProjectOp) (sources []planner.Expr, schema *arrow.Schema) {
	var fields []arrow.Field
	for i, ordinal := range scan.Projection {
		c := planner.ProjectedColumn(scan.Table, ordinal)
		fields = append(fields, arrow.Field{Name: c.Name, Type: c.Type, Nullable: c.Nullable})
		sources = append(sources, &planner.Column{Index: i, Name: c.Name, DataType: c.Type, Null: c.Nullable})
	}
	if len(projections) == 0 {
		return sources, arrow.NewSchema(fields, nil)
	}
	for level, p := range projections {
		below := sources
		sources, schema = make([]planner.Expr, len(p.Exprs)), p.Schema
		for i, e := range p.Exprs {
			readsFixed := planner.ContainsExpr(e, func(x planner.Expr) bool { c, ok := x.(*planner.Column); return ok && below[c.Index] == nil })
			if readsFixed || planner.IsVolatile(e) {
				continue
			}
			if level > 0 {
				e = planner.MapColumns(e, func(c *planner.Column) planner.Expr { return below[c.Index] })
			}
			if planner.ExprSize(e) <= maxLateExprSize {
				sources[i] = e
			}
		}
	}
	return sources, schema
}

// earlyColumns marks the columns that pass through the top-k: its keys, those that cannot be computed later, and those
// that the scan reads anyway.
func earlyColumns(scan *planner.TabletScan, top *planner.TopK, sources []planner.Expr) []bool {
	early, read := make([]bool, len(sources)), make([]bool, len(scan.Projection))
	planner.MarkColumns(scan.Filter, read)
	for _, key := range top.Keys {
		early[key.Column] = true
		planner.MarkColumns(sources[key.Column], read)
	}
	isHidden := func(e planner.Expr) bool { c, ok := e.(*planner.Column); return ok && scan.Projection[c.Index] < 0 }
	for i, source := range sources {
		c, isColumn := source.(*planner.Column)
		isRead := isColumn && read[c.Index]
		early[i] = early[i] || source == nil || isRead || !planner.ContainsExpr(source, isColumnRef) || planner.ContainsExpr(source, isHidden)
	}
	return early
}

func isColumnRef(e planner.Expr) bool { _, ok := e.(*planner.Column); return ok }

// narrow returns a scan and projections that have only the wanted columns of the last of them, and the number of those.
func narrow(scan *planner.TabletScan, projections []*planner.ProjectOp, wanted []bool) (ops []planner.Operator, width int) {
	ops, width = make([]planner.Operator, 1+len(projections)), len(marked(wanted, wanted))
	for level, p := range slices.Backward(projections) {
		exprs, fields := marked(p.Exprs, wanted), marked(p.Schema.Fields(), wanted)
		if level > 0 {
			wanted = make([]bool, len(projections[level-1].Exprs))
		} else {
			wanted = make([]bool, len(scan.Projection))
			planner.MarkColumns(scan.Filter, wanted)
		}
		for _, e := range exprs {
			planner.MarkColumns(e, wanted)
		}
		places := placesOf(wanted)
		for i, e := range exprs {
			exprs[i] = remap(e, places)
		}
		ops[1+level] = &planner.ProjectOp{Exprs: exprs, Schema: arrow.NewSchema(fields, nil)}
	}
	narrowed := *scan
	narrowed.Projection, narrowed.Filter = marked(scan.Projection, wanted), remap(scan.Filter, placesOf(wanted))
	ops[0] = &narrowed
	return ops, width
}

// overFetched restates an expression over the scan's columns, which it adds to the fetch. They follow width others.
func (l *lateTopK) overFetched(e planner.Expr, scan *planner.TabletScan, width int) planner.Expr {
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		at := slices.Index(l.fetch.Columns, scan.Projection[c.Index])
		if at < 0 {
			at, l.fetch.Columns = len(l.fetch.Columns), append(l.fetch.Columns, scan.Projection[c.Index])
		}
		return &planner.Column{Index: width + at, Name: c.Name, DataType: c.DataType, Null: c.Null}
	})
}

// widenTopK gives a narrowed top-k its planned columns back.
func (b *builder) widenTopK() error {
	late := b.late
	b.late = nil
	if late == nil {
		return nil
	}
	err := b.each(func(in operator.Operator) (operator.Operator, error) {
		return operator.NewFetch(in, late.fetch, b.env.Tables.(operator.RowFetcher), b.env)
	})
	if err == nil {
		err = b.unary(&late.restore)
	}
	b.split()
	return err
}

func marked[T any](all []T, marks []bool) (some []T) {
	for i, x := range all {
		if marks[i] {
			some = append(some, x)
		}
	}
	return some
}

// placesOf returns the position of each marked column among the marked ones.
func placesOf(marks []bool) []int {
	places, next := make([]int, len(marks)), 0
	for i, mark := range marks {
		places[i] = next
		if mark {
			next++
		}
	}
	return places
}

func remap(e planner.Expr, places []int) planner.Expr {
	if e == nil {
		return nil
	}
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		return &planner.Column{Index: places[c.Index], Name: c.Name, DataType: c.DataType, Null: c.Null}
	})
}

func remapKeys(keys []planner.SortKey, places []int) []planner.SortKey {
	keys = slices.Clone(keys)
	for i := range keys {
		keys[i].Column = places[keys[i].Column]
	}
	return keys
}
