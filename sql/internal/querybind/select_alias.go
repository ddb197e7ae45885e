package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// maxAliasDepth bounds a chain of aliases in which each names the one before it.
const maxAliasDepth = 64

// aliasCost is what one use of an alias counts towards maxBoundExprs. Uses can double at each level.
const aliasCost = 64

// selectAlias binds the expression whose alias is the first part of a name, as if the expression were written in place
// of the name. It returns nil if neither this query nor an outer query has that alias.
func (b *ExprBinder) selectAlias(ref *pgquery.ColumnRef, c *ExprContext) (planner.Expr, error) {
	names := aliasNames(c.aliases)
	name, err := b.MatchColumn(ref.Fields[0].GetString_().GetSval(), ref.Location, names)
	at := slices.Index(names, name)
	switch {
	case err != nil, name == "":
		return nil, err
	case at < 0:
		return b.outerAlias(ref, name)
	case slices.Contains(names[at+1:], name):
		return nil, b.ErrorAt(sqlstate.AmbiguousColumn, ref.Location, "%q names several output columns", name)
	case len(b.aliasUses) == maxAliasDepth:
		return nil, b.ErrorAt(sqlstate.ProgramLimitExceeded, ref.Location, "aliases refer to each other more than %d levels deep", maxAliasDepth).
			WithHint("Compute some of them in a subquery in FROM.")
	}
	if err := b.step(aliasCost); err != nil {
		return nil, err
	}
	earlier := *c
	earlier.aliases, earlier.outputs, earlier.ungrouped = c.aliases[:at], nil, nil
	b.aliasUses = append(b.aliasUses, ref)
	entry := c.aliases[at].GetResTarget().Val
	e, err := b.Expr(entry, &earlier)
	b.aliasUses = b.aliasUses[:len(b.aliasUses)-1]
	if err != nil {
		return nil, err
	}
	if e, err = b.types.DefaultToText(e); err != nil {
		return nil, err
	}
	return b.Columns.groupingSets[c.Scope].output(entry, e), nil
}

// hidingAlias applies selectAlias to a name in HAVING that is an alias, and is also either an ungrouped column or an
// ambiguous column name. It returns nil for other names.
func (b *ExprBinder) hidingAlias(ref *pgquery.ColumnRef, c *ExprContext) (planner.Expr, error) {
	if c.ungrouped == nil || len(ref.Fields) != 1 || ref.Fields[0].GetString_() == nil {
		return nil, nil
	}
	names := aliasNames(c.aliases)
	if name, _ := b.MatchColumn(ref.Fields[0].GetString_().Sval, ref.Location, names); !slices.Contains(names, name) {
		return nil, nil
	}
	e, err := b.Columns.ownColumn(ref, c.Scope)
	if column, ok := e.(*planner.Column); ok && c.ungrouped(column) || sqlstate.CodeOf(err) == sqlstate.AmbiguousColumn {
		return b.selectAlias(ref, c)
	}
	return nil, nil
}

// aliasNames returns the alias of each entry of a select list, or "".
func aliasNames(entries []*pgquery.Node) []string {
	names := make([]string, len(entries))
	for i, n := range entries {
		if t := n.GetResTarget(); !syntax.EndsInStar(t.Val) {
			names[i] = t.Name
		}
	}
	return names
}

// outerAlias is like selectAlias for the outer query of a subquery.
func (b *ExprBinder) outerAlias(ref *pgquery.ColumnRef, name string) (planner.Expr, error) {
	f := b.Columns.frame
	if f == nil || f.context == nil {
		return nil, nil
	}
	b.Columns.frame = f.outer
	e, err := b.selectAlias(ref, f.context)
	b.Columns.frame = f
	if e == nil || err != nil {
		return nil, err
	}
	if decorrelate.HasSubquery(e) || typecheck.HasSet(e) || planner.ContainsExpr(e, isWindow) {
		return nil, b.Unsupported(ref.Location, "in a subquery, the alias %q of a subquery, a window function or a set", name).
			WithHint("Compute it in a subquery in FROM.")
	}
	return b.At(f.refs.Ref(e, name), ref.Location), nil
}

// repeatable returns a bound call unchanged, unless it is volatile and lies within the expression of an alias. That is
// an error, because the expression is evaluated again for each use.
func (b *ExprBinder) repeatable(call planner.Expr, err error) (planner.Expr, error) {
	if err != nil || len(b.aliasUses) == 0 || !planner.IsVolatile(call) {
		return call, err
	}
	use := b.aliasUses[0]
	return nil, b.Unsupported(use.Location, "referring to the alias %q of a volatile expression", use.Fields[0].GetString_().GetSval()).
		WithHint("Compute it in a subquery in FROM.")
}
