package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// A row has several possible keys under an OR of equalities, and under "x = ANY (array)". A
// hash join serves both if such a row is repeated, once with each key.

// expansion is a way to join on repeated rows.
type expansion struct {
	// repeatsLeft says that left rows are repeated. A join cannot then tell which of them have
	// no match.
	repeatsLeft bool
	// join rewrites the join from which the expansion was made. Its kind may have changed, and
	// its left input to one with the same columns. Each matching pair occurs once. The
	// result is nil if an input cannot be read twice.
	join func(a *pairAvoidance, j *logical.Join) logical.Node
}

// expansionOf returns the expansion for a conjunct of the residual, or nil.
func expansionOf(j *logical.Join) *expansion {
	if j.Kind == logical.MarkJoin && slices.ContainsFunc(j.On, func(k logical.JoinKey) bool { return !k.NullSafe }) {
		return nil
	}
	s, conds := sidesOf(j), logical.Conjuncts(j.Residual)
	for i, c := range conds {
		rest := slices.Delete(slices.Clone(conds), i, i+1)
		if x := byAlternatives(s, c, rest); x != nil {
			return x
		}
		if x := byElements(s, c, rest); x != nil {
			return x
		}
	}
	return nil
}

// expanded rewrites a join of any kind. It returns nil if an input cannot be read twice.
func (a *pairAvoidance) expanded(j *logical.Join, x *expansion) logical.Node {
	switch {
	case j.Kind == logical.FullJoin:
		return a.expandedFull(j)
	case j.Kind == logical.InnerJoin || !x.repeatsLeft:
		return x.join(a, j)
	}
	return a.throughDistinct(j, x)
}

// expandedFull adds the right rows without a match to a left join.
func (a *pairAvoidance) expandedFull(j *logical.Join) logical.Node {
	left, right := a.shared(j.Left), a.shared(j.Right)
	if left == nil || right == nil {
		return nil
	}
	s := sidesOf(j)
	unmatched := &logical.Join{Kind: logical.AntiJoin, Left: right, Right: left}
	unmatched.Residual = logical.Remap(j.Residual, slices.Concat(sequence(s[2]-s[1], s[1]), sequence(0, s[2]-s[1])))
	for _, k := range j.On {
		unmatched.On = append(unmatched.On, logical.JoinKey{Left: k.Right, Right: k.Left, NullSafe: k.NullSafe})
	}
	return &logical.Union{Branches: []logical.Node{
		a.join(&logical.Join{Kind: logical.LeftJoin, Left: left, Right: right, On: j.On, Residual: j.Residual}),
		nullExtended(j, a.join(unmatched), s[1]),
	}}
}

// throughDistinct finds the matches of the distinct values that the condition reads of the
// left input. A join of the original kind then looks up each left row by its values.
func (a *pairAvoidance) throughDistinct(j *logical.Join, x *expansion) logical.Node {
	left := a.shared(j.Left)
	if left == nil {
		return nil
	}
	s, fields := sidesOf(j), logical.OutputFields(left)
	read := make([]bool, s[2])
	logical.MarkColumns(j.Residual, read)
	for _, k := range j.On {
		read[k.Left] = true
	}
	var columns []int
	var keys []keyPair
	var identities []logical.Expr
	for c := range fields {
		if read[c] {
			id := identity(logical.ColumnAt(fields, c))
			columns, identities = append(columns, c), append(identities, id)
			keys = append(keys, keyPair{sides: [2]logical.Expr{id, id}, nullSafe: id.Nullable()})
		}
	}
	in, at := extended(left, "digest", identities)
	groups := &logical.Aggregate{Input: in, GroupBy: at}
	values := make([]int, len(columns))
	for i, c := range columns {
		values[i] = i
		if at[i] != c {
			values[i] = len(at) + len(groups.Calls)
			groups.Calls = append(groups.Calls, logical.AggCall{Func: logical.AnyValue, Arg: c, DataType: fields[c].Type, Name: fields[c].Name})
		}
	}
	// The columns keep their ordinals. Nothing reads the others, so they are pruned.
	distinct := &logical.Project{Input: groups}
	for _, f := range fields {
		distinct.Exprs, distinct.Names = append(distinct.Exprs, &logical.Literal{DataType: f.Type}), append(distinct.Names, f.Name)
	}
	for i, c := range columns {
		distinct.Exprs[c] = logical.ColumnAt(logical.OutputFields(groups), values[i])
	}
	pairs := &logical.Join{Kind: logical.InnerJoin, Left: distinct, Right: j.Right, On: j.On, Residual: j.Residual}
	if isExistenceJoin(j.Kind) {
		pairs.Kind = logical.SemiJoin
	}
	matches := x.join(a, pairs)
	if matches == nil {
		return nil
	}
	out := withKeys(&logical.Join{Kind: j.Kind, Left: left, Right: matches}, keys, nil)
	if isExistenceJoin(j.Kind) {
		return originalColumns(j, out, out)
	}
	return logical.SelectColumns(out, slices.Concat(sequence(0, s[1]), sequence(logical.OutputWidth(out.Left)+s[1], s[2]-s[1])))
}

// identity returns a key that is equal only for values that no expression tells apart.
func identity(e logical.Expr) logical.Expr {
	if logical.IdenticalIfEqual(e.Type()) && !arrow.IsNested(e.Type().ID()) && catalog.KeyableType(e.Type()) {
		return e
	}
	return &logical.Call{Func: "value_digest", Args: []logical.Expr{e}, DataType: catalog.Bytea, Null: e.Nullable()}
}

// byElements is the expansion for "x = ANY (array)": a row is repeated for each distinct
// element of its array.
func byElements(s sides, cond logical.Expr, rest []logical.Expr) *expansion {
	c, ok := withoutTolerate(cond).(*logical.Call)
	if !ok || c.Func != logical.AnyFunc || raisesDeferred(c) {
		return nil
	}
	body := operandsOf("=", c.Args[2])
	list, isList := c.Args[0].Type().(*arrow.ListType)
	operands, swapped, ok := s.opposed(c.Args[0], c.Args[1])
	if !ok || !isList || body == nil || !isCall(body[0], logical.OperandFunc) || !isCall(body[1], logical.ElementFunc) ||
		arrow.IsNested(list.Elem().ID()) || !logical.SameKeyType(list.Elem(), c.Args[1].Type()) {
		return nil
	}
	side := 0
	if swapped {
		side = 1
	}
	return &expansion{repeatsLeft: !swapped, join: func(a *pairAvoidance, j *logical.Join) logical.Node {
		inputs, key := j.Inputs(), keyPair{}
		for i, e := range operands {
			key.sides[i] = guarded(e, s.own(i, rest))
		}
		rows := a.shared(inputs[side])
		if rows == nil {
			return nil
		}
		array := key.sides[side]
		lists := logical.NewProject(rows, []logical.Expr{identity(array), array}, []string{"digest", "element"})
		elements := &logical.Aggregate{Input: &logical.Unnest{Input: lists, Lists: 1, Fanout: assumedElements}, GroupBy: []int{0, 1}}
		digests, at := extended(rows, "digest", []logical.Expr{identity(array)})
		inputs[side] = &logical.Join{Kind: logical.InnerJoin, Left: digests, Right: elements, On: []logical.JoinKey{{Left: at[0]}}}
		fields := logical.OutputFields(inputs[side])
		key.sides[side] = logical.ColumnAt(fields, len(fields)-1)
		residual := widenedLeft(logical.And(rest...), s[1], logical.OutputWidth(inputs[0]))
		out := withKeys(&logical.Join{Kind: j.Kind, Left: inputs[0], Right: inputs[1], On: j.On}, []keyPair{key}, residual)
		return originalColumns(j, out, out)
	}}
}

// assumedElements is the estimated length of an array.
const assumedElements = 10

func isCall(e logical.Expr, function string) bool {
	c, ok := e.(*logical.Call)
	return ok && c.Func == function
}
