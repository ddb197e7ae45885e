package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// meansSemiJoin reports whether SEMI or ANTI before a join, which the grammar read as an alias, must be the keyword.
// That is the case if the condition names the table that the alias would hide. The table then gets its name back.
func (b *Binder) meansSemiJoin(j *pgquery.JoinExpr, left, right *Source) (pgquery.JoinType, bool) {
	kind, name := parse.WithoutSemiAlias(j)
	if name == "" || j.Quals == nil {
		return 0, false
	}
	both, err := b.Joins.Joined(left.Scope, right.Scope, left.Width)
	if err != nil { // The plain join reports the error.
		return 0, false
	}
	defer b.Scalar.Columns.frame.mark()()
	for _, ref := range parse.FindOwn[*pgquery.ColumnRef](j.Quals) {
		if len(ref.Fields) != 2 || ref.Fields[0].GetString_().GetSval() != name {
			continue
		}
		if _, err := b.Scalar.reference(ref, &ExprContext{Scope: both}); sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			last := left.Scope.Relations[len(left.Scope.Relations)-1]
			last.Alias = name
			if last.table != nil && b.Resolver.view != nil && b.Resolver.view.Defining {
				b.Resolver.view.source(b.Statement().Offset(last.Location)).Aliased = false
			}
			return kind, true
		}
	}
	return 0, false
}

// semiJoin binds the right input and the condition of a SEMI JOIN as EXISTS, and of an ANTI JOIN as NOT EXISTS.
func (b *Binder) semiJoin(kind pgquery.JoinType, left *Source, j *pgquery.JoinExpr) (*Source, error) {
	location := fromLocation(j.Rarg)
	rows, outer, err := b.Scalar.Columns.nested(&ExprContext{Scope: left.Scope, Clause: "JOIN conditions", Subqueries: true}, func() (*Output, error) {
		right, err := b.FromItem(j.Rarg)
		if err != nil {
			return nil, err
		}
		if err := b.Joins.checkUnambiguous(left, right, j.Quals); err != nil {
			return nil, err
		}
		conds, err := b.Joins.joinCondition(right.Scope, j.Quals, planner.InnerJoin)
		if err != nil {
			return nil, err
		}
		for _, name := range syntax.Strings(j.UsingClause) {
			cond, err := b.Joins.semiKey(left.Scope, right.Scope, name, location)
			if err != nil {
				return nil, err
			}
			conds = append(conds, cond)
		}
		node, err := b.Decorrelator.Where(right.Node, b.Build.Combine("and", conds, location))
		return &Output{Node: node}, err
	})
	if err != nil {
		return nil, err
	}
	cond := b.At(decorrelate.Exists(rows.Node, outer), location)
	if kind == pgquery.JoinType_JOIN_ANTI {
		if cond, err = b.Build.Predicate("not", location, false, cond); err != nil {
			return nil, err
		}
	}
	node, err := b.Decorrelator.Filter(left.Node, cond)
	if err != nil {
		return nil, err
	}
	return &Source{ir.FirstColumns(node, left.Width), left.Scope, left.Width}, nil
}

// semiKey compares a column of USING within the subquery that stands for the right input.
func (b *Joiner) semiKey(left, right *Scope, name string, location int32) (planner.Expr, error) {
	l, err := b.usingColumn(left.Columns, name, "left", location)
	if err != nil {
		return nil, err
	}
	r, err := b.usingColumn(right.Columns, name, "right", location)
	if err != nil {
		return nil, err
	}
	columns := &b.scalar.Columns
	b.scalar.names.dependOn(left, l)
	b.scalar.names.dependOn(right, r)
	return b.types.Operators.Compare("=", b.At(columns.frame.refs.Ref(columns.Column(l, location), name), location), columns.Column(r, location), location)
}

// checkUnambiguous refuses a name in a condition that both inputs have. In a subquery it would mean the right one.
func (b *Joiner) checkUnambiguous(left, right *Source, quals *pgquery.Node) error {
	both, err := b.Joined(left.Scope, right.Scope, left.Width)
	if err != nil || quals == nil {
		return err
	}
	for _, ref := range parse.FindOwn[*pgquery.ColumnRef](quals) {
		if _, err := b.scalar.Columns.ownColumn(ref, both); sqlstate.CodeOf(err) == sqlstate.AmbiguousColumn {
			return err
		}
	}
	return nil
}
