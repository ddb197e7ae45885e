package physical

import (
	"slices"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// Binder replaces the parameters of an expression by values.
type Binder func(logical.Expr) (logical.Expr, error)

// HasParams reports whether an expression holds parameters. The nil expression
// has none.
func HasParams(e logical.Expr) bool {
	return logical.Contains(e, func(x logical.Expr) bool { _, ok := x.(*logical.Param); return ok })
}

// ReplaceParams returns e with each parameter replaced. Subtrees without parameters are shared.
func ReplaceParams(e logical.Expr, replace func(*logical.Param) (logical.Expr, error)) (logical.Expr, error) {
	if p, ok := e.(*logical.Param); ok {
		return replace(p)
	}
	if !HasParams(e) {
		return e, nil
	}
	return logical.RebuildExpr(e, func(operand logical.Expr) (logical.Expr, error) { return ReplaceParams(operand, replace) })
}

// evaluator is an Operator that holds scalar expressions.
type evaluator interface {
	// exprs returns the expressions. None is nil.
	exprs() []logical.Expr
	// with returns a copy with as many other expressions.
	with(exprs []logical.Expr) Operator
}

func (op *TabletScan) exprs() []logical.Expr { return logical.Optional(op.Filter) }

func (op *TabletScan) with(exprs []logical.Expr) Operator {
	out := *op
	out.Filter = logical.Sole(exprs)
	return &out
}

func (op *FilterOp) exprs() []logical.Expr { return []logical.Expr{op.Predicate} }

func (op *FilterOp) with(exprs []logical.Expr) Operator {
	out := *op
	out.Predicate = exprs[0]
	return &out
}

func (op *ProjectOp) exprs() []logical.Expr { return op.Exprs }

func (op *ProjectOp) with(exprs []logical.Expr) Operator {
	out := *op
	out.Exprs = exprs
	return &out
}

func (op *HashJoin) exprs() []logical.Expr { return logical.Optional(op.Residual) }

func (op *HashJoin) with(exprs []logical.Expr) Operator {
	out := *op
	out.Residual = logical.Sole(exprs)
	return &out
}

func (op *ValuesSource) exprs() []logical.Expr { return slices.Concat(op.Rows...) }

func (op *ValuesSource) with(exprs []logical.Expr) Operator {
	out := *op
	out.Rows = logical.Reshape(exprs, op.Rows)
	return &out
}

func (op *RecursiveOp) exprs() []logical.Expr {
	var all []logical.Expr
	for _, step := range op.Step {
		all = append(all, operatorExprs(step)...)
	}
	return all
}

func (op *RecursiveOp) with(exprs []logical.Expr) Operator {
	out := *op
	out.Step = slices.Clone(op.Step)
	for i, step := range op.Step {
		if n := len(operatorExprs(step)); n > 0 {
			out.Step[i], exprs = step.(evaluator).with(exprs[:n:n]), exprs[n:]
		}
	}
	return &out
}

// operatorExprs are the expressions of an operator.
func operatorExprs(op Operator) []logical.Expr {
	if e, ok := op.(evaluator); ok {
		return e.exprs()
	}
	return nil
}

// OpenOperators reports whether operators hold parameters.
func OpenOperators(ops []Operator) bool {
	return slices.ContainsFunc(ops, func(op Operator) bool { return slices.ContainsFunc(operatorExprs(op), HasParams) })
}

// BindOperators returns operators with the parameters replaced; those without
// are shared.
func BindOperators(ops []Operator, bind Binder) ([]Operator, error) {
	out := slices.Clone(ops)
	for i, op := range ops {
		exprs := operatorExprs(op)
		if !slices.ContainsFunc(exprs, HasParams) {
			continue
		}
		bound, err := bindAll(exprs, bind)
		if err != nil {
			return nil, err
		}
		out[i] = op.(evaluator).with(bound)
	}
	return out, nil
}

func bindAll(exprs []logical.Expr, bind Binder) ([]logical.Expr, error) {
	out := make([]logical.Expr, len(exprs))
	for i, e := range exprs {
		var err error
		out[i], err = bind(e)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// PrunedTablets lists, for each scan of a tree in depth-first order, the tablets
// that are left when its parameters have values. Trees for which the lists are
// equal are distributed alike.
func PrunedTablets(root logical.Node, bind Binder, locator logical.Locator) ([]catalog.TabletID, error) {
	var list []catalog.TabletID
	var visit func(logical.Node) error
	visit = func(n logical.Node) error {
		for _, in := range n.Inputs() {
			if err := visit(in); err != nil {
				return err
			}
		}
		scan, ok := n.(*logical.Scan)
		if !ok || scan.Table.System || scan.Files != nil || !HasParams(scan.Filter) {
			return nil
		}
		tablets, _, err := ScanTablets(scan, bind, locator)
		if err != nil {
			return err
		}
		for i := range tablets {
			list = append(list, tablets[i].ID)
		}
		list = append(list, 0) // an invalid tablet id separates two scans
		return nil
	}
	return list, visit(root)
}

// ScanTablets returns the tablets that remain for a scan after pruning, and the table's
// partitioning.
func ScanTablets(n *logical.Scan, bind Binder, locator logical.Locator) ([]catalog.Tablet, catalog.Partitioning, error) {
	all, err := locator.Tablets(n.Table)
	if err != nil {
		return nil, catalog.Partitioning{}, err
	}
	if len(all) == 0 {
		return nil, catalog.Partitioning{}, &logical.EmptyLayoutError{Table: n.Table.Name}
	}
	partitioning, err := locator.Partitioning(n.Table)
	if err != nil {
		return nil, catalog.Partitioning{}, err
	}
	if len(all) > 1 && bind != nil && HasParams(n.Filter) {
		bound, err := bind(n.Filter)
		if err != nil {
			return nil, catalog.Partitioning{}, err
		}
		n = &logical.Scan{Table: n.Table, Alias: n.Alias, Projection: n.Projection, Filter: bound}
	}
	return pruneTablets(n, all, partitioning, locator), partitioning, nil
}

// ParamsSteer reports whether the best plan of an optimized tree depends on the values of its parameters, so that a
// generic plan may be much worse. That is so if a condition on parameters alone switches a subtree on or off, or if the
// tree has joins and a condition with parameters other than "expression = parameter", which may change the join order.
// Also, a value computed from parameters passes a barrier only once it is folded.
func ParamsSteer(root logical.Node) bool {
	return steers(root, hasJoin(root)) || waitsAtBarrier(root)
}

// waitsAtBarrier reports whether a filter above a barrier computes a value from parameters alone.
func waitsAtBarrier(n logical.Node) bool {
	if f, ok := n.(*logical.Filter); ok {
		computed := func(e logical.Expr) bool { return !logical.HasColumns(e) && HasParams(e) && !logical.Leakproof(e) }
		if _, above := f.Input.(*logical.Barrier); above && logical.Contains(f.Predicate, computed) {
			return true
		}
	}
	return slices.ContainsFunc(n.Inputs(), waitsAtBarrier)
}

func hasJoin(n logical.Node) bool {
	if _, ok := n.(*logical.Join); ok {
		return true
	}
	return slices.ContainsFunc(n.Inputs(), hasJoin)
}

func steers(n logical.Node, joins bool) bool {
	var condition logical.Expr
	switch n := n.(type) {
	case *logical.Scan:
		condition = n.Filter
	case *logical.Filter:
		condition = n.Predicate
	case *logical.Join:
		condition = n.Residual
	}
	for _, c := range logical.Conjuncts(condition) {
		if HasParams(c) && (!logical.HasColumns(c) || joins && !equalsParam(c)) {
			return true
		}
	}
	return slices.ContainsFunc(n.Inputs(), func(in logical.Node) bool { return steers(in, joins) })
}

// equalsParam recognises an equality with an expression that depends only on parameters.
func equalsParam(e logical.Expr) bool {
	c, ok := e.(*logical.Call)
	if !ok || c.Func != "=" || len(c.Args) != 2 {
		return false
	}
	a, b := c.Args[0], c.Args[1]
	return !logical.HasColumns(a) && !HasParams(b) || !logical.HasColumns(b) && !HasParams(a)
}
