package decorrelate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sql/internal/ir"
)

// If pull cannot remove the correlation from a subquery, the subquery is computed for all outer rows at once, following
// "Unnesting Arbitrary Queries" by Neumann and Kemper (BTW 2015). The distinct values of the outer references are the
// subquery's domain. The domain is joined to the subquery's tables where the references are read, and is carried
// upwards as extra columns. Every operator above then works separately for each row of the domain: groups and
// partitions get the domain's columns as extra keys, and joins compare them. Finally, those columns are joined with the
// outer rows.

// byDomain decorrelates a subquery with the domain of its outer references, taken from the rows of node that pass g.
// The returned node has the same columns as node, and replaces it.
func (d *Decorrelator) byDomain(node planner.Node, s *subqueryRef, g guard) (planner.Node, *pulled, error) {
	if err := d.checkVolatileReuse(s.plan); err != nil {
		return nil, nil, err
	}
	dom := &domain{Decorrelator: d, working: make(map[planner.CommonID]bool)}
	dom.collect(s.plan)
	if s.number != nil {
		dom.refs = append(dom.refs, s.number)
	}
	dom.addIdentities(s.plan)
	// The outer rows are read twice: as the input of the join, and to compute the domain. A shared subplan cannot read
	// the working table of a recursion, so rows that come from one are computed twice.
	shared := func(n planner.Node) bool { return !Correlated(n) && !readsWorkingTable(n) }
	if !Correlated(node) && !shared(node) && planner.IsVolatileNode(node) {
		return nil, nil, tooCorrelated("in a recursive term with random values")
	}
	if shared(node) {
		node = d.build.NewCTE("", node).Scan()
	}
	values := &planner.Project{Input: node}
	for _, cond := range g.conditions() {
		values.Input = &planner.Filter{Input: node, Predicate: cond}
	}
	for i, r := range dom.refs {
		values.Exprs = append(values.Exprs, dom.key(i, s.argument(r)))
		values.Names = append(values.Names, r.name)
	}
	dom.digestSets(s.plan, values)
	dom.node = ir.Distinct(domainSource(values), len(values.Exprs))
	if VolatilePerRow(dom.node) {
		return nil, nil, RereadError(d.report, -1)
	}
	if shared(dom.node) {
		dom.node = d.build.NewCTE("", dom.node).Scan()
	}
	dom.withValues, dom.node = dom.node, ir.FirstColumns(dom.node, len(dom.refs))
	carried, err := dom.carry(s.plan)
	if err != nil {
		return nil, nil, err
	}
	if err := d.CheckSize(carried); err != nil {
		return nil, nil, err
	}
	width := s.plan.Schema().NumFields()
	schema := carried.Schema()
	p := &pulled{node: carried, unique: d.build.AtMostOneRow(s.plan)}
	for i := range width {
		p.outputs = append(p.outputs, planner.ColumnOf(schema, i))
	}
	for i, r := range dom.refs {
		p.conds = append(p.conds, sameValue(planner.ColumnOf(schema, width+i), dom.key(i, r)))
	}
	return node, p, nil
}

// domainSource moves the projection of a domain below the operators that earlier subqueries added to a correlated
// input. Such an input cannot be shared, so every subquery would otherwise copy all the subqueries before it. Operators
// that drop rows are skipped only in a large input, because the domain then has values that no outer row needs.
func domainSource(values *planner.Project) *planner.Project {
	for {
		var below planner.Node
		exprs, drops := values.Exprs, false
		switch n := values.Input.(type) {
		case *planner.Project:
			exprs, below = throughProjection(exprs, n), n.Input
		case *planner.Filter:
			below, drops = n.Input, true
		case *planner.Join:
			if n.Kind == planner.RightJoin || n.Kind == planner.FullJoin {
				return values
			}
			below, drops = n.Left, n.Kind != planner.LeftJoin && n.Kind != planner.SingleJoin && n.Kind != planner.MarkJoin
		}
		if below == nil || exprs == nil || !Correlated(below) || drops && countNodes(values.Input, maxDomainNodes) <= maxDomainNodes {
			return values
		}
		columns := ir.Width(below)
		if slices.ContainsFunc(exprs, func(e planner.Expr) bool { return !planner.ColumnsWithin(e, 0, columns) }) {
			return values
		}
		values = &planner.Project{Input: below, Exprs: exprs, Names: values.Names}
	}
}

// maxDomainNodes is the largest correlated input that is copied for an exact domain.
const maxDomainNodes = 64

// throughProjection rewrites expressions to read the input of a projection. It returns nil if one of them reads a
// computed column.
func throughProjection(exprs []planner.Expr, p *planner.Project) []planner.Expr {
	out := make([]planner.Expr, len(exprs))
	computed := false
	for i, e := range exprs {
		out[i] = planner.MapColumns(e, func(c *planner.Column) planner.Expr {
			source, ok := p.Exprs[c.Index].(*planner.Column)
			if !ok {
				computed = true
				return c
			}
			return &planner.Column{Index: source.Index, Name: source.Name, DataType: c.DataType, Null: c.Null}
		})
	}
	if computed {
		return nil
	}
	return out
}

// sameValue returns a predicate that compares two values and treats NULLs as equal.
func sameValue(x, y planner.Expr) planner.Expr {
	op := "is not distinct from"
	if !x.Nullable() && !y.Nullable() {
		op = "="
	}
	return &planner.Call{Func: op, Args: []planner.Expr{x, y}, DataType: catalog.Boolean}
}

// domain holds the distinct values of a subquery's outer references, as the columns of node.
type domain struct {
	*Decorrelator
	refs    []*outerRef
	node    planner.Node
	working map[planner.CommonID]bool // recursions that carry the domain
	// withValues has the columns of node, followed by the original values for which node holds digests. digested maps
	// the ordinal of each digest to the ordinal of its value.
	withValues planner.Node
	digested   map[int]int
	// identities is the number of trailing refs that repeat an earlier ref, in order to hold its digest. See
	// addIdentities.
	identities int
}

// addIdentities keeps values that compare equal, such as 0 and -0, in separate rows of the domain, if plan can
// distinguish them.
func (d *domain) addIdentities(plan planner.Node) {
	var differs func(n planner.Node, r *outerRef) bool
	differs = func(n planner.Node, r *outerRef) bool {
		return slices.ContainsFunc(planner.NodeExprs(n), func(e planner.Expr) bool { return planner.TellsEqualsApart(e, r.Equal) }) ||
			slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return differs(in, r) })
	}
	for _, r := range d.refs {
		if !onlyInSets(plan, r) && differs(plan, r) {
			d.refs, d.identities = append(d.refs, r), d.identities+1
		}
	}
}

// collect finds the references in a subtree.
func (d *domain) collect(n planner.Node) {
	for _, e := range planner.NodeExprs(n) {
		planner.ContainsExpr(e, func(x planner.Expr) bool {
			if o, ok := x.(*outerRef); ok && d.slot(o) < 0 {
				d.refs = append(d.refs, o)
			}
			return false
		})
	}
	for _, in := range n.Inputs() {
		d.collect(in)
	}
}

func (d *domain) slot(o *outerRef) int {
	return slices.IndexFunc(d.refs, func(r *outerRef) bool { return planner.EqualExpr(r, o) })
}

// over replaces references by the domain's columns, which begin at an ordinal.
func (d *domain) over(e planner.Expr, at int) planner.Expr {
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		o, ok := x.(*outerRef)
		if !ok {
			return nil
		}
		i := d.slot(o)
		if value, ok := d.digested[i]; ok {
			i = value
		}
		return ir.Column(at+i, d.node.Schema().Field(i))
	})
}

// needs reports whether the rows of a subtree depend on the domain.
func (d *domain) needs(n planner.Node) bool {
	if w, ok := n.(*planner.WorkingScan); ok {
		return d.working[w.ID]
	}
	if d.evaluatedOnce[n] {
		return false
	}
	if slices.ContainsFunc(planner.NodeExprs(n), func(e planner.Expr) bool { return HasOuter(e) || planner.IsVolatile(e) }) {
		return true
	}
	return slices.ContainsFunc(n.Inputs(), d.needs)
}

// carry returns the rows of n for each row of the domain. The result has the columns of n, followed by those of the
// domain.
func (d *domain) carry(n planner.Node) (planner.Node, error) {
	if err := d.ctx.Err(); err != nil {
		return nil, err
	}
	if !d.needs(n) {
		return &planner.Join{Kind: planner.CrossJoin, Left: n, Right: d.node}, nil
	}
	switch n := n.(type) {
	case *planner.Filter:
		in, err := d.carry(n.Input)
		if err != nil {
			return nil, err
		}
		return &planner.Filter{Input: in, Predicate: d.over(n.Predicate, ir.Width(n.Input))}, nil
	case *planner.Project:
		in, err := d.carry(n.Input)
		if err != nil {
			return nil, err
		}
		exprs := make([]planner.Expr, len(n.Exprs))
		for i, e := range n.Exprs {
			exprs[i] = d.over(e, ir.Width(n.Input))
		}
		return d.withDomain(in, exprs, n.Names, ir.Width(n.Input)), nil
	case *planner.Barrier:
		in, err := d.carry(n.Input)
		return &planner.Barrier{Input: in}, err
	case *planner.Values:
		return d.values(n), nil
	case *planner.Join:
		return d.join(n)
	case *planner.Aggregate:
		return d.aggregate(n)
	case *planner.Unnest:
		return d.expand(n)
	case *planner.Window:
		return d.window(n)
	case *planner.Sort:
		// An operator that relies on this order has its own copy of the sort keys. See LostOrder.
		return d.carry(n.Input)
	case *planner.Limit:
		return d.limit(n)
	case *planner.Union:
		out := &planner.Union{}
		for _, branch := range n.Branches {
			in, err := d.carry(branch)
			if err != nil {
				return nil, err
			}
			out.Branches = append(out.Branches, in)
		}
		return out, nil
	case *planner.Recursive:
		return d.recursive(n)
	case *planner.WorkingScan:
		return &planner.WorkingScan{ID: n.ID, Name: n.Name, Fields: d.extended(n.Fields)}, nil
	}
	return nil, tooCorrelated("")
}

// withDomain projects a node to some expressions and the domain's columns,
// which begin at an ordinal of the node.
func (d *domain) withDomain(n planner.Node, exprs []planner.Expr, names []string, at int) planner.Node {
	schema := n.Schema()
	p := &planner.Project{Input: n, Exprs: slices.Clone(exprs), Names: slices.Clone(names)}
	for i, r := range d.refs {
		p.Exprs = append(p.Exprs, planner.ColumnOf(schema, at+i))
		p.Names = append(p.Names, r.name)
	}
	// Each level of nested subqueries would add one projection per operator.
	if below, ok := n.(*planner.Project); ok {
		if merged := throughProjection(p.Exprs, below); merged != nil {
			p.Input, p.Exprs = below.Input, merged
		}
	}
	return p
}

// pick projects a node to some columns and the domain's.
func (d *domain) pick(n planner.Node, columns []int, at int) planner.Node {
	schema := n.Schema()
	exprs, names := make([]planner.Expr, len(columns)), make([]string, len(columns))
	for i, c := range columns {
		exprs[i], names[i] = planner.ColumnOf(schema, c), schema.Field(c).Name
	}
	return d.withDomain(n, exprs, names, at)
}

// interval lists the ordinals from low up to, but not including, high.
func interval(low, high int) []int {
	out := make([]int, 0, high-low)
	for i := low; i < high; i++ {
		out = append(out, i)
	}
	return out
}

// values computes each row of VALUES once for each row of the domain.
func (d *domain) values(n *planner.Values) planner.Node {
	names := make([]string, n.Fields.NumFields())
	for i, f := range n.Fields.Fields() {
		names[i] = f.Name
	}
	var branches []planner.Node
	for _, row := range n.Rows {
		exprs := make([]planner.Expr, len(row))
		for i, e := range row {
			exprs[i] = d.over(e, 0)
		}
		branches = append(branches, d.withDomain(d.node, exprs, names, 0))
	}
	if len(branches) == 1 {
		return branches[0]
	}
	return &planner.Union{Branches: branches}
}

// join carries the domain on the side whose rows the join preserves, and also on the other side if that side depends on
// the domain.
func (d *domain) join(n *planner.Join) (planner.Node, error) {
	lw, rw, k := ir.Width(n.Left), ir.Width(n.Right), len(d.refs)
	onLeft, onRight := d.needs(n.Left), d.needs(n.Right)
	switch n.Kind {
	case planner.InnerJoin, planner.CrossJoin:
		onLeft = onLeft || !onRight
	case planner.RightJoin:
		onRight = true
	case planner.FullJoin:
		onLeft, onRight = true, true
	default:
		onLeft = true
	}
	out := &planner.Join{Kind: n.Kind, Left: n.Left, Right: n.Right, On: slices.Clone(n.On)}
	var err error
	extra := 0 // the domain's columns between the columns of the two inputs
	if onLeft {
		extra = k
		out.Left, err = d.carry(n.Left)
		if err != nil {
			return nil, err
		}
	}
	if onRight {
		out.Right, err = d.carry(n.Right)
		if err != nil {
			return nil, err
		}
	}
	if onLeft && onRight {
		for i, f := range d.node.Schema().Fields() {
			out.On = append(out.On, planner.JoinKey{Left: lw + i, Right: rw + i, NullSafe: f.Nullable})
		}
	}
	at := lw
	if !onLeft {
		at = lw + rw
	}
	if n.Residual != nil {
		moved := ir.ShiftColumnsFrom(n.Residual, lw, extra)
		out.Residual = d.over(moved, at)
	}
	if out.Kind == planner.CrossJoin && (len(out.On) > 0 || out.Residual != nil) {
		out.Kind = planner.InnerJoin
	}
	switch n.Kind {
	case planner.SemiJoin, planner.AntiJoin:
		return out, nil
	case planner.MarkJoin:
		return d.pick(out, append(interval(0, lw), lw+k), lw), nil
	case planner.RightJoin:
		at = lw + extra + rw
	case planner.FullJoin:
		return d.fullJoin(out, lw, rw), nil
	}
	return d.pick(out, append(interval(0, lw), interval(lw+extra, lw+extra+rw)...), at), nil
}

// fullJoin takes the domain's columns from whichever side of the join has a row.
func (d *domain) fullJoin(join *planner.Join, lw, rw int) planner.Node {
	schema := join.Schema()
	k := len(d.refs)
	p := &planner.Project{Input: join}
	for _, c := range append(interval(0, lw), interval(lw+k, lw+k+rw)...) {
		p.Exprs, p.Names = append(p.Exprs, planner.ColumnOf(schema, c)), append(p.Names, schema.Field(c).Name)
	}
	for i, r := range d.refs {
		left, right := planner.ColumnOf(schema, lw+i), planner.ColumnOf(schema, lw+k+rw+i)
		p.Exprs = append(p.Exprs, &planner.Call{
			Func: "coalesce", Args: []planner.Expr{left, right}, DataType: left.Type(), Null: r.Nullable(),
		})
		p.Names = append(p.Names, r.name)
	}
	return p
}

// aggregate adds the domain to the grouping keys. Without GROUP BY, every row of the domain has a group. For an empty
// group, counts are 0 and other results are NULL.
func (d *domain) aggregate(n *planner.Aggregate) (planner.Node, error) {
	if join, results := d.running(n); join != nil {
		return d.totals(n, join, results), nil
	}
	in, err := d.carry(n.Input)
	if err != nil {
		return nil, err
	}
	groups, k := len(n.GroupBy), len(d.refs)
	at := ir.Width(n.Input)
	out := &planner.Aggregate{Input: in, GroupBy: append(slices.Clone(n.GroupBy), interval(at, at+k)...), Calls: n.Calls}
	if groups > 0 {
		return d.pick(out, append(interval(0, groups), interval(groups+k, groups+k+len(n.Calls))...), groups), nil
	}
	join := &planner.Join{Kind: planner.LeftJoin, Left: d.node, Right: out}
	for i, f := range d.node.Schema().Fields() {
		join.On = append(join.On, planner.JoinKey{Left: i, Right: i, NullSafe: f.Nullable})
	}
	return d.totals(n, join, k+k), nil
}

// totals projects a left join of the domain to the results of n, which begin at an ordinal.
func (d *domain) totals(n *planner.Aggregate, join planner.Node, at int) planner.Node {
	schema := join.Schema()
	exprs, names := make([]planner.Expr, len(n.Calls)), make([]string, len(n.Calls))
	for i, c := range n.Calls {
		names[i], exprs[i] = c.Name, planner.ColumnOf(schema, at+i)
		if aggregate.Get(c.Func).ZeroIfEmpty {
			exprs[i] = countOrZero(exprs[i])
		}
	}
	return d.withDomain(join, exprs, names, 0)
}

// countOrZero replaces the NULL that a left join yields for an empty group by 0.
func countOrZero(count planner.Expr) planner.Expr {
	return &planner.Call{
		Func: "coalesce", DataType: catalog.BigInt,
		Args: []planner.Expr{count, &planner.Literal{Value: int64(0), DataType: catalog.BigInt}},
	}
}

// window partitions by the domain too.
func (d *domain) window(n *planner.Window) (planner.Node, error) {
	in, err := d.carry(n.Input)
	if err != nil {
		return nil, err
	}
	at, k := ir.Width(n.Input), len(d.refs)
	out := &planner.Window{Input: in, PartitionBy: append(slices.Clone(n.PartitionBy), interval(at, at+k)...), OrderBy: n.OrderBy, Calls: n.Calls}
	return d.pick(out, append(interval(0, at), interval(at+k, at+k+len(n.Calls))...), at), nil
}

// limit numbers the rows separately for each row of the domain, and keeps the first ones.
func (d *domain) limit(n *planner.Limit) (planner.Node, error) {
	if d.parameterized(n) {
		return nil, tooCorrelated("below a LIMIT that is a parameter")
	}
	input := n.Input
	var order []planner.SortKey
	if s, ok := input.(*planner.Sort); ok {
		input, order = s.Input, s.Keys
	}
	in, err := d.carry(input)
	if err != nil {
		return nil, err
	}
	at, k := ir.Width(input), len(d.refs)
	w := &planner.Window{Input: in, PartitionBy: interval(at, at+k), OrderBy: order, Calls: []planner.WindowCall{ir.RowNumber()}}
	kept := &planner.Filter{Input: w, Predicate: d.build.WithinLimit(planner.ColumnOf(w.Schema(), at+k), n.Limit, n.Offset)}
	return ir.FirstColumns(kept, at+k), nil
}

// recursive carries the domain through every iteration of a recursion.
func (d *domain) recursive(n *planner.Recursive) (planner.Node, error) {
	d.working[n.ID] = true
	defer delete(d.working, n.ID)
	seed, err := d.carry(n.Seed)
	if err != nil {
		return nil, err
	}
	step, err := d.carry(n.Step)
	if err != nil {
		return nil, err
	}
	return &planner.Recursive{ID: n.ID, Name: n.Name, Seed: seed, Step: step, Distinct: n.Distinct, Fields: d.extended(n.Fields)}, nil
}

// extended adds the domain's columns to a recursion's.
func (d *domain) extended(schema *arrow.Schema) *arrow.Schema {
	fields := slices.Clone(schema.Fields())
	for _, f := range d.node.Schema().Fields() {
		f.Nullable = true
		fields = append(fields, f)
	}
	return arrow.NewSchema(fields, nil)
}
