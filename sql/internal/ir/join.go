package ir

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

// Join joins two nodes. The conditions read the columns of left, then those of right.
// Equalities become join keys and the rest becomes the residual. Computed keys are not
// in the output.
func (b *Builder) Join(kind planner.JoinKind, left, right planner.Node, conds []planner.Expr) planner.Node {
	l, r := newJoinSide(left), newJoinSide(right)
	if kind == planner.CrossJoin {
		kind = planner.InnerJoin // finishJoin makes it a cross join if there are no conditions
	}
	join := &planner.Join{Kind: kind}
	var rest []planner.Expr
	for _, c := range withoutTrue(conds) {
		x, y, safe, ok := splitKey(c, l.width)
		if !ok {
			rest = append(rest, c)
			continue
		}
		if kind != planner.InnerJoin && kind != planner.SemiJoin && kind != planner.RightJoin {
			x = b.guardedKey(x, conds, 0, l.width)
		}
		if kind == planner.RightJoin || kind == planner.FullJoin {
			y = b.guardedKey(y, conds, l.width, 1<<31)
		}
		join.On = append(join.On, planner.JoinKey{Left: l.key(x), Right: r.key(planner.ShiftColumns(y, -l.width)), NullSafe: safe})
	}
	return b.finishJoin(join, l, r, rest)
}

// MarkJoin builds a mark join. The chosen conditions select the right rows, and never
// make the mark NULL. The compared conditions are equalities with three-valued results.
func (b *Builder) MarkJoin(left, right planner.Node, chosen, compared []planner.Expr) planner.Node {
	l, r := newJoinSide(left), newJoinSide(right)
	join := &planner.Join{Kind: planner.MarkJoin}
	var rest []planner.Expr
	for _, c := range compared {
		x, y, _ := splitEquality(c, l.width)
		join.On = append(join.On, planner.JoinKey{Left: l.key(x), Right: r.key(planner.ShiftColumns(y, -l.width))})
	}
	var present []planner.Expr
	for _, c := range chosen {
		x, y, safe, ok := splitKey(c, l.width)
		if !ok {
			rest = append(rest, c)
			continue
		}
		y = planner.ShiftColumns(y, -l.width)
		join.On = append(join.On, planner.JoinKey{Left: l.key(x), Right: r.key(y), NullSafe: true})
		if y.Nullable() && !safe {
			present = append(present, &planner.Call{Func: "is not null", Args: []planner.Expr{y}, DataType: catalog.Boolean})
		}
	}
	if len(present) > 0 {
		r.node = &planner.Filter{Input: r.node, Predicate: b.Combine("and", present, -1)}
	}
	return b.finishJoin(join, l, r, rest)
}

// finishJoin gives a join its sides and residual, and projects computed keys
// away.
func (b *Builder) finishJoin(join *planner.Join, l, r *joinSide, rest []planner.Expr) planner.Node {
	join.Left, join.Right = l.build(), r.build()
	extra := len(l.exprs) - l.width
	if len(rest) > 0 {
		residual := b.Combine("and", rest, -1)
		join.Residual = ShiftColumnsFrom(residual, l.width, extra)
	}
	if join.Kind == planner.InnerJoin && len(join.On) == 0 && len(rest) == 0 {
		join.Kind = planner.CrossJoin
	}
	if extra == 0 && len(r.exprs) == r.width {
		return join
	}
	return dropKeys(join, l, r)
}

// joinSide is an input of a join under construction: its columns, then the
// computed join keys.
type joinSide struct {
	node  planner.Node
	exprs []planner.Expr
	names []string
	width int
}

func newJoinSide(n planner.Node) *joinSide {
	schema := n.Schema()
	side := &joinSide{node: n, width: schema.NumFields()}
	for i, f := range schema.Fields() {
		side.exprs = append(side.exprs, planner.ColumnOf(schema, i))
		side.names = append(side.names, f.Name)
	}
	return side
}

// key returns the ordinal of an expression over the side's own columns.
func (s *joinSide) key(e planner.Expr) int {
	if c, ok := e.(*planner.Column); ok {
		return c.Index
	}
	for i := s.width; i < len(s.exprs); i++ {
		if planner.EqualExpr(s.exprs[i], e) {
			return i
		}
	}
	s.exprs = append(s.exprs, e)
	s.names = append(s.names, "join_key")
	return len(s.exprs) - 1
}

func (s *joinSide) build() planner.Node {
	if len(s.exprs) == s.width {
		return s.node
	}
	return &planner.Project{Input: s.node, Exprs: s.exprs, Names: s.names}
}

// dropKeys projects away the computed keys of both sides of a join.
func dropKeys(join *planner.Join, l, r *joinSide) planner.Node {
	p := &planner.Project{Input: join}
	schema := join.Schema()
	keep := func(at int) {
		p.Exprs = append(p.Exprs, planner.ColumnOf(schema, at))
		p.Names = append(p.Names, schema.Field(at).Name)
	}
	for i := range l.width {
		keep(i)
	}
	switch join.Kind {
	case planner.SemiJoin, planner.AntiJoin:
	case planner.MarkJoin:
		keep(len(l.exprs))
	default:
		for i := range r.width {
			keep(len(l.exprs) + i)
		}
	}
	if len(p.Exprs) == schema.NumFields() {
		return join
	}
	return p
}

// EquiConditions splits a join condition into equalities between the two inputs. It
// reports false if a conjunct is anything else. The left input has width columns.
func EquiConditions(cond planner.Expr, width int) ([]planner.Expr, bool) {
	parts := planner.Conjuncts(cond)
	for _, c := range parts {
		if _, _, ok := splitEquality(c, width); !ok {
			return nil, false
		}
	}
	return parts, true
}

// splitEquality recognises x = y with x over the left and y over the right
// columns, in either order, and returns them as join keys.
func splitEquality(e planner.Expr, width int) (x, y planner.Expr, ok bool) {
	call, isCall := e.(*planner.Call)
	if !isCall || call.Func != "=" || len(call.Args) != 2 {
		return nil, nil, false
	}
	if x, y, ok = planner.AsKeys(call.Args[0], call.Args[1]); !ok {
		return nil, nil, false
	}
	if onSide(y, 0, width) {
		x, y = y, x
	}
	return x, y, onSide(x, 0, width) && onSide(y, width, 1<<31)
}

// splitKey is like splitEquality, and also accepts IS NOT DISTINCT FROM, for which safe is true.
func splitKey(e planner.Expr, width int) (x, y planner.Expr, safe, ok bool) {
	if call, is := e.(*planner.Call); is && call.Func == "is not distinct from" && len(call.Args) == 2 {
		x, y, ok = splitEquality(&planner.Call{Func: "=", Args: call.Args, DataType: call.DataType}, width)
		return x, y, true, ok
	}
	x, y, ok = splitEquality(e, width)
	return x, y, false, ok
}

// KeyOperands returns the left and right operands of a condition that becomes a join key, and a function that rebuilds
// the condition from other operands. The function is nil for any other condition. The left input has width columns.
func KeyOperands(e planner.Expr, width int) (x, y planner.Expr, rebuild func(x, y planner.Expr) planner.Expr) {
	x, y, safe, ok := splitKey(e, width)
	if !ok {
		return nil, nil, nil
	}
	return x, y, func(left, right planner.Expr) planner.Expr {
		if left == x && right == y {
			return e
		}
		return &planner.Call{Func: e.(*planner.Call).Func, Args: []planner.Expr{left, right}, DataType: catalog.Boolean, Null: !safe}
	}
}

// guardedKey wraps a key that can fail, so that it is computed only for the rows that pass the conditions on the
// columns in [low, high). An outer join keeps the other rows, which match nothing.
func (b *Builder) guardedKey(key planner.Expr, conds []planner.Expr, low, high int) planner.Expr {
	if !planner.CanFail(key) {
		return key
	}
	own := slices.DeleteFunc(slices.Clone(conds), func(c planner.Expr) bool { return !onSide(c, low, high) || planner.IsVolatile(c) })
	if len(own) == 0 {
		return key
	}
	when := planner.When{Cond: b.Combine("and", own, -1), Then: key}
	return &planner.Case{Whens: []planner.When{when}, Else: &planner.Literal{DataType: key.Type()}, DataType: key.Type()}
}

// onSide reports whether an expression reads columns, all in [low, high).
func onSide(e planner.Expr, low, high int) bool {
	some, all := false, true
	planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		some = true
		all = all && c.Index >= low && c.Index < high
		return c
	})
	return some && all
}

func withoutTrue(conds []planner.Expr) []planner.Expr {
	var out []planner.Expr
	for _, c := range conds {
		if l, ok := c.(*planner.Literal); ok && l.Value == true {
			continue
		}
		out = append(out, c)
	}
	return out
}
