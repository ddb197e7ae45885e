package ownchanges

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// maxPatterns bounds the patterns of a join, which can multiply. Beyond it, they tell nothing about their columns.
const maxPatterns = 64

// unknown is the place of a column that a pattern lacks.
const unknown = -1

// pattern is a query for some columns of the rows that the changes may add to a node's result, or remove from it.
//
// Invariant: whichever subset of the changes the functions see, each row by which the result differs from that on the
// snapshot agrees with a row of one of the node's patterns. A pattern may have more rows, so dropping a condition is safe.
type pattern struct {
	rows    planner.Node
	columns []int // for each column of the node, its place in rows
	origin  []int // the places of the changed row's tablet and id, or nil
}

// Influence returns queries that are all empty if no part of the changes can alter the result of a plan.
//
// located says that each result row begins with the location of the stored row that it changes. A row is computed before
// it is changed, so its own change does not count. gone, which may be nil, is a table of the plan that cannot be read again.
func (r Reads) Influence(root planner.Node, located bool, gone *catalog.Table) (queries []planner.Node) {
	main, shared := unwrap(root)
	t := tracer{reads: r, shared: shared, gone: gone, ofCommon: map[*planner.Common][]pattern{}}
	for _, p := range t.trace(main) {
		if located {
			p = p.ofOtherRows()
		}
		p.origin = nil
		queries = append(queries, shared.wrap(&planner.Limit{Input: p.project(nil).rows, Limit: 1}))
	}
	return queries
}

// tracer follows the changed rows from the scans of a plan to its root.
type tracer struct {
	reads    Reads
	shared   commons
	gone     *catalog.Table
	ofCommon map[*planner.Common][]pattern
}

func (t *tracer) trace(n planner.Node) (list []pattern) {
	if scan, changes, ok := t.reads.of(n); ok {
		w := len(scan.Projection)
		both := &planner.Union{Branches: []planner.Node{changes.added(scan), changes.stored(scan, planner.SemiJoin)}}
		return []pattern{{both, ordinals(w), []int{w, w + 1}}}
	}
	if join, ok := n.(*planner.Join); ok {
		return t.traceJoin(join)
	}
	if common := t.shared.readBy(n); common != nil {
		if _, traced := t.ofCommon[common]; !traced {
			t.ofCommon[common] = t.trace(common.Input)
		}
		list = slices.Clone(t.ofCommon[common])
	}
	for _, input := range n.Inputs() {
		list = append(list, t.trace(input)...)
	}
	for i, p := range list {
		list[i] = p.through(n)
	}
	return list
}

// through turns a pattern of a node's input into one of the node.
func (p pattern) through(n planner.Node) pattern {
	columns := unknowns(width(n))
	switch n := n.(type) {
	case *planner.Barrier, *planner.Union:
		return p
	case *planner.Filter:
		return p.where(n.Predicate)
	case *planner.Project:
		return p.project(n.Exprs)
	case *planner.Sort:
		if n.Limit < 0 {
			return p
		}
	case *planner.CommonScan:
		for i, at := range n.Columns {
			columns[i] = p.columns[at]
		}
	case *planner.Aggregate:
		for i, at := range n.GroupBy {
			columns[i] = p.columns[at]
		}
	case *planner.Window:
		for _, at := range n.PartitionBy {
			columns[at] = p.columns[at]
		}
	}
	p.columns = columns
	return p
}

func (t *tracer) traceJoin(j *planner.Join) (list []pattern) {
	left, right := t.trace(j.Left), t.trace(j.Right)
	if len(left)+len(right) == 0 {
		return nil
	}
	l, r, out := width(j.Left), width(j.Right), width(j)
	// A side is preserved if its rows can appear without a match.
	keepsRight := j.Kind == planner.RightJoin || j.Kind == planner.FullJoin
	keepsLeft := !slices.Contains([]planner.JoinKind{planner.InnerJoin, planner.CrossJoin, planner.SemiJoin, planner.RightJoin}, j.Kind)
	add := func(p pattern, left, right []int) {
		if j.Kind == planner.MarkJoin {
			right = unknowns(1)
		}
		p.columns = slices.Concat(left, right)[:out]
		list = append(list, p)
	}
	if len(left)*len(right)+len(left)+len(right) > maxPatterns {
		return []pattern{anyOf(slices.Concat(left, right), out)}
	}
	for _, p := range left {
		if keepsLeft {
			add(p, p.columns, unknowns(r))
		}
		if m := matches(j, p, t.snapshot(j.Right)); keepsRight {
			add(m, unknowns(l), m.columns[l:])
		} else if !keepsLeft {
			add(m, m.columns[:l], m.columns[l:])
			for _, q := range right {
				m = matches(j, p, q)
				add(m, m.columns[:l], m.columns[l:])
			}
		}
	}
	for _, q := range right {
		if keepsRight {
			add(q, unknowns(l), q.columns)
		}
		if m := matches(j, t.snapshot(j.Left), q); keepsLeft {
			add(m, m.columns[:l], unknowns(r))
		} else if !keepsRight {
			add(m, m.columns[:l], m.columns[l:])
		}
	}
	return list
}

// anyOf returns a pattern without known columns, which has rows if one of a list has.
func anyOf(list []pattern, columns int) pattern {
	union := &planner.Union{}
	for _, p := range list {
		union.Branches = append(union.Branches, pattern{rows: p.rows}.project(nil).rows)
	}
	return pattern{rows: union, columns: unknowns(columns)}
}

// snapshot returns a pattern that covers the rows of a node on the statement's snapshot.
func (t *tracer) snapshot(n planner.Node) pattern {
	if !t.shared.contains(n, t.unrepeatable) {
		return pattern{rows: n, columns: ordinals(width(n))}
	}
	switch n.(type) {
	case *planner.Project, *planner.Filter, *planner.Barrier:
		return t.snapshot(n.Inputs()[0]).through(n)
	case *planner.Limit, *planner.Sort:
		return t.snapshot(n.Inputs()[0])
	}
	one := &planner.Values{Fields: arrow.NewSchema(nil, nil), Rows: [][]planner.Expr{{}}}
	return pattern{rows: one, columns: unknowns(width(n))}
}

// unrepeatable reports whether a node cannot run again outside its plan, or might yield other rows.
func (t *tracer) unrepeatable(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.WorkingScan:
		return true
	case *planner.CommonScan:
		return t.shared.readBy(n) == nil
	case *planner.Scan:
		return n.Table == t.gone
	}
	return isVolatile(n)
}

// matches joins two patterns on the conditions whose columns they have.
func matches(j *planner.Join, left, right pattern) pattern {
	join, offset := &planner.Join{Kind: planner.CrossJoin, Left: left.rows, Right: right.rows}, width(left.rows)
	for _, key := range j.On {
		compares := j.Kind == planner.MarkJoin && !key.NullSafe // A NULL changes the result of IN without a match.
		key.Left, key.Right = left.columns[key.Left], right.columns[key.Right]
		if key.Left != unknown && key.Right != unknown && !compares {
			join.Kind, join.On = planner.InnerJoin, append(join.On, key)
		}
	}
	both := pattern{join, slices.Concat(left.columns, shifted(right.columns, offset)), left.origin}
	if both.origin == nil {
		both.origin = shifted(right.origin, offset)
	}
	return both.where(j.Residual)
}

// compute returns an expression of the node over the pattern's rows, or nil if its value is unknown.
func (p pattern) compute(e planner.Expr) planner.Expr {
	lacks := func(at int) bool { return p.columns[at] == unknown }
	if planner.IsVolatile(e) || slices.ContainsFunc(planner.ColumnsOf(e, len(p.columns)), lacks) {
		return nil
	}
	schema := p.rows.Schema()
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr { return planner.ColumnOf(schema, p.columns[c.Index]) })
}

func (p pattern) where(condition planner.Expr) pattern {
	for _, conjunct := range planner.Conjuncts(condition) {
		p.rows = filtered(p.rows, p.compute(conjunct))
	}
	return p
}

func (p pattern) project(exprs []planner.Expr) pattern {
	rows := &planner.Project{Input: p.rows}
	add := func(e planner.Expr) int {
		if e == nil {
			return unknown
		}
		rows.Exprs, rows.Names = append(rows.Exprs, e), append(rows.Names, "value")
		return len(rows.Exprs) - 1
	}
	add(planner.BoolLiteral(true)) // No other column may be known.
	out := pattern{rows: rows}
	for _, e := range exprs {
		out.columns = append(out.columns, add(p.compute(e)))
	}
	for _, at := range p.origin {
		out.origin = append(out.origin, add(planner.ColumnOf(p.rows.Schema(), at)))
	}
	return out
}

// ofOtherRows drops the rows whose first two columns are the location of their origin.
func (p pattern) ofOtherRows() pattern {
	if p.origin == nil || slices.Contains(p.columns[:2], unknown) {
		return p
	}
	schema := p.rows.Schema()
	same := func(i int) planner.Expr {
		return planner.Equal(planner.ColumnOf(schema, p.columns[i]), planner.ColumnOf(schema, p.origin[i]))
	}
	own := planner.When{Cond: planner.And(same(0), same(1)), Then: planner.BoolLiteral(false)}
	p.rows = filtered(p.rows, &planner.Case{Whens: []planner.When{own}, Else: planner.BoolLiteral(true), DataType: catalog.Boolean})
	return p
}

func unknowns(n int) []int { return slices.Repeat([]int{unknown}, n) }

func shifted(places []int, offset int) (out []int) {
	for _, at := range places {
		if at != unknown {
			at += offset
		}
		out = append(out, at)
	}
	return out
}
