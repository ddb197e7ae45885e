package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// Joiner joins two FROM entries that are bound already. It binds their condition and merges their scopes.
type Joiner struct {
	*syntax.Reporter
	scalar       *ExprBinder
	types        *typecheck.Checker
	build        *ir.Builder
	decorrelator *decorrelate.Decorrelator
}

// Cross joins two sources without a condition.
func (b *Joiner) Cross(left, right *Source) (*Source, error) {
	s, err := b.Joined(left.Scope, right.Scope, left.Width)
	if err != nil {
		return nil, err
	}
	node := &planner.Join{Kind: planner.CrossJoin, Left: left.Node, Right: right.Node}
	b.decorrelator.NoteJoin(node, planner.CrossJoin, left.Node, right.Node, nil)
	return &Source{node, s, left.Width + right.Width}, nil
}

// joinSources joins two independent sources as j says. A nil j is a comma.
func (b *Joiner) joinSources(kind planner.JoinKind, left, right *Source, j *pgquery.JoinExpr) (*Source, error) {
	names := syntax.Strings(j.GetUsingClause())
	switch {
	case j == nil:
	case j.IsNatural:
		for _, c := range shown(left.Scope.Columns) {
			if len(namesakes(b.Reporter, right.Scope.Columns, c.Name)) > 0 {
				names = append(names, c.Name)
			}
		}
		return b.joinUsing(kind, left, right, names, fromLocation(j.Rarg), false)
	case len(names) > 0:
		return b.joinUsing(kind, left, right, names, fromLocation(j.Rarg), false)
	case j.Quals != nil:
		return b.JoinOn(kind, left, right, j.Quals)
	}
	return b.Cross(left, right)
}

// JoinOn joins two sources on the condition quals.
func (b *Joiner) JoinOn(kind planner.JoinKind, left, right *Source, quals *pgquery.Node) (*Source, error) {
	s, err := b.Joined(left.Scope, right.Scope, left.Width)
	if err != nil {
		return nil, err
	}
	conds, err := b.joinCondition(s, quals, kind)
	if err != nil {
		return nil, err
	}
	plain, hard := decorrelate.SplitConditions(conds)
	if len(hard) > 0 && kind != planner.InnerJoin {
		node, err := b.decorrelator.OuterJoin(kind, left.Node, right.Node, left.Width, right.Width, plain, hard)
		if err != nil {
			return nil, err
		}
		return &Source{node, s.nullExtendedBy(kind, left.Width), left.Width + right.Width}, nil
	}
	node := b.build.Join(kind, left.Node, right.Node, plain)
	b.decorrelator.NoteJoin(node, kind, left.Node, right.Node, plain)
	return b.filtered(&Source{node, s.nullExtendedBy(kind, left.Width), left.Width + right.Width}, hard, quals)
}

// filtered applies conds, which are parts of the ON condition quals of an inner join, to the joined rows.
func (b *Joiner) filtered(joined *Source, conds []planner.Expr, quals *pgquery.Node) (*Source, error) {
	if len(conds) == 0 {
		return joined, nil
	}
	node, err := b.decorrelator.Filter(joined.Node, b.build.Combine("and", conds, syntax.Location(quals)))
	if err != nil {
		return nil, err
	}
	node = ir.FirstColumns(node, joined.Width)
	b.decorrelator.NoteFilter(node, joined.Node, conds)
	return &Source{node, joined.Scope, joined.Width}, nil
}

// joinCondition binds an ON condition, of which it returns the conjuncts.
func (b *Joiner) joinCondition(s *Scope, quals *pgquery.Node, kind planner.JoinKind) ([]planner.Expr, error) {
	if quals == nil {
		return nil, nil
	}
	cond, err := b.scalar.Expr(quals, &ExprContext{Scope: s, Clause: "JOIN conditions", Subqueries: true})
	if err != nil {
		return nil, err
	}
	if cond, err = b.types.ToBoolean(cond, "JOIN/ON"); err != nil {
		return nil, err
	}
	return planner.Conjuncts(cond), nil
}

// joinUsing joins on the equality of columns with the same names. Each such column appears once, at the start of the
// result. It has the left value, the right value in a right join, and whichever exists in a full join. See sharedColumn
// for its type. An ASOF join compares the last pair with >=.
func (b *Joiner) joinUsing(kind planner.JoinKind, left, right *Source, names []string, location int32, asOf bool) (*Source, error) {
	s, err := b.Joined(left.Scope, right.Scope, left.Width)
	if err != nil {
		return nil, err
	}
	var conds []planner.Expr
	var pairs [][2]ScopeColumn
	used := make(map[string]bool, len(names))
	for _, name := range names {
		if used[name] {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, location, "column %q appears twice in USING", name)
		}
		used[name] = true
		l, err := b.usingColumn(left.Scope.Columns, name, "left", location)
		if err != nil {
			return nil, err
		}
		r, err := b.usingColumn(right.Scope.Columns, name, "right", location)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(pairs, func(p [2]ScopeColumn) bool { return p[0].Index == l.Index }) && b.Follows(semantics.PreserveNames) {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, location, "column %q appears twice in USING", name)
		}
		r.Index += left.Width
		b.scalar.names.dependOn(s, l, r)
		op := "="
		if asOf && len(conds) == len(names)-1 {
			op = ">="
		}
		cond, err := b.types.Operators.Compare(op, b.scalar.Columns.Column(joinKey(l, r), location), b.scalar.Columns.Column(joinKey(r, l), location), location)
		if err != nil {
			return nil, err
		}
		conds = append(conds, cond)
		pairs = append(pairs, [2]ScopeColumn{l, r})
	}
	out := &Source{Scope: s.nullExtendedBy(kind, left.Width), Width: left.Width + right.Width}
	if !asOf {
		out.Node = b.build.Join(kind, left.Node, right.Node, conds)
		b.decorrelator.NoteJoin(out.Node, kind, left.Node, right.Node, conds)
	} else {
		out.Node, err = b.decorrelator.AsOfJoin(kind, left.Node, right.Node, conds, false, location)
		if err != nil {
			return nil, err
		}
	}
	if asOf || b.Follows(semantics.DuckDBColumns) { // The left columns keep their places, as in DuckDB.
		out.Scope.Columns = slices.DeleteFunc(slices.Clone(out.Scope.Columns), func(c ScopeColumn) bool {
			return slices.ContainsFunc(pairs, func(p [2]ScopeColumn) bool { return c.Index == p[1].Index })
		})
		for _, pair := range pairs {
			at := slices.IndexFunc(out.Scope.Columns, func(c ScopeColumn) bool { return c.Index == pair[0].Index })
			out.Scope.Columns[at], err = b.mergedColumn(kind, out, pair[0], pair[1], location)
			if err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	var merged []ScopeColumn
	for _, pair := range pairs {
		column, err := b.sharedColumn(kind, out, pair[0], pair[1], location)
		if err != nil {
			return nil, err
		}
		merged = append(merged, column)
	}
	for _, c := range out.Scope.Columns {
		if !slices.ContainsFunc(pairs, func(p [2]ScopeColumn) bool { return c.Index == p[0].Index || c.Index == p[1].Index }) {
			merged = append(merged, c)
		}
	}
	out.Scope.Columns = merged
	return out, nil
}

// mergedColumn is the one column that stands for two joined by USING. As in DuckDB, it has the type of its side.
func (b *Joiner) mergedColumn(kind planner.JoinKind, out *Source, l, r ScopeColumn, location int32) (ScopeColumn, error) {
	switch kind {
	case planner.RightJoin:
		r.Name = l.Name
		return r, nil
	case planner.FullJoin:
	default:
		return l, nil
	}
	schema := out.Node.Schema()
	side := func(c ScopeColumn) planner.Expr {
		if c.conversion != nil {
			c.Null = schema.Field(c.Index).Nullable
			return c.converted()
		}
		return b.types.Aliases.Retype(planner.ColumnOf(schema, c.Index), c.Type)
	}
	args, _, err := b.types.Unify("USING", []planner.Expr{side(l), side(r)})
	if err != nil {
		return ScopeColumn{}, err
	}
	value, err := b.types.Call("coalesce", args, location)
	if err != nil {
		return ScopeColumn{}, err
	}
	p := ir.Identity(out.Node)
	p.Exprs, p.Names = append(p.Exprs, value), append(p.Names, l.Name)
	out.Node = p
	out.Width++
	return ScopeColumn{Name: l.Name, Index: out.Width - 1, Type: value.Type(), Null: value.Nullable(), traits: commonTraits(l, r)}, nil
}

func (b *Joiner) usingColumn(columns []ScopeColumn, name, side string, location int32) (ScopeColumn, error) {
	name, err := b.MatchColumn(name, -1, NamesOf(columns))
	if err != nil {
		return ScopeColumn{}, b.WithLocation(err, location)
	}
	switch matches := find(columns, name); len(matches) {
	case 1:
		return matches[0], nil
	case 0:
		return ScopeColumn{}, b.ErrorAt(sqlstate.UndefinedColumn, location, "column %q of USING does not exist in the %s table", name, side)
	}
	return ScopeColumn{}, b.ErrorAt(sqlstate.AmbiguousColumn, location, "column %q of USING is ambiguous in the %s table", name, side)
}

// joinLateral decorrelates right and joins it. quals is the ON condition, nil for none.
func (b *Joiner) joinLateral(kind planner.JoinKind, left, right *Source, outer *decorrelate.OuterRefs, quals *pgquery.Node) (*Source, error) {
	s, err := b.Joined(left.Scope, right.Scope, left.Width)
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
	joined, err := b.decorrelator.Lateral(kind, left.Node, right.Node, right.Width, outer, plain)
	if err != nil {
		return nil, err
	}
	return b.filtered(&Source{joined, s.nullExtendedBy(kind, left.Width), left.Width + right.Width}, hard, quals)
}

// checkLateral refuses the joins in which a function cannot read the left side.
func (b *Joiner) checkLateral(kind planner.JoinKind, j *pgquery.JoinExpr, location int32) error {
	switch {
	case kind == planner.RightJoin || kind == planner.FullJoin:
		return b.ErrorAt(sqlstate.InvalidColumnReference, location, "a function on the right of a RIGHT or FULL JOIN cannot read the left side").
			WithHint("Use an INNER or LEFT JOIN.")
	case j.GetIsNatural() || len(j.GetUsingClause()) > 0:
		return b.Unsupported(location, "LATERAL in a join with USING or NATURAL")
	}
	return nil
}

// Joined is the scope of left and right side by side.
func (b *Joiner) Joined(left, right *Scope, width int) (*Scope, error) {
	out := &Scope{
		Relations: append([]*Relation(nil), left.Relations...),
		Columns:   append([]ScopeColumn(nil), left.Columns...),
	}
	for _, r := range right.Relations {
		for _, l := range left.Relations {
			if r.Alias != "" && l.Alias == r.Alias && (l.Schema == r.Schema || l.Schema == "" || r.Schema == "") {
				return nil, b.ErrorAt(sqlstate.DuplicateAlias, r.Location, "the table name %q is used more than once", r.Alias).
					WithHint("Give one of them another alias.")
			}
		}
		moved := *r
		moved.Columns = shifted(r.Columns, width)
		out.Relations = append(out.Relations, &moved)
	}
	out.Columns = append(out.Columns, shifted(right.Columns, width)...)
	return out, nil
}

// nullExtendedBy returns the scope of a join of the given kind, in which the columns of a null-extended side are nullable.
func (s *Scope) nullExtendedBy(kind planner.JoinKind, width int) *Scope {
	left := kind == planner.RightJoin || kind == planner.FullJoin
	right := kind == planner.LeftJoin || kind == planner.FullJoin
	if !left && !right {
		return s
	}
	isFilled := func(c ScopeColumn) bool { return c.Index < width && left || c.Index >= width && right }
	fill := func(columns []ScopeColumn) []ScopeColumn {
		out := append([]ScopeColumn(nil), columns...)
		for i := range out {
			if isFilled(out[i]) {
				out[i].Null = true
			}
		}
		return out
	}
	out := &Scope{Columns: fill(s.Columns)}
	for _, r := range s.Relations {
		filled := *r
		filled.Columns = fill(r.Columns)
		filled.nullExtended = r.nullExtended || slices.ContainsFunc(r.Columns, isFilled)
		out.Relations = append(out.Relations, &filled)
	}
	return out
}
