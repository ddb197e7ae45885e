package querybind

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// setOpBinder binds UNION, INTERSECT and EXCEPT. The untyped constants of one operand take their types from
// the other, so an operand may be bound twice. The two maps keep nested operations from doubling that work.
type setOpBinder struct {
	*syntax.Reporter
	ctx     context.Context
	types   *typecheck.Checker
	with    *WithBinder
	budget  *refBudget
	step    func(exprs int) error // see ExprBinder.step
	queries interface {
		queryBinder
		orderedRows(*pgquery.SelectStmt, planner.Node, []typecheck.Traits) (*Output, error)
	}

	// inferred reports whether a parameter takes its type from the other operand, as a constant does.
	inferred func(ordinal int) bool

	// untyped has the results of untypedColumns for set operations.
	untyped map[*pgquery.SelectStmt][]bool
	// operandTypes are the types that retyped found for an operand.
	operandTypes map[*pgquery.SelectStmt][]arrow.DataType
}

// setOperation binds UNION, INTERSECT and EXCEPT with their ORDER BY and LIMIT,
// which see the output columns only.
func (b *setOpBinder) setOperation(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (*Output, error) {
	restore, err := b.with.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	if b.Statement().Marker(stmt) != "" {
		return b.unionByName(stmt, wanted)
	}
	left, right, err := b.operands(stmt, wanted)
	if err != nil {
		return nil, err
	}
	name := map[pgquery.SetOperation]string{
		pgquery.SetOperation_SETOP_UNION: "UNION", pgquery.SetOperation_SETOP_INTERSECT: "INTERSECT",
		pgquery.SetOperation_SETOP_EXCEPT: "EXCEPT",
	}[stmt.Op]
	if len(left.Fields) != len(right.Fields) {
		location := int32(-1)
		if targets := stmt.Rarg.GetTargetList(); len(targets) > 0 {
			location = syntax.Location(targets[0])
		}
		return nil, b.ErrorAt(sqlstate.SyntaxError, location, "each %s query must have the same number of columns", name)
	}
	return b.combine(stmt, name, left, right)
}

// combine completes a set operation whose sides have the same number of columns.
func (b *setOpBinder) combine(stmt *pgquery.SelectStmt, name string, left, right *Output) (*Output, error) {
	l, r, err := b.sameColumns(name, stmt.All, left, right)
	if err != nil {
		return nil, err
	}
	node := b.combined(stmt.Op, stmt.All, l, r)
	out, traits := &Output{Node: node}, eitherTraits(left, right)
	if name == "UNION" && len(stmt.SortClause) == 0 && stmt.LimitCount == nil && stmt.LimitOffset == nil {
		// Asking the node for its schema would visit all earlier branches again.
		out.Fields = slices.Clone(left.fieldsAs(l))
		for i, f := range right.fieldsAs(r) {
			out.Fields[i].Nullable = out.Fields[i].Nullable || f.Nullable
		}
	} else if out, err = b.queries.orderedRows(stmt, node, traits); err != nil {
		return nil, err
	}
	out.traits = traits
	out.places = make([]int, len(left.Fields))
	for i := range out.places {
		out.places[i] = max(b.neededPlaces(left, i), b.neededPlaces(right, i))
	}
	return out, nil
}

// fieldsAs returns the columns of n, which is the query's node or a projection of it.
func (o *Output) fieldsAs(n planner.Node) []arrow.Field {
	if n == o.Node {
		return o.Fields
	}
	return n.Schema().Fields()
}

// neededPlaces returns the decimal places that a column of a query must keep in a UNION.
func (b *setOpBinder) neededPlaces(query *Output, column int) int {
	if column < len(query.places) {
		return query.places[column]
	}
	return b.types.Decimals.NeededPlaces(ir.Column(column, query.Fields[column]))
}

// operands binds both sides of a set operation. Untyped constants, such as NULL and strings, take the type of the other
// side's column.
func (b *setOpBinder) operands(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (left, right *Output, err error) {
	first, second := &left, &right
	sides := [2]*pgquery.SelectStmt{stmt.Larg, stmt.Rarg}
	if slices.Contains(b.untypedColumns(sides[0]), true) && !slices.Contains(b.untypedColumns(sides[1]), true) {
		first, second = second, first
		sides[0], sides[1] = sides[1], sides[0]
	}
	refs, unionRefs := b.budget.refs, b.budget.unionRefs
	*first, err = b.queries.SelectStmt(sides[0], overlaid(b.operandTypes[sides[0]], wanted))
	if err != nil {
		return nil, nil, err
	}
	refs, unionRefs = b.budget.refs-refs, b.budget.unionRefs-unionRefs
	types := typesOf((*first).Fields)
	for i, open := range b.untypedColumns(sides[0]) {
		if open && i < len(types) {
			types[i] = nil
		}
	}
	for i, dt := range wanted {
		if dt != nil && i < len(types) {
			types[i] = dt
		}
	}
	before := b.budget.refs
	*second, err = b.queries.SelectStmt(sides[1], types)
	if err != nil {
		return nil, nil, err
	}
	smaller := min(refs, b.budget.refs-before)
	if found := b.retyped(sides, (*first).Fields, (*second).Fields, wanted); found != nil {
		// An enclosing operation may bind this one again. It then starts from these types,
		// or each level would double the work.
		if b.operandTypes == nil {
			b.operandTypes = make(map[*pgquery.SelectStmt][]arrow.DataType)
		}
		b.operandTypes[sides[0]] = found
		b.budget.refs, b.budget.unionRefs = b.budget.refs-refs, b.budget.unionRefs-unionRefs
		*first, err = b.queries.SelectStmt(sides[0], overlaid(found, wanted))
	}
	if err == nil && stmt.Op == pgquery.SetOperation_SETOP_UNION {
		err = b.budget.discountBranch(smaller)
	}
	return left, right, err
}

// overlaid returns the types of base, replaced by those of top that are not nil.
func overlaid(base, top []arrow.DataType) []arrow.DataType {
	types := make([]arrow.DataType, max(len(base), len(top)))
	copy(types, base)
	for i, dt := range top {
		if dt != nil {
			types[i] = dt
		}
	}
	return types
}

// retyped returns the types that the untyped constants of a set operation's first
// side take from the other side. It returns nil if they have these types already.
func (b *setOpBinder) retyped(sides [2]*pgquery.SelectStmt, first, other []arrow.Field, wanted []arrow.DataType) []arrow.DataType {
	types := make([]arrow.DataType, len(other))
	again := false
	typed := b.untypedColumns(sides[1])
	for i, open := range b.untypedColumns(sides[0]) {
		if !open || i >= len(other) || i < len(typed) && typed[i] || i < len(wanted) && wanted[i] != nil {
			continue
		}
		types[i] = other[i].Type
		again = again || i < len(first) && !arrow.TypeEqual(first[i].Type, types[i])
	}
	if !again {
		return nil
	}
	return types
}

// untypedColumns tells which columns of a query are plain constants without a
// type.
func (b *setOpBinder) untypedColumns(stmt *pgquery.SelectStmt) []bool {
	if stmt.Op != pgquery.SetOperation_SETOP_NONE {
		if len(stmt.TargetList) > 0 { // BY NAME
			return nil
		}
		if known, ok := b.untyped[stmt]; ok {
			return known
		}
		out := slices.Clone(b.untypedColumns(stmt.Larg))
		for i, open := range b.untypedColumns(stmt.Rarg) {
			if i < len(out) {
				out[i] = out[i] && open
			}
		}
		if b.untyped == nil {
			b.untyped = make(map[*pgquery.SelectStmt][]bool)
		}
		b.untyped[stmt] = out
		return out
	}
	untyped := func(n *pgquery.Node) bool {
		c := n.GetAConst()
		return c != nil && (c.Isnull || c.GetSval() != nil) || n.GetParamRef() != nil && b.inferred(int(n.GetParamRef().Number))
	}
	var out []bool
	for _, n := range stmt.TargetList {
		out = append(out, untyped(n.GetResTarget().GetVal()))
	}
	if len(stmt.ValuesLists) > 0 {
		out = slices.Repeat([]bool{true}, len(stmt.ValuesLists[0].GetList().GetItems()))
	}
	for rows := range b.Statement().Pieces(b.ctx, stmt.ValuesLists) { // Binding the rows reports their errors.
		for _, row := range rows {
			items := row.GetList().GetItems()
			for i, n := range items[:min(len(items), len(out))] {
				out[i] = out[i] && untyped(n)
			}
		}
	}
	return out
}

// sameColumns projects two queries to columns of common types, under the left
// one's names.
func (b *setOpBinder) sameColumns(what string, all bool, left, right *Output) (l, r planner.Node, err error) {
	width := len(left.Fields)
	projections := [2]*planner.Project{{Input: left.Node}, {Input: right.Node}}
	changed := [2]bool{}
	for i := range width {
		pair := []planner.Expr{ir.Column(i, left.Fields[i]), ir.Column(i, right.Fields[i])}
		for k, side := range []typecheck.Traits{left.Traits(i), right.Traits(i)} {
			b.types.Traits.Set(pair[k], typecheck.Traits{ArrowType: side.ArrowType, Exponent: side.Exponent})
		}
		own := [2]arrow.DataType{left.Fields[i].Type, right.Fields[i].Type}
		if what != "UNION" || !all {
			pair[0] = typecheck.WithoutPadding(pair[0], left.Traits(i), own[1])
			pair[1] = typecheck.WithoutPadding(pair[1], right.Traits(i), own[0])
			pair[1], err = b.types.Aliases.MatchedWith(pair[1], own[0])
			if err != nil {
				return nil, nil, err
			}
		}
		switch {
		case what == "UNION":
			pair, _, err = b.types.UnifyBranches(what, pair, b.neededPlaces(left, i), b.neededPlaces(right, i))
		case pgtypes.IsCharacter(own[0]) && arrow.TypeEqual(own[0], own[1]): // All rows come from the left side, so its length holds.
		default: // INTERSECT and EXCEPT compare the sides, so neither is rounded.
			pair, _, err = b.types.Unify(what, pair)
		}
		if err != nil {
			return nil, nil, err
		}
		for k, e := range pair {
			projections[k].Exprs = append(projections[k].Exprs, e)
			projections[k].Names = append(projections[k].Names, left.Fields[i].Name)
			_, plain := e.(*planner.Column)
			changed[k] = changed[k] || !plain || !sqltype.SameCharacters(e.Type(), own[k])
		}
		changed[1] = changed[1] || right.Fields[i].Name != left.Fields[i].Name
	}
	l, r = projections[0], projections[1]
	if !changed[0] && ir.Width(left.Node) == width {
		l = left.Node
	}
	if !changed[1] && ir.Width(right.Node) == width {
		r = right.Node
	}
	return l, r, nil
}

// combined applies the operation. INTERSECT and EXCEPT find equal rows with semi and anti joins that treat NULLs as
// equal. With ALL, the duplicates of a row are numbered, so that each matches at most one row.
func (b *setOpBinder) combined(op pgquery.SetOperation, all bool, l, r planner.Node) planner.Node {
	width := ir.Width(l)
	if op == pgquery.SetOperation_SETOP_UNION {
		node := planner.Node(&planner.Union{Branches: slices.Concat(unionBranches(l, all), unionBranches(r, all))})
		if !all {
			node = ir.Distinct(node, width)
		}
		return node
	}
	kind := planner.SemiJoin
	if op == pgquery.SetOperation_SETOP_EXCEPT {
		kind = planner.AntiJoin
	}
	keys := width
	if all {
		l, r = numbered(l), numbered(r)
		keys++
	} else {
		l = ir.Distinct(l, width)
	}
	join := &planner.Join{Kind: kind, Left: l, Right: r}
	for i := range keys {
		join.On = append(join.On, planner.JoinKey{Left: i, Right: i, NullSafe: true})
	}
	if all {
		return ir.FirstColumns(join, width)
	}
	return join
}

// unionBranches returns the branches that n adds to a union, so that a long chain stays
// flat. A union that removes duplicates makes the removal within its operand needless.
func unionBranches(n planner.Node, all bool) []planner.Node {
	inner := n
	if a, ok := n.(*planner.Aggregate); ok && !all && isDistinct(a) {
		inner = a.Input
	}
	if u, ok := inner.(*planner.Union); ok {
		return u.Branches
	}
	return []planner.Node{n}
}

// isDistinct reports whether an aggregate only removes the duplicates of its input.
func isDistinct(a *planner.Aggregate) bool {
	for i, column := range a.GroupBy {
		if column != i {
			return false
		}
	}
	return len(a.Calls) == 0 && len(a.GroupBy) == ir.Width(a.Input)
}

// numbered adds a column that numbers the duplicates of each row.
func numbered(n planner.Node) planner.Node {
	w := &planner.Window{Input: n, Calls: []planner.WindowCall{ir.RowNumber()}}
	for i := range n.Schema().NumFields() {
		w.PartitionBy = append(w.PartitionBy, i)
	}
	return w
}
