package rewrite

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// Subqueries computes parts of a tree before the rest is distributed.
type Subqueries struct {
	// Run returns the rows of a tree. It reports false if they are not available.
	Run func(logical.Node) ([][]logical.Expr, bool)
	// Fold replaces the constant parts of an expression by their values.
	Fold func(logical.Expr) (logical.Expr, error)
	// Rows estimates the rows of a stored table. If it is nil, only files are pruned.
	Rows func(*catalog.Table) uint64
}

// PruneBySubqueries runs the uncorrelated scalar subqueries with which a tree compares the columns of
// files or large tables. It returns a tree whose scans skip what the values rule out. The rows of the
// subqueries take their places, so each runs once. The tree is optimized and has no parameters.
func PruneBySubqueries(root logical.Node, by Subqueries) logical.Node {
	if !hasNode(root, isFileScan) && !(hasNode(root, isJoin) && hasNode(root, by.isLargeScan)) {
		return root
	}
	p := &scanPruner{Subqueries: by, scalars: map[logical.Node]*scalarQuery{}, known: map[logical.Node][]logical.Expr{}}
	main := root
	if with, ok := root.(*logical.With); ok {
		p.commons, main = with.Commons, with.Main
	}
	main = p.prune(main)
	commons := slices.Clone(p.commons)
	for i, c := range slices.Backward(commons) { // A later one may run an earlier one.
		own := *c
		own.Input = p.scalars[c.Input].result()
		if own.Input == nil {
			own.Input = p.prune(c.Input)
		}
		commons[i] = &own
	}
	if !slices.ContainsFunc(p.params, func(c scalarColumn) bool { return c.query.available }) {
		return root
	}
	return withCommons(main, commons)
}

func isFileScan(n logical.Node) bool {
	scan, ok := n.(*logical.Scan)
	return ok && scan.Files != nil
}

// withCommons wraps main in a With that has the common tables which it reads.
func withCommons(main logical.Node, commons []*logical.Common) logical.Node {
	if commons = commonsOf(main, commons); len(commons) == 0 {
		return main
	}
	return &logical.With{Commons: commons, Main: main}
}

// commonsOf returns the common tables that a tree reads, directly or not, and those with side effects.
func commonsOf(n logical.Node, all []*logical.Common) (read []*logical.Common) {
	counts := map[logical.CommonID]int{}
	logical.CountCTERefs(n, counts)
	for _, c := range slices.Backward(all) {
		if counts[c.ID] > 0 || logical.HasEffectNode(c.Input) {
			logical.CountCTERefs(c.Input, counts)
			read = append(read, c)
		}
	}
	slices.Reverse(read)
	return read
}

// scanPruner carries conditions down a tree. In them, a parameter with a negative ordinal stands for a column of a
// subquery. So a subquery runs only if such a condition reaches a scan.
type scanPruner struct {
	Subqueries
	commons []*logical.Common
	scalars map[logical.Node]*scalarQuery
	params  []scalarColumn                  // see columnOf
	known   map[logical.Node][]logical.Expr // the results of constants
}

// scalarQuery is a subtree that must have at most one row.
type scalarQuery struct {
	node           logical.Node
	params         []logical.Expr
	ran, available bool
	rows           [][]logical.Expr
}

type scalarColumn struct {
	query  *scalarQuery
	column int
}

// result returns the node that replaces a subquery, which may be nil. It returns nil if the subquery stays.
func (q *scalarQuery) result() logical.Node {
	if q == nil || !q.available {
		return nil
	}
	return &logical.Values{Fields: q.node.Schema(), Rows: q.rows}
}

// prune rewrites the scans of a tree, and then replaces the subqueries that this has run.
func (p *scanPruner) prune(n logical.Node) logical.Node {
	var settle func(logical.Node) logical.Node
	settle = func(n logical.Node) logical.Node {
		q := p.scalars[n]
		if q == nil {
			return logical.MapInputs(n, settle)
		}
		if result := q.result(); result != nil {
			return result
		}
		return p.prune(n)
	}
	return logical.MapInputs(p.push(n, nil), settle)
}

// scalar returns the parameters for the columns of a subquery, or nil if it cannot run alone.
func (p *scanPruner) scalar(n logical.Node) []logical.Expr {
	if q := p.scalars[n]; q != nil {
		return q.params
	}
	// The rest of the tree may compute a common table again, and must get the same rows.
	unrepeatable := func(c *logical.Common) bool {
		budget := maxCopiedNodes
		return !copyable(c.Input, &budget) || hasNode(c.Input, isBound)
	}
	if hasNode(n, isBound) || slices.ContainsFunc(commonsOf(n, p.commons), unrepeatable) {
		return nil
	}
	q := &scalarQuery{node: n}
	for i, f := range logical.OutputFields(n) {
		q.params = append(q.params, &logical.Param{Ordinal: -1 - len(p.params), DataType: f.Type})
		p.params = append(p.params, scalarColumn{q, i})
	}
	p.scalars[n] = q
	return q.params
}

// isBound reports whether a node cannot run apart from the rest of the tree.
func isBound(n logical.Node) bool {
	_, recursive := n.(*logical.WorkingScan)
	return recursive || slices.ContainsFunc(logical.NodeExprs(n), dependsOnPlace)
}

func dependsOnPlace(e logical.Expr) bool {
	return logical.Contains(e, func(e logical.Expr) bool {
		c, ok := e.(*logical.Call)
		return ok && (logical.Volatile(c.Func) || logical.UsesSession(c.Func))
	})
}

func (p *scanPruner) common(n *logical.CommonScan) logical.Node {
	return p.commons[slices.IndexFunc(p.commons, func(c *logical.Common) bool { return c.ID == n.ID })].Input
}

func (p *scanPruner) atMostOneRow(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Aggregate:
		return len(n.GroupBy) == 0
	case *logical.Values:
		return len(n.Rows) <= 1
	case *logical.Limit:
		return n.Limit == 1 || p.atMostOneRow(n.Input)
	case *logical.Sort:
		return n.Limit == 1 || p.atMostOneRow(n.Input)
	case *logical.CommonScan:
		return p.atMostOneRow(p.common(n))
	case *logical.Join:
		return p.atMostOneRow(n.Left) && (n.Kind == logical.SingleJoin || n.Kind != logical.FullJoin && p.atMostOneRow(n.Right))
	case *logical.Filter, *logical.Project, *logical.Barrier:
		return p.atMostOneRow(n.Inputs()[0])
	}
	return false
}

// constants returns for each column of a node the expression of parameters that it equals in all rows, or nil.
func (p *scanPruner) constants(n logical.Node) []logical.Expr {
	out, ok := p.known[n]
	if ok {
		return out
	}
	out = make([]logical.Expr, logical.OutputWidth(n))
	switch n := n.(type) {
	case *logical.Filter:
		copy(out, p.constants(n.Input))
	case *logical.Project:
		for i, e := range n.Exprs {
			if e = withConstants(e, p.constants(n.Input)); hasParams(e) && !logical.HasColumns(e) && !dependsOnPlace(e) {
				out[i] = e
			}
		}
	case *logical.Join:
		copy(out[:logical.OutputWidth(n.Left)], p.operands(n))
		if isInner(n) || n.Kind == logical.SingleJoin || n.Kind == logical.LeftJoin {
			copy(out, p.operands(n))
		}
	case *logical.CommonScan:
		if input := p.common(n); p.atMostOneRow(input) {
			if all := p.scalar(input); all != nil {
				for i, c := range n.Columns {
					out[i] = all[c]
				}
			}
		}
	}
	p.known[n] = out
	return out
}

func isInner(n *logical.Join) bool { return n.Kind == logical.InnerJoin || n.Kind == logical.CrossJoin }

// operands is constants for the columns of both inputs of a join.
func (p *scanPruner) operands(n *logical.Join) []logical.Expr {
	side := func(in logical.Node, single bool) []logical.Expr {
		if single || p.atMostOneRow(in) {
			if params := p.scalar(in); params != nil {
				return params
			}
		}
		return nil
	}
	either := func(in logical.Node) []logical.Expr {
		if params := side(in, false); params != nil {
			return params
		}
		return p.constants(in)
	}
	out := make([]logical.Expr, max(sidesOf(n)[2], logical.OutputWidth(n))) // A mark join adds a column.
	right := out[logical.OutputWidth(n.Left):]
	switch n.Kind {
	case logical.InnerJoin, logical.CrossJoin, logical.SemiJoin:
		copy(out, either(n.Left))
		copy(right, either(n.Right))
	case logical.SingleJoin, logical.LeftJoin:
		copy(out, p.constants(n.Left))
		// Without a row, the join fills in the NULLs that the parameters then have.
		if len(n.On) == 0 && n.Residual == nil {
			if scan, ok := n.Right.(*logical.CommonScan); ok && p.atMostOneRow(scan) {
				copy(right, p.constants(scan))
			} else {
				copy(right, side(n.Right, n.Kind == logical.SingleJoin))
			}
		}
	case logical.AntiJoin, logical.MarkJoin:
		copy(out, p.constants(n.Left))
	}
	return out
}

func withConstants(e logical.Expr, constants []logical.Expr) logical.Expr {
	return logical.MapColumns(e, func(c *logical.Column) logical.Expr {
		if constants[c.Index] != nil {
			return constants[c.Index]
		}
		return c
	})
}

func hasParams(e logical.Expr) bool { return logical.Contains(e, isPlaceholder) }

// isPlaceholder tells the parameters of a scanPruner from those of the statement.
func isPlaceholder(e logical.Expr) bool {
	param, ok := e.(*logical.Param)
	return ok && param.Ordinal < 0
}

func (p *scanPruner) columnOf(param *logical.Param) scalarColumn { return p.params[-1-param.Ordinal] }

// comparisons returns the conditions that compare columns with subqueries.
func comparisons(conds, constants []logical.Expr) (out []logical.Expr) {
	for _, c := range conds {
		if c = withConstants(c, constants); hasParams(c) && logical.HasColumns(c) && !dependsOnPlace(c) {
			out = append(out, c)
		}
	}
	return out
}

// push rewrites the scans of a tree of which only the rows that pass conds matter. It leaves subqueries as they are.
func (p *scanPruner) push(n logical.Node, conds []logical.Expr) logical.Node {
	below := func(conds ...[]logical.Expr) logical.Node {
		inputs := slices.Clone(n.Inputs())
		for i, in := range inputs {
			if p.scalars[in] == nil {
				inputs[i] = p.push(in, conds[min(i, len(conds)-1)])
			}
		}
		if len(inputs) == 0 {
			return n
		}
		return logical.WithInputs(n, inputs)
	}
	switch n := n.(type) {
	case *logical.Scan:
		if n.Files == nil {
			return p.boundTable(n, conds)
		}
		return p.pruneFiles(n, conds)
	case *logical.Filter:
		return below(slices.Concat(conds, comparisons(logical.Conjuncts(n.Predicate), p.constants(n.Input))))
	case *logical.Project:
		var moved []logical.Expr
		for _, c := range conds {
			// Only short conditions move, because each projection can double their size.
			if c = logical.Substitute(c, n.Exprs); isShort(c) {
				moved = append(moved, c)
			}
		}
		return below(comparisons(moved, p.constants(n.Input)))
	case *logical.Union:
		return below(conds)
	case *logical.Barrier:
		return below(slices.DeleteFunc(slices.Clone(conds), func(c logical.Expr) bool { return !logical.Leakproof(c) }))
	case *logical.Aggregate:
		var moved []logical.Expr
		for _, c := range conds {
			if logical.ColumnsWithin(c, 0, len(n.GroupBy)) && !logical.Contains(c, func(e logical.Expr) bool {
				_, column := e.(*logical.Column)
				return column && !logical.IdenticalIfEqual(e.Type())
			}) {
				moved = append(moved, logical.Remap(c, n.GroupBy))
			}
		}
		return below(moved)
	case *logical.Join:
		return below(p.divide(n, conds))
	}
	return below(nil)
}

func isShort(e logical.Expr) bool {
	const maxOperations = 256
	size := 0
	return !logical.Contains(e, func(logical.Expr) bool { size++; return size > maxOperations })
}

// divide returns the conditions for each input of a join.
func (p *scanPruner) divide(n *logical.Join, above []logical.Expr) (left, right []logical.Expr) {
	s, conds := sidesOf(n), slices.Clone(above)
	if isInner(n) || n.Kind == logical.SemiJoin {
		conds = append(conds, logical.Conjuncts(n.Residual)...)
		fields := slices.Concat(logical.OutputFields(n.Left), logical.OutputFields(n.Right))
		column := func(i int) logical.Expr {
			return &logical.Column{Index: i, Name: fields[i].Name, DataType: fields[i].Type, Null: fields[i].Nullable}
		}
		for _, key := range n.On {
			if !key.NullSafe {
				conds = append(conds, logical.Equal(column(key.Left), column(s[1]+key.Right)))
			}
		}
	}
	for _, c := range comparisons(conds, p.operands(n)) {
		switch {
		case n.Kind != logical.RightJoin && n.Kind != logical.FullJoin && logical.ColumnsWithin(c, 0, s[1]):
			left = append(left, c)
		case (isInner(n) || n.Kind == logical.RightJoin) && logical.ColumnsWithin(c, s[1], s[2]):
			right = append(right, logical.ShiftColumns(c, -s[1]))
		}
	}
	return left, right
}

// pruneFiles returns a scan that skips the files which conds rule out. The conditions do not enter its
// filter, because EXPLAIN would show values that only the owner of a view may read.
func (p *scanPruner) pruneFiles(n *logical.Scan, conds []logical.Expr) logical.Node {
	bounds := p.bindAll(conds)
	if len(bounds) == 0 {
		return n
	}
	scan := *n
	scan.Files = restricted(n.Files, n.Projection, logical.And(bounds...))
	return &scan
}

// restricted returns a set that also prunes by a condition on some of its columns.
func restricted(set *logical.FileSet, columns []int, cond logical.Expr) *logical.FileSet {
	both := func(projection []int, filter logical.Expr) logical.Expr {
		if !slices.Equal(projection, columns) {
			return filter
		}
		return logical.And(filter, cond)
	}
	out := *set
	if set.Select == nil {
		out.MayMatch = func(projection []int, filter logical.Expr) []bool {
			return set.MayMatch(projection, both(projection, filter))
		}
		return &out
	}
	out.Select = func(ctx context.Context, projection []int, filter logical.Expr, demand logical.FileDemand) (*logical.FileSet, error) {
		selected, err := set.Select(ctx, projection, both(projection, filter), demand)
		if err != nil {
			return nil, err
		}
		return restricted(selected, columns, cond), nil
	}
	return &out
}

// bindAll returns the conditions whose subqueries have values, with those values.
func (p *scanPruner) bindAll(conds []logical.Expr) (bounds []logical.Expr) {
	for _, c := range conds {
		if c, ok := p.bind(c); ok {
			if c, err := p.Fold(c); err == nil {
				bounds = append(bounds, c)
			}
		}
	}
	return bounds
}

// bind replaces the parameters of a condition by their values, and removes the calls that only defer errors.
// It reports false if a subquery has no value.
func (p *scanPruner) bind(e logical.Expr) (_ logical.Expr, ok bool) {
	if param, isParam := e.(*logical.Param); isParam && isPlaceholder(e) {
		c := p.columnOf(param)
		if p.run(c.query); len(c.query.rows) == 0 {
			return &logical.Literal{DataType: param.DataType}, c.query.available
		}
		return c.query.rows[0][c.column], c.query.available
	}
	ok = true
	e, _ = logical.RebuildExpr(e, func(operand logical.Expr) (logical.Expr, error) {
		bound, available := p.bind(operand)
		ok = ok && available
		return bound, nil
	})
	if call, isCall := e.(*logical.Call); isCall {
		switch call.Func {
		case logical.TolerateFunc, logical.RecheckFunc:
			return call.Args[0], ok
		case logical.UnlessErrorFunc:
			if failure, known := call.Args[1].(*logical.Literal); known {
				return call.Args[0], ok && failure.Value == nil
			}
		}
	}
	return e, ok
}

func (p *scanPruner) run(q *scalarQuery) {
	if !q.ran {
		// With a second row, the subquery stays and raises its error if a row needs it.
		rows, ok := p.Run(withCommons(&logical.Limit{Input: q.node, Limit: 2}, p.commons))
		q.ran, q.available, q.rows = true, ok && len(rows) <= 1, rows
	}
}
