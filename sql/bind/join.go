package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// cross joins two sources without a condition.
func (b *binder) cross(left, right *source) (*source, error) {
	s, err := b.joined(left.scope, right.scope, left.width)
	if err != nil {
		return nil, err
	}
	node := &planner.Join{Kind: planner.CrossJoin, Left: left.node, Right: right.node}
	return &source{node, s, left.width + right.width}, nil
}

// join binds a JOIN of any spelling. Unless before is nil, its first entry is
// crossed with that.
func (b *binder) join(j *pgquery.JoinExpr, before *source) (*source, error) {
	if err := b.OnlyFields(j, "jointype", "is_natural", "larg", "rarg", "using_clause", "quals"); err != nil {
		return nil, err
	}
	kind := planner.InnerJoin
	switch j.Jointype {
	case pgquery.JoinType_JOIN_INNER:
	case pgquery.JoinType_JOIN_LEFT:
		kind = planner.LeftJoin
	case pgquery.JoinType_JOIN_RIGHT:
		kind = planner.RightJoin
	case pgquery.JoinType_JOIN_FULL:
		kind = planner.FullJoin
	default:
		return nil, b.Unsupported(fromLocation(j.Rarg), "this kind of join")
	}
	left, err := b.firstItem(j.Larg, before)
	if err != nil {
		return nil, err
	}
	if isLateral(j.Rarg) {
		return b.lateral(kind, left, j.Rarg, j)
	}
	right, err := b.fromItem(j.Rarg)
	if err != nil {
		return nil, err
	}
	return b.joinSources(kind, left, right, j)
}

// joinSources joins two independent sources as j says. A nil j is a comma.
func (b *binder) joinSources(kind planner.JoinKind, left, right *source, j *pgquery.JoinExpr) (*source, error) {
	names := syntax.Strings(j.GetUsingClause())
	switch {
	case j == nil:
	case j.IsNatural:
		for _, c := range left.scope.columns {
			if len(find(right.scope.columns, c.name)) > 0 {
				names = append(names, c.name)
			}
		}
		return b.joinUsing(kind, left, right, names, fromLocation(j.Rarg))
	case len(names) > 0:
		return b.joinUsing(kind, left, right, names, fromLocation(j.Rarg))
	case j.Quals != nil:
		return b.joinOn(kind, left, right, j.Quals)
	}
	return b.cross(left, right)
}

// firstItem binds the first entry of a JOIN tree, crossed with what is before it.
func (b *binder) firstItem(n *pgquery.Node, before *source) (*source, error) {
	if before == nil {
		return b.fromItem(n)
	}
	if j := n.GetJoinExpr(); j != nil {
		return b.join(j, before)
	}
	if isLateral(n) {
		return b.lateral(planner.CrossJoin, before, n, nil)
	}
	first, err := b.fromItem(n)
	if err != nil {
		return nil, err
	}
	return b.cross(before, first)
}

// fromLocation is where a FROM entry starts, as well as it is known.
func fromLocation(n *pgquery.Node) int32 {
	if j := n.GetJoinExpr(); j != nil {
		return fromLocation(j.Larg)
	}
	return syntax.Location(n)
}

func (b *binder) joinOn(kind planner.JoinKind, left, right *source, quals *pgquery.Node) (*source, error) {
	s, err := b.joined(left.scope, right.scope, left.width)
	if err != nil {
		return nil, err
	}
	conds, err := b.joinCondition(s, quals, kind)
	if err != nil {
		return nil, err
	}
	plain, hard := decorrelate.SplitConditions(conds)
	if len(hard) > 0 && kind != planner.InnerJoin {
		node, err := b.decorrelator.OuterJoin(kind, left.node, right.node, left.width, right.width, plain, hard)
		if err != nil {
			return nil, err
		}
		return &source{node, s.filledBy(kind, left.width), left.width + right.width}, nil
	}
	out := &source{b.build.Join(kind, left.node, right.node, plain), s.filledBy(kind, left.width), left.width + right.width}
	if len(hard) == 0 {
		return out, nil
	}
	if out.node, err = b.decorrelator.Filter(out.node, b.build.Combine("and", hard, syntax.Location(quals))); err != nil {
		return nil, err
	}
	out.node = ir.FirstColumns(out.node, out.width)
	return out, nil
}

// joinCondition binds an ON condition, of which it returns the conjuncts.
func (b *binder) joinCondition(s *scope, quals *pgquery.Node, kind planner.JoinKind) ([]planner.Expr, error) {
	if quals == nil {
		return nil, nil
	}
	cond, err := b.scalar.expr(quals, &exprContext{scope: s, clause: "JOIN conditions", subqueries: true})
	if err != nil {
		return nil, err
	}
	if cond, err = b.types.ToBoolean(cond, "JOIN/ON"); err != nil {
		return nil, err
	}
	return ir.Conjuncts(cond), nil
}

// filledBy is the scope of a join of the given kind: the columns of a side that
// it fills in may be NULL.
func (s *scope) filledBy(kind planner.JoinKind, width int) *scope {
	left := kind == planner.RightJoin || kind == planner.FullJoin
	right := kind == planner.LeftJoin || kind == planner.FullJoin
	if !left && !right {
		return s
	}
	isFilled := func(c scopeColumn) bool { return c.index < width && left || c.index >= width && right }
	fill := func(columns []scopeColumn) []scopeColumn {
		out := append([]scopeColumn(nil), columns...)
		for i := range out {
			if isFilled(out[i]) {
				out[i].null = true
			}
		}
		return out
	}
	out := &scope{columns: fill(s.columns)}
	for _, r := range s.relations {
		filled := *r
		filled.columns = fill(r.columns)
		filled.nullExtended = r.nullExtended || slices.ContainsFunc(r.columns, isFilled)
		out.relations = append(out.relations, &filled)
	}
	return out
}

// joinUsing joins on the equality of like-named columns, which stand first
// and once in the result: the left one's, the right one's of a right join, and
// whichever there is of a full join.
func (b *binder) joinUsing(kind planner.JoinKind, left, right *source, names []string, location int32) (*source, error) {
	s, err := b.joined(left.scope, right.scope, left.width)
	if err != nil {
		return nil, err
	}
	var conds []planner.Expr
	var pairs [][2]scopeColumn
	used := make(map[string]bool, len(names))
	for _, name := range names {
		if used[name] {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, location, "column %q is twice in USING", name)
		}
		used[name] = true
		l, err := b.usingColumn(left.scope.columns, name, "left", location)
		if err != nil {
			return nil, err
		}
		r, err := b.usingColumn(right.scope.columns, name, "right", location)
		if err != nil {
			return nil, err
		}
		r.index += left.width
		b.scalar.dependOn(s, l, r)
		equal, err := b.types.Compare("=", b.scalar.column(l, location), b.scalar.column(r, location), location)
		if err != nil {
			return nil, err
		}
		conds = append(conds, equal)
		pairs = append(pairs, [2]scopeColumn{l, r})
	}
	out := &source{b.build.Join(kind, left.node, right.node, conds), s.filledBy(kind, left.width), left.width + right.width}
	var merged []scopeColumn
	for _, pair := range pairs {
		column, err := b.mergedColumn(kind, out, pair[0], pair[1], location)
		if err != nil {
			return nil, err
		}
		merged = append(merged, column)
	}
	for _, c := range out.scope.columns {
		if !slices.ContainsFunc(pairs, func(p [2]scopeColumn) bool { return c.index == p[0].index || c.index == p[1].index }) {
			merged = append(merged, c)
		}
	}
	out.scope.columns = merged
	return out, nil
}

// mergedColumn is the one column that stands for two joined by USING.
func (b *binder) mergedColumn(kind planner.JoinKind, out *source, l, r scopeColumn, location int32) (scopeColumn, error) {
	switch kind {
	case planner.RightJoin:
		r.name = l.name
		return r, nil
	case planner.FullJoin:
	default:
		return l, nil
	}
	schema := out.node.Schema()
	args, _, err := b.types.Unify("USING", []planner.Expr{planner.ColumnOf(schema, l.index), planner.ColumnOf(schema, r.index)})
	if err != nil {
		return scopeColumn{}, err
	}
	value, err := b.types.Call("coalesce", args, location)
	if err != nil {
		return scopeColumn{}, err
	}
	p := ir.Identity(out.node)
	p.Exprs, p.Names = append(p.Exprs, value), append(p.Names, l.name)
	out.node = p
	out.width++
	return scopeColumn{l.name, out.width - 1, value.Type(), value.Nullable()}, nil
}

func (b *binder) usingColumn(columns []scopeColumn, name, side string, location int32) (scopeColumn, error) {
	name, err := b.MatchColumn(name, -1, namesOf(columns))
	if err != nil {
		return scopeColumn{}, b.WithLocation(err, location)
	}
	switch matches := find(columns, name); len(matches) {
	case 1:
		return matches[0], nil
	case 0:
		return scopeColumn{}, b.ErrorAt(sqlstate.UndefinedColumn, location, "column %q of USING does not exist in the %s table", name, side)
	}
	return scopeColumn{}, b.ErrorAt(sqlstate.AmbiguousColumn, location, "column %q of USING is ambiguous in the %s table", name, side)
}

// lateral binds a FROM entry that sees the entries to the left of it, and joins it to
// them. j is nil for a comma.
func (b *binder) lateral(kind planner.JoinKind, left *source, n *pgquery.Node, j *pgquery.JoinExpr) (*source, error) {
	r, quals := n.GetRangeSubselect(), j.GetQuals()
	switch {
	case r == nil:
		return b.joinFunctions(kind, left, n.GetRangeFunction(), j)
	case kind == planner.RightJoin || kind == planner.FullJoin:
		return nil, b.Unsupported(fromLocation(n), "LATERAL on the right of a RIGHT or FULL JOIN")
	case j.GetIsNatural() || len(j.GetUsingClause()) > 0:
		return nil, b.Unsupported(fromLocation(n), "LATERAL in a join with USING or NATURAL")
	}
	if err := b.OnlyFields(r, "lateral", "subquery", "alias"); err != nil {
		return nil, err
	}
	sel := r.Subquery.GetSelectStmt()
	if sel == nil {
		return nil, b.UnsupportedNode(r.Subquery, "")
	}
	out, outer, err := b.scalar.nested(&exprContext{scope: left.scope, clause: "FROM"}, func() (*output, error) {
		return b.selectStmt(sel, nil)
	})
	if err != nil {
		return nil, err
	}
	right, err := b.subquery(out, &relation{location: -1}, r.Alias)
	if err != nil {
		return nil, err
	}
	if !decorrelate.Correlated(out.node) {
		return b.joinSources(kind, left, right, j)
	}
	return b.joinLateral(kind, left, right, outer, quals)
}

// joinLateral decorrelates right and joins it. quals is the ON condition, nil for none.
func (b *binder) joinLateral(kind planner.JoinKind, left, right *source, outer *decorrelate.OuterRefs, quals *pgquery.Node) (*source, error) {
	s, err := b.joined(left.scope, right.scope, left.width)
	if err != nil {
		return nil, err
	}
	conds, err := b.joinCondition(s, quals, kind)
	if err != nil {
		return nil, err
	}
	plain, hard := decorrelate.SplitConditions(conds)
	if len(hard) > 0 && kind != planner.InnerJoin {
		return nil, b.Unsupported(syntax.Location(quals), "a subquery in the condition of an outer join with LATERAL")
	}
	node, rows, pairs, err := b.decorrelator.Lateral(left.node, right.node, outer)
	if err != nil {
		return nil, err
	}
	joined := b.build.Join(kind, node, rows, append(pairs, plain...))
	width := left.width + right.width
	result := &source{ir.FirstColumns(joined, width), s.filledBy(kind, left.width), width}
	if len(hard) == 0 {
		return result, nil
	}
	if result.node, err = b.decorrelator.Filter(result.node, b.build.Combine("and", hard, syntax.Location(quals))); err != nil {
		return nil, err
	}
	result.node = ir.FirstColumns(result.node, width)
	return result, nil
}

// hasLateral reports whether a JOIN tree has a LATERAL entry, which may refer to
// FROM entries before the tree.
func hasLateral(n *pgquery.Node) bool {
	if j := n.GetJoinExpr(); j != nil {
		return hasLateral(j.Larg) || hasLateral(j.Rarg)
	}
	return isLateral(n)
}

// isLateral reports whether a FROM entry may read the entries before it. A function needs
// no keyword for that.
func isLateral(n *pgquery.Node) bool {
	return n.GetRangeSubselect().GetLateral() || n.GetRangeFunction() != nil && syntax.NamesColumn(n)
}

// startsFrom reports whether a JOIN tree keeps all rows of its first entry next
// to those before it: then it may as well begin with these.
func startsFrom(j *pgquery.JoinExpr) bool {
	if len(j.UsingClause) > 0 || j.IsNatural || j.Jointype != pgquery.JoinType_JOIN_INNER && j.Jointype != pgquery.JoinType_JOIN_LEFT {
		return false
	}
	inner := j.Larg.GetJoinExpr()
	return inner == nil || startsFrom(inner)
}

// joined is the scope of left and right side by side.
func (b *binder) joined(left, right *scope, width int) (*scope, error) {
	out := &scope{
		relations: append([]*relation(nil), left.relations...),
		columns:   append([]scopeColumn(nil), left.columns...),
	}
	for _, r := range right.relations {
		for _, l := range left.relations {
			if r.alias != "" && l.alias == r.alias && (l.schema == r.schema || l.schema == "" || r.schema == "") {
				return nil, b.ErrorAt(sqlstate.DuplicateAlias, r.location, "the table name %q is used more than once", r.alias).
					WithHint("Give one of them another alias.")
			}
		}
		moved := *r
		moved.columns = shifted(r.columns, width)
		out.relations = append(out.relations, &moved)
	}
	out.columns = append(out.columns, shifted(right.columns, width)...)
	return out, nil
}
