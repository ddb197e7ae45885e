package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// pairAvoidance rewrites the joins that would test their residual on all pairs of rows.
type pairAvoidance struct {
	sizes   *estimates
	next    logical.CommonID
	commons []*logical.Common
}

// avoidAllPairs turns residuals into keys, or into conditions on aggregates. It runs after
// the joins are ordered, and may add common tables.
func avoidAllPairs(sizes *estimates, root logical.Node) logical.Node {
	a := &pairAvoidance{sizes: sizes, next: nextCommonID(root)}
	main := root
	if w, ok := root.(*logical.With); ok {
		for _, c := range w.Commons {
			copied := *c
			copied.Input = logical.MapNodes(c.Input, a.node)
			a.commons = append(a.commons, &copied)
		}
		main = w.Main
	}
	if main = logical.MapNodes(main, a.node); len(a.commons) == 0 {
		return main
	}
	return &logical.With{Commons: a.commons, Main: main}
}

func (a *pairAvoidance) node(n logical.Node) logical.Node {
	j, ok := n.(*logical.Join)
	if ok && a.sizes.on(rules.ExistsOneRow) && needsOneRow(j) {
		return logical.WithInputs(j, []logical.Node{j.Left, &logical.Limit{Input: j.Right, Limit: 1}})
	}
	if !ok || j.Residual == nil || j.Kind == logical.RightJoin || logical.IsVolatile(j.Residual) {
		return n
	}
	s := sidesOf(j)
	var keys []keyPair
	_, rest := partition(logical.Conjuncts(j.Residual), func(e logical.Expr) bool {
		k, ok := s.key(e)
		// A key is computed for all rows, so one that can fail is used only if the join has no other.
		if ok = ok && (len(j.On) == 0 || !logical.CanFail(k.sides[0]) && !logical.CanFail(k.sides[1])); ok {
			keys = append(keys, k)
		}
		return ok
	})
	if keys == nil || !a.sizes.on(rules.ResidualKeys) {
		return a.join(j)
	}
	for i, k := range keys {
		for side, e := range k.sides {
			keys[i].sides[side] = guarded(e, s.own(side, rest))
			if keys[i].sides[side] != e && k.nullSafe {
				rest = append(rest, k.cond) // the guard's NULL must not match
			}
		}
	}
	keyed := withKeys(j, keys, logical.And(rest...))
	return originalColumns(j, keyed, a.join(keyed))
}

// join rewrites a join whose residual has no further keys.
func (a *pairAvoidance) join(j *logical.Join) logical.Node {
	if j.Residual == nil {
		return j
	}
	if isExistenceJoin(j.Kind) && a.sizes.on(rules.JoinExtremes) {
		if out := joinWithExtremes(j); out != nil && a.manyPairs(j) {
			return out
		}
	}
	if x := expansionOf(j); x != nil && a.sizes.on(rules.JoinExpansion) && a.manyPairs(j) {
		if out := a.expanded(j, x); out != nil {
			return withNullability(out, logical.OutputFields(j))
		}
	}
	return j
}

// isExistenceJoin reports whether a join only tests whether a left row has a match.
func isExistenceJoin(kind logical.JoinKind) bool {
	return kind == logical.SemiJoin || kind == logical.AntiJoin || kind == logical.MarkJoin
}

// needsOneRow reports whether a join only asks if a right input of several rows has any.
func needsOneRow(j *logical.Join) bool {
	if !isExistenceJoin(j.Kind) || len(j.On) > 0 || j.Residual != nil && (!sidesOf(j).within(0, j.Residual) || logical.IsVolatile(j.Residual)) {
		return false
	}
	in, _ := underProjection(j.Right)
	a, ok := in.(*logical.Aggregate)
	return !ok || len(a.GroupBy) > 0
}

// manyPairs reports whether the keys of a join may leave far more pairs than it has rows.
func (a *pairAvoidance) manyPairs(j *logical.Join) bool {
	most := threshold.PairsPerRow.Uint()
	if len(j.On) == 0 || most == 0 {
		return true
	}
	left, right := a.sizes.of(j.Left), a.sizes.of(j.Right)
	if a.sizes.err != nil || right.Rows <= most {
		return false
	}
	known := slices.ContainsFunc(j.On, func(k logical.JoinKey) bool {
		return left.Columns[k.Left].Distinct > 0 || right.Columns[k.Right].Distinct > 0
	})
	return !known || left.InnerJoin(right, j.On, nil).Rows/most > cost.SaturatingAdd(left.Rows, right.Rows)
}

// shared returns a node that yields the rows of n wherever it is read, or nil if there is none.
func (a *pairAvoidance) shared(n logical.Node) logical.Node {
	if _, ok := n.(*logical.CommonScan); ok {
		return n
	}
	if !readsOuterWorkingTable(n) {
		c := &logical.Common{ID: a.next, Input: n}
		a.next, a.commons = a.next+1, append(a.commons, c)
		a.sizes.estimator.SetCTE(c.ID, a.sizes.of(n))
		return c.Scan()
	}
	if budget := maxCopiedNodes; copyable(n, &budget) {
		return n
	}
	return nil
}

// readsOuterWorkingTable reports whether n reads the working table of an enclosing recursive CTE, which a common table
// cannot do.
func readsOuterWorkingTable(n logical.Node, inner ...logical.CommonID) bool {
	switch n := n.(type) {
	case *logical.WorkingScan:
		return !slices.Contains(inner, n.ID)
	case *logical.Recursive:
		inner = append(slices.Clip(inner), n.ID)
	}
	return slices.ContainsFunc(n.Inputs(), func(in logical.Node) bool { return readsOuterWorkingTable(in, inner...) })
}

// maxCopiedNodes is the size of the largest subtree that is computed twice.
const maxCopiedNodes = 24

// copyable reports whether n has at most budget nodes and yields the same rows each time.
func copyable(n logical.Node, budget *int) bool {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Table.System {
			return false
		}
	case *logical.Aggregate:
		if len(n.Calls) > 0 || slices.ContainsFunc(logical.OutputFields(n), func(f arrow.Field) bool { return !logical.IdenticalIfEqual(f.Type) }) {
			return false
		}
	case *logical.Values, *logical.CommonScan, *logical.WorkingScan, *logical.Filter, *logical.Project, *logical.Join, *logical.Union, *logical.Unnest, *logical.Barrier:
	default:
		return false
	}
	*budget--
	return *budget >= 0 && !slices.ContainsFunc(logical.NodeExprs(n), logical.IsVolatile) &&
		!slices.ContainsFunc(n.Inputs(), func(in logical.Node) bool { return !copyable(in, budget) })
}

// sides divides the columns of a join between its inputs: side i has those from bound i to bound i+1.
type sides [3]int

func sidesOf(j *logical.Join) sides {
	width := logical.OutputWidth(j.Left)
	return sides{0, width, width + logical.OutputWidth(j.Right)}
}

// within reports whether e reads no column of the other side.
func (s sides) within(side int, e logical.Expr) bool {
	return logical.ColumnsWithin(e, s[side], s[side+1])
}

// own returns those of conds that read only one side, restated over its input.
func (s sides) own(side int, conds []logical.Expr) []logical.Expr {
	var out []logical.Expr
	for _, c := range conds {
		if s.within(side, c) {
			out = append(out, logical.ShiftColumns(c, -s[side]))
		}
	}
	return out
}

// opposed restates two operands over the left and the right input, if each reads one of them.
// swapped says that x reads the right one.
func (s sides) opposed(x, y logical.Expr) (operands [2]logical.Expr, swapped, ok bool) {
	if swapped = s.within(1, x); swapped {
		x, y = y, x
	}
	if !logical.HasColumns(x) || !logical.HasColumns(y) || !s.within(0, x) || !s.within(1, y) {
		return operands, false, false
	}
	return [2]logical.Expr{x, logical.ShiftColumns(y, -s[1])}, swapped, true
}

// keyPair is an equality of an expression over the left input with one over the right input.
type keyPair struct {
	sides    [2]logical.Expr
	nullSafe bool
	cond     logical.Expr // over both inputs
}

// key recognises a condition that can be a join key.
func (s sides) key(cond logical.Expr) (keyPair, bool) {
	e := withoutTolerate(cond)
	args, nullSafe := operandsOf("=", e), false
	if args == nil {
		args, nullSafe = operandsOf(notDistinct, e), true
	}
	if args == nil || raisesDeferred(e) {
		return keyPair{}, false
	}
	x, y, ok := logical.AsKeys(args[0], args[1])
	if !ok {
		return keyPair{}, false
	}
	operands, _, ok := s.opposed(x, y)
	return keyPair{operands, nullSafe, cond}, ok
}

// withoutTolerate returns the condition of which e is a tolerant copy, or else e.
func withoutTolerate(e logical.Expr) logical.Expr {
	if isTolerant(e) {
		return logical.ArgumentOf(logical.TolerateFunc, e)
	}
	return e
}

// guarded computes a value that can fail only in the rows that pass conds.
func guarded(e logical.Expr, conds []logical.Expr) logical.Expr {
	if len(conds) == 0 || !logical.CanFail(e) {
		return e
	}
	return onlyWhen(logical.Tolerate(logical.And(conds...)), e)
}

// onlyWhen is e where cond is true, and NULL elsewhere.
func onlyWhen(cond, e logical.Expr) logical.Expr {
	return &logical.Case{Whens: []logical.When{{Cond: cond, Then: e}}, Else: &logical.Literal{DataType: e.Type()}, DataType: e.Type()}
}

// extended returns n with those of exprs appended that are not columns, and the ordinal of each.
func extended(n logical.Node, name string, exprs []logical.Expr) (logical.Node, []int) {
	fields := logical.OutputFields(n)
	p := &logical.Project{Input: n, Exprs: columnExprs(fields)}
	for _, f := range fields {
		p.Names = append(p.Names, f.Name)
	}
	at := make([]int, len(exprs))
	for i, e := range exprs {
		at[i] = indexOf(p.Exprs, e)
		if at[i] < 0 {
			at[i], p.Exprs, p.Names = len(p.Exprs), append(p.Exprs, e), append(p.Names, name)
		}
	}
	return logical.NewProject(n, p.Exprs, p.Names), at
}

// withKeys returns j with further keys and another residual. Its inputs gain the computed
// keys as their last columns.
func withKeys(j *logical.Join, keys []keyPair, residual logical.Expr) *logical.Join {
	inputs := j.Inputs()
	var at [2][]int
	for side := range inputs {
		exprs := make([]logical.Expr, len(keys))
		for i, k := range keys {
			exprs[i] = k.sides[side]
		}
		inputs[side], at[side] = extended(inputs[side], "join_key", exprs)
	}
	out := &logical.Join{Kind: j.Kind, Left: inputs[0], On: slices.Clone(j.On)}
	var present []logical.Expr
	for i, k := range keys {
		// The other keys of a mark join are the comparison of IN, which may be NULL.
		marks := j.Kind == logical.MarkJoin
		out.On = append(out.On, logical.JoinKey{Left: at[0][i], Right: at[1][i], NullSafe: k.nullSafe || marks})
		if marks && !k.nullSafe && k.sides[1].Nullable() {
			present = append(present, predicate("is not null", logical.ColumnAt(logical.OutputFields(inputs[1]), at[1][i])))
		}
	}
	out.Right = filterBy(inputs[1], present)
	out.Residual = widenedLeft(residual, logical.OutputWidth(j.Left), logical.OutputWidth(out.Left))
	return out
}

// widenedLeft restates a residual, which may be nil, for a left input of another width.
func widenedLeft(residual logical.Expr, from, to int) logical.Expr {
	return logical.MapColumns(residual, func(c *logical.Column) logical.Expr {
		if c.Index < from {
			return c
		}
		return logical.ShiftColumns(c, to-from)
	})
}

// originalColumns projects n to the output of j. n has the output of wider, a join whose
// inputs have further columns after those of j's.
func originalColumns(j, wider *logical.Join, n logical.Node) logical.Node {
	width, shifted := logical.OutputWidth(j.Left), logical.OutputWidth(wider.Left)
	columns := sequence(0, logical.OutputWidth(j))
	for i := width; i < len(columns); i++ {
		columns[i] += shifted - width
	}
	return logical.SelectColumns(n, columns)
}

// sequence lists count ordinals from first on.
func sequence(first, count int) []int {
	out := make([]int, count)
	for i := range out {
		out[i] = first + i
	}
	return out
}

func bigint(n int) logical.Expr { return &logical.Literal{Value: int64(n), DataType: catalog.BigInt} }
