package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/parse"
)

// join binds any form of JOIN. Unless before is nil, the join's first entry is cross-joined with before.
func (b *Binder) join(j *pgquery.JoinExpr, before *Source) (*Source, error) {
	if err := b.OnlyFields(j, "jointype", "is_natural", "larg", "rarg", "using_clause", "quals", "rtindex", "alias", "join_using_alias"); err != nil {
		return nil, err
	}
	joined, err := b.joinEntries(j, before)
	if err != nil || j.Alias == nil && j.JoinUsingAlias == nil {
		return joined, err
	}
	return b.Joins.nameJoin(j, joined, before)
}

// joinEntries is join without the aliases.
func (b *Binder) joinEntries(j *pgquery.JoinExpr, before *Source) (*Source, error) {
	kind := planner.InnerJoin
	switch j.Jointype {
	case pgquery.JoinType_JOIN_INNER, pgquery.JoinType_JOIN_SEMI, pgquery.JoinType_JOIN_ANTI:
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
	if parse.IsPositional(j) {
		return positionalJoin(b, left, j.Rarg)
	}
	if b.isAsOf(j, left) {
		return b.asOfJoin(kind, left, j)
	}
	if j.Jointype == pgquery.JoinType_JOIN_SEMI || j.Jointype == pgquery.JoinType_JOIN_ANTI {
		return b.semiJoin(j.Jointype, left, j)
	}
	if isLateral(j.Rarg) {
		b.noteJoinKindAsAlias(j, left)
		return b.lateral(kind, left, j.Rarg, j)
	}
	right, err := b.FromItem(j.Rarg)
	if err != nil {
		return b.impliedLateral(kind, left, j.Rarg, j, err)
	}
	if semi, ok := b.meansSemiJoin(j, left, right); ok {
		return b.semiJoin(semi, left, j)
	}
	b.noteJoinKindAsAlias(j, left)
	left, right = markPresence(b, kind, left, right)
	return b.Joins.joinSources(kind, left, right, j)
}
