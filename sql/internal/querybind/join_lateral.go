package querybind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// firstItem binds the first entry of a JOIN tree, crossed with what is before it.
func (b *Binder) firstItem(n *pgquery.Node, before *Source) (*Source, error) {
	if before == nil {
		return b.FromItem(n)
	}
	if j := n.GetJoinExpr(); j != nil {
		return b.join(j, before)
	}
	if isLateral(n) {
		return b.lateral(planner.CrossJoin, before, n, nil)
	}
	first, err := b.FromItem(n)
	if err != nil {
		return nil, err
	}
	return b.Joins.Cross(before, first)
}

// fromLocation returns the best known location of the start of a FROM entry.
func fromLocation(n *pgquery.Node) int32 {
	if j := n.GetJoinExpr(); j != nil {
		return fromLocation(j.Larg)
	}
	return syntax.Location(n)
}

// lateral binds a FROM entry that sees the entries to the left of it, and joins it to
// them. j is nil for a comma.
func (b *Binder) lateral(kind planner.JoinKind, left *Source, n *pgquery.Node, j *pgquery.JoinExpr) (*Source, error) {
	r, quals := n.GetRangeSubselect(), j.GetQuals()
	switch {
	case r == nil:
		return b.joinFunctions(kind, left, n, j)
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
	out, outer, err := b.Scalar.Columns.nested(&ExprContext{Scope: left.Scope, Clause: "FROM"}, func() (*Output, error) {
		return b.SelectStmt(sel, nil)
	})
	if err != nil {
		return nil, err
	}
	right, err := b.Resolver.subquery(out, &Relation{Location: -1}, r.Alias)
	if err != nil {
		return nil, err
	}
	left, right = markPresence(b, kind, left, right)
	if !decorrelate.Correlated(out.Node) {
		return b.Joins.joinSources(kind, left, right, j)
	}
	return b.Joins.joinLateral(kind, left, right, outer, quals)
}

// impliedLateral is lateral for a subquery without the keyword, which DuckDB's dialect does not need. failure is the error
// of binding it alone, and is returned if the entries to the left do not mend it.
func (b *Binder) impliedLateral(kind planner.JoinKind, left *Source, n *pgquery.Node, j *pgquery.JoinExpr, failure error) (*Source, error) {
	code := sqlstate.CodeOf(failure)
	lacksName := code == sqlstate.UndefinedColumn || code == sqlstate.UndefinedTable
	if !lacksName || n.GetRangeSubselect() == nil || !b.FollowsDuckDB() {
		return nil, failure
	}
	joined, err := b.lateral(kind, left, n, j)
	if err != nil {
		return nil, failure
	}
	return joined, syntax.AdmitForm(b.Reporter, fromLocation(n), "a lateral subquery without LATERAL")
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
	isFunction := n.GetJsonTable() != nil || n.GetRangeFunction() != nil && fileCall(n.GetRangeFunction()) == nil
	return n.GetRangeSubselect().GetLateral() || isFunction && (syntax.NamesColumn(n) || passesKeyword(n))
}

// passesKeyword reports whether an argument of a function in FROM has a keyword that may stand for a column. The
// functions that take a moment of a table's history need constants, so the timestamps do not count.
func passesKeyword(n *pgquery.Node) bool {
	if r := n.GetRangeFunction(); r != nil && syntax.ValueKeyword(r.Functions[0].GetList().GetItems()[0]) != "" {
		return false
	}
	return slices.ContainsFunc(syntax.ValueKeywords(n), func(k *pgquery.Node) bool { return !strings.HasSuffix(syntax.ValueKeyword(k), "timestamp") })
}

// startsFrom reports whether the FROM entries before a JOIN tree can be cross-joined with its first entry instead of
// with its result. That holds for inner and left joins without USING or NATURAL.
func startsFrom(j *pgquery.JoinExpr) bool {
	if len(j.UsingClause) > 0 || j.IsNatural || j.Jointype != pgquery.JoinType_JOIN_INNER && j.Jointype != pgquery.JoinType_JOIN_LEFT {
		return false
	}
	inner := j.Larg.GetJoinExpr()
	return inner == nil || startsFrom(inner)
}
