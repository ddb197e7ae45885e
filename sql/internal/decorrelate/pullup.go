package decorrelate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// pulled is a subquery whose outer references have been pulled up. It consists of an uncorrelated node, the conditions
// that were removed from the node, and the output columns as expressions. Conditions and outputs read node's columns
// and outerRefs.
type pulled struct {
	node    planner.Node
	conds   []planner.Expr
	outputs []planner.Expr
	unique  bool // at most one row of node satisfies conds
	// global says that node was an aggregate without GROUP BY, and is grouped by its correlation keys. counts then
	// marks its columns that are counts, and having is the condition above it, or nil.
	global bool
	counts map[int]bool
	having planner.Expr
	// running says that the global aggregates are running ones, with a row for each interval.
	running bool
}

// pull removes the outer references from a subquery's plan.
func (d *Decorrelator) pull(n planner.Node) (*pulled, error) {
	if err := d.ctx.Err(); err != nil {
		return nil, err
	}
	if !Correlated(n) {
		return plainPulled(n, d.build.AtMostOneRow(n)), nil
	}
	switch n := n.(type) {
	case *planner.Values:
		return pullValues(n)
	case *planner.Filter:
		return d.pullFilter(n)
	case *planner.Project:
		return d.pullProject(n)
	case *planner.Join:
		return d.pullJoin(n)
	case *planner.Aggregate:
		return d.pullAggregate(n)
	case *planner.Sort:
		// An operator that relies on this order has its own copy of the sort keys. See LostOrder.
		return d.pull(n.Input)
	case *planner.Limit:
		return d.pullLimit(n)
	case *planner.Window:
		return d.pullWindow(n)
	}
	return nil, tooCorrelated("")
}

func tooCorrelated(how string) error {
	err := sqlstate.New(sqlstate.FeatureNotSupported, "this form of a correlated subquery is not supported").
		WithHint("Refer to the outer query's columns by equalities in the subquery's WHERE, or rewrite it as a join.")
	if how != "" {
		err = sqlstate.New(sqlstate.FeatureNotSupported, "a correlated subquery that refers to the outer query %s is not supported", how).
			WithHint("Refer to the outer query's columns by equalities in the subquery's WHERE, or rewrite it as a join.")
	}
	return err
}

func plainPulled(n planner.Node, unique bool) *pulled {
	return &pulled{node: n, unique: unique, outputs: columnsOf(n)}
}

// Correlated reports whether a subtree contains an outer reference.
func Correlated(n planner.Node) bool {
	return slices.ContainsFunc(planner.NodeExprs(n), HasOuter) || slices.ContainsFunc(n.Inputs(), Correlated)
}

// over rewrites an expression over the subquery's outputs to read the columns of p.node.
func (p *pulled) over(e planner.Expr) planner.Expr {
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		if c, ok := x.(*planner.Column); ok {
			return p.outputs[c.Index]
		}
		return nil
	})
}

// maxInlinedTerms bounds how much an expression may grow when the outputs of a subquery are inlined into it.
const maxInlinedTerms = 512

// boundInlining turns p's outputs into columns if inlining them would make one of
// the expressions large. If it cannot, its error selects unnesting by domain.
func boundInlining(p *pulled, exprs ...planner.Expr) error {
	if !slices.ContainsFunc(exprs, func(e planner.Expr) bool {
		growth, ok := planner.Inlining(e, p.outputs)
		return !ok || growth > maxInlinedTerms
	}) {
		return nil
	}
	if p.global {
		return tooCorrelated("below large expressions over an aggregate")
	}
	node, conds, err := materialize(p)
	if err != nil {
		return err
	}
	p.node, p.conds, p.outputs = node, conds, plainPulled(node, false).outputs[:len(p.outputs)]
	return nil
}

func pullValues(n *planner.Values) (*pulled, error) {
	if len(n.Rows) != 1 {
		return nil, tooCorrelated("in VALUES of several rows")
	}
	return &pulled{node: ir.OneRow(), outputs: n.Rows[0], unique: true}, nil
}

func (d *Decorrelator) pullFilter(n *planner.Filter) (*pulled, error) {
	p, err := d.pull(n.Input)
	if err != nil {
		return nil, err
	}
	if err := boundInlining(p, n.Predicate); err != nil {
		return nil, err
	}
	cond := p.over(n.Predicate)
	if p.global {
		if p.having != nil {
			cond = d.build.Combine("and", []planner.Expr{p.having, cond}, d.report.LocationOf(n.Predicate))
		}
		p.having = cond
		return p, nil
	}
	var own []planner.Expr
	for _, c := range planner.Conjuncts(cond) {
		if HasOuter(c) {
			p.conds = append(p.conds, c)
		} else {
			own = append(own, c)
		}
	}
	if len(own) > 0 {
		p.node = &planner.Filter{Input: p.node, Predicate: d.build.Combine("and", own, d.report.LocationOf(n.Predicate))}
	}
	return p, nil
}

func (d *Decorrelator) pullProject(n *planner.Project) (*pulled, error) {
	p, err := d.pull(n.Input)
	if err != nil {
		return nil, err
	}
	if err := boundInlining(p, n.Exprs...); err != nil {
		return nil, err
	}
	outputs := make([]planner.Expr, len(n.Exprs))
	for i, e := range n.Exprs {
		outputs[i] = p.over(e)
	}
	p.outputs = outputs
	return p, nil
}

// pullJoin pulls conditions out of both sides of an inner join, and out of the preserved side of other joins.
func (d *Decorrelator) pullJoin(n *planner.Join) (*pulled, error) {
	inner := n.Kind == planner.InnerJoin || n.Kind == planner.CrossJoin
	if !inner && n.Kind != planner.LeftJoin && n.Kind != planner.SingleJoin && n.Kind != planner.SemiJoin &&
		n.Kind != planner.AntiJoin && n.Kind != planner.MarkJoin {
		return nil, tooCorrelated("inside an outer join")
	}
	if !inner && (Correlated(n.Right) || n.Residual != nil && HasOuter(n.Residual)) {
		return nil, tooCorrelated("over several levels or inside an outer join")
	}
	left, err := d.pull(n.Left)
	if err != nil {
		return nil, err
	}
	right, err := d.pull(n.Right)
	if err != nil {
		return nil, err
	}
	if left.global || right.global {
		return nil, tooCorrelated("below an aggregate that is joined")
	}
	leftWidth := len(left.outputs)
	l, lc, err := materialize(left)
	if err != nil {
		return nil, err
	}
	r, rc, err := materialize(right)
	if err != nil {
		return nil, err
	}
	// The columns of l come first: its outputs, and the columns that its conditions read.
	width := l.Schema().NumFields()
	p := &pulled{conds: lc, unique: left.unique && right.unique}
	join := &planner.Join{Kind: n.Kind, Left: l, Right: r, On: n.On}
	var own []planner.Expr
	if n.Residual != nil {
		for _, c := range planner.Conjuncts(n.Residual) {
			if c = ir.ShiftColumnsFrom(c, leftWidth, width-leftWidth); HasOuter(c) {
				p.conds = append(p.conds, c)
			} else {
				own = append(own, c)
			}
		}
	}
	for _, c := range rc {
		p.conds = append(p.conds, planner.ShiftColumns(c, width))
	}
	if len(own) > 0 {
		join.Residual = d.build.Combine("and", own, -1)
	}
	if join.Kind == planner.InnerJoin && len(join.On) == 0 && join.Residual == nil {
		join.Kind = planner.CrossJoin
	}
	p.node = join
	schema := join.Schema()
	for i := range n.Schema().NumFields() {
		at := i
		if i >= leftWidth {
			at += width - leftWidth
		}
		p.outputs = append(p.outputs, planner.ColumnOf(schema, at))
	}
	return p, nil
}

// materialize returns a node whose first columns are p's outputs, followed by the columns that p's conditions read. It
// also returns the conditions, rewritten to read that node.
func materialize(p *pulled) (planner.Node, []planner.Expr, error) {
	plain := true
	for i, e := range p.outputs {
		if HasOuter(e) {
			return nil, nil, tooCorrelated("in an expression below a join, an aggregate or a sort")
		}
		c, ok := e.(*planner.Column)
		plain = plain && ok && c.Index == i
	}
	if plain {
		return p.node, p.conds, nil
	}
	out := &planner.Project{Input: p.node}
	for _, e := range p.outputs {
		out.Exprs = append(out.Exprs, e)
		out.Names = append(out.Names, "value")
	}
	conds := make([]planner.Expr, len(p.conds))
	for i, c := range p.conds {
		conds[i] = planner.MapColumns(c, func(c *planner.Column) planner.Expr {
			for at, e := range out.Exprs {
				if x, ok := e.(*planner.Column); ok && x.Index == c.Index {
					return &planner.Column{Index: at, Name: c.Name, DataType: c.DataType, Null: c.Null}
				}
			}
			out.Exprs = append(out.Exprs, c)
			out.Names = append(out.Names, c.Name)
			return &planner.Column{Index: len(out.Exprs) - 1, Name: c.Name, DataType: c.DataType, Null: c.Null}
		})
	}
	return out, conds, nil
}

// correlation is an equality between an inner value and a value of the outer query.
type correlation struct {
	op    string       // = or IS NOT DISTINCT FROM
	inner planner.Expr // over the subquery's node
	outer planner.Expr // over outerRefs
}

// correlations converts conditions to correlations. It fails if one of them is not an equality.
func correlations(conds []planner.Expr, of string) ([]correlation, error) {
	var out []correlation
	for _, c := range conds {
		call, ok := c.(*planner.Call)
		if !ok || call.Func != "=" && call.Func != "is not distinct from" || len(call.Args) != 2 {
			return nil, tooCorrelated("other than by equalities below " + of)
		}
		x, y := call.Args[0], call.Args[1]
		if HasOuter(x) {
			x, y = y, x
		}
		if HasOuter(x) || ir.HasColumn(y) || !ir.HasColumn(x) {
			return nil, tooCorrelated("other than by equalities below " + of)
		}
		out = append(out, correlation{call.Func, x, y})
	}
	return out, nil
}

// keyed appends columns for the inner operands of correlations to a node, and returns their ordinals.
func keyed(n planner.Node, list []correlation) (planner.Node, []int) {
	at := make([]int, len(list))
	var project *planner.Project
	for i, c := range list {
		if column, ok := c.inner.(*planner.Column); ok {
			at[i] = column.Index
			continue
		}
		if project == nil {
			project = ir.Identity(n)
		}
		at[i] = len(project.Exprs)
		project.Exprs = append(project.Exprs, c.inner)
		project.Names = append(project.Names, "correlation")
	}
	if project == nil {
		return n, at
	}
	return project, at
}

// pullAggregate groups by the correlation too.
func (d *Decorrelator) pullAggregate(n *planner.Aggregate) (*pulled, error) {
	in, err := d.pull(n.Input)
	if err != nil {
		return nil, err
	}
	if in.global {
		return nil, tooCorrelated("below two aggregates")
	}
	if p := d.pullRunning(in, n); p != nil {
		return p, nil
	}
	node, conds, err := materialize(in)
	if err != nil {
		return nil, err
	}
	list, err := correlations(conds, "an aggregate")
	if err != nil {
		return nil, err
	}
	node, keys := keyed(node, list)
	out := &planner.Aggregate{Input: node, GroupBy: slices.Clone(n.GroupBy), Calls: n.Calls}
	at := make([]int, len(keys))
	for i, k := range keys {
		at[i] = slices.Index(out.GroupBy, k)
		if at[i] < 0 {
			at[i] = len(out.GroupBy)
			out.GroupBy = append(out.GroupBy, k)
		}
	}
	schema := out.Schema()
	p := &pulled{node: out, global: len(n.GroupBy) == 0, unique: len(n.GroupBy) == 0, counts: make(map[int]bool)}
	for i := range n.GroupBy {
		p.outputs = append(p.outputs, planner.ColumnOf(schema, i))
	}
	for i, c := range n.Calls {
		column := planner.ColumnOf(schema, len(out.GroupBy)+i)
		p.outputs = append(p.outputs, column)
		p.counts[column.Index] = aggregate.Get(c.Func).ZeroIfEmpty
	}
	p.conds = equalities(list, at, schema.Field)
	return p, nil
}

// pullWindow partitions by the correlation too.
func (d *Decorrelator) pullWindow(n *planner.Window) (*pulled, error) {
	in, err := d.pull(n.Input)
	if err != nil {
		return nil, err
	}
	if in.global {
		return nil, tooCorrelated("below a window over an aggregate")
	}
	width := len(in.outputs)
	node, conds, err := materialize(in)
	if err != nil {
		return nil, err
	}
	list, err := correlations(conds, "a window")
	if err != nil {
		return nil, err
	}
	node, at := keyed(node, list)
	out := &planner.Window{Input: node, PartitionBy: append(slices.Clone(n.PartitionBy), at...), OrderBy: n.OrderBy, Calls: n.Calls}
	schema := out.Schema()
	p := &pulled{node: out, conds: equalities(list, at, schema.Field)}
	for i := range width {
		p.outputs = append(p.outputs, planner.ColumnOf(schema, i))
	}
	for i := range n.Calls {
		p.outputs = append(p.outputs, planner.ColumnOf(schema, node.Schema().NumFields()+i))
	}
	return p, nil
}

// pullLimit numbers the rows for each value of the correlation keys, and keeps the first ones.
func (d *Decorrelator) pullLimit(n *planner.Limit) (*pulled, error) {
	if d.parameterized(n) {
		return nil, tooCorrelated("below a LIMIT that is a parameter")
	}
	input := n.Input
	var order []planner.SortKey
	if s, ok := input.(*planner.Sort); ok {
		input, order = s.Input, s.Keys
	}
	in, err := d.pull(input)
	if err != nil {
		return nil, err
	}
	if in.global {
		return nil, tooCorrelated("below a LIMIT over an aggregate")
	}
	if p := d.pullNearest(in, order, n); p != nil {
		return p, nil
	}
	width := len(in.outputs)
	node, conds, err := materialize(in)
	if err != nil {
		return nil, err
	}
	list, err := correlations(conds, "a LIMIT")
	if err != nil {
		return nil, err
	}
	node, at := keyed(node, list)
	number := node.Schema().NumFields()
	window := &planner.Window{Input: node, PartitionBy: at, OrderBy: order, Calls: []planner.WindowCall{ir.RowNumber()}}
	schema := window.Schema()
	position := planner.ColumnOf(schema, number)
	kept := d.build.WithinLimit(position, n.Limit, n.Offset)
	p := &pulled{
		node: &planner.Filter{Input: window, Predicate: kept}, unique: n.Limit == 0 || n.Limit == 1,
		conds: equalities(list, at, schema.Field),
	}
	for i := range width {
		p.outputs = append(p.outputs, planner.ColumnOf(schema, i))
	}
	return p, nil
}

// equalities rewrites correlations to read the columns that hold their inner operands.
func equalities(list []correlation, at []int, field func(int) arrow.Field) []planner.Expr {
	var out []planner.Expr
	for i, c := range list {
		key := ir.Column(at[i], field(at[i]))
		out = append(out, &planner.Call{
			Func: c.op, Args: []planner.Expr{key, c.outer}, DataType: catalog.Boolean,
			Null: c.op == "=" && (key.Null || c.outer.Nullable()),
		})
	}
	return out
}
