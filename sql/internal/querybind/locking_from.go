package querybind

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/parse"
	"skein/sqlstate"
)

// LockedEntry is a table of FROM with the sum of the locking clauses that apply to it.
type LockedEntry struct {
	Name     *pgquery.RangeVar
	Strength pgquery.LockClauseStrength
	Wait     pgquery.LockWaitPolicy
}

// LockedEntries returns the tables that a query locks, in the order in which its clauses name them. The query's WITH
// clause is bound already.
func LockedEntries(b *Binder, stmt *pgquery.SelectStmt) (locked []LockedEntry, _ error) {
	entries := fromEntries(nil, stmt.FromClause...)
	for _, n := range stmt.LockingClause {
		clause := n.GetLockingClause()
		chosen, err := namedEntries(b, entries, clause.LockedRels)
		if err != nil {
			return nil, err
		}
		for _, entry := range chosen {
			name, err := lockableTable(b, entry, len(clause.LockedRels) > 0)
			if err != nil {
				return nil, err
			}
			if at := slices.IndexFunc(locked, func(l LockedEntry) bool { return l.Name == name }); at >= 0 {
				// The strongest lock counts, and NOWAIT takes precedence over SKIP LOCKED.
				locked[at].Strength, locked[at].Wait = max(locked[at].Strength, clause.Strength), max(locked[at].Wait, clause.WaitPolicy)
			} else if name != nil {
				locked = append(locked, LockedEntry{name, clause.Strength, clause.WaitPolicy})
			}
		}
	}
	if locked == nil {
		return nil, b.Unsupported(-1, "FOR UPDATE or FOR SHARE without a table in FROM").WithHint("Move the clause to the query that reads the table.")
	}
	return locked, nil
}

// fromEntries appends the entries of a FROM list. A join follows its two sides.
func fromEntries(list []*pgquery.Node, items ...*pgquery.Node) []*pgquery.Node {
	for _, item := range items {
		if j := item.GetJoinExpr(); j != nil {
			list = fromEntries(list, j.Larg, j.Rarg)
		}
		list = append(list, item)
	}
	return list
}

// namedEntries returns the entries that OF names, or all without OF.
func namedEntries(b *Binder, entries, names []*pgquery.Node) (named []*pgquery.Node, _ error) {
	if len(names) == 0 {
		return entries, nil
	}
	for _, n := range names {
		name := n.GetRangeVar()
		at := slices.IndexFunc(entries, func(entry *pgquery.Node) bool {
			return entryName(entry) == name.Relname && (name.Schemaname == "" || len(entries) == 1)
		})
		switch {
		case at < 0 && name.Schemaname != "":
			return nil, b.ErrorAt(sqlstate.SyntaxError, name.Location, "FOR UPDATE OF takes the names of a join's tables without their schemas")
		case at < 0:
			return nil, b.ErrorAt(sqlstate.UndefinedTable, name.Location, "relation %q in FOR UPDATE is not in FROM", name.Relname)
		}
		named = append(named, entries[at])
	}
	return named, nil
}

func entryName(n *pgquery.Node) string {
	if sample := n.GetRangeTableSample(); sample != nil {
		n = sample.Relation
	}
	alias := cmp.Or(n.GetRangeVar().GetAlias(), n.GetRangeSubselect().GetAlias(), n.GetRangeFunction().GetAlias(), n.GetJsonTable().GetAlias(), n.GetJoinExpr().GetAlias())
	return cmp.Or(alias.GetAliasname(), n.GetRangeVar().GetRelname())
}

// lockableTable returns the table of an entry, or nil for an entry that the clause passes over.
func lockableTable(b *Binder, entry *pgquery.Node, named bool) (*pgquery.RangeVar, error) {
	if at, _ := b.Statement().AsOf(entry.GetRangeTableSample()); at != nil {
		return nil, b.Unsupported(entry.GetRangeTableSample().Location, "FOR UPDATE or FOR SHARE with AS OF SYSTEM TIME").
			WithHint("Only current rows can be locked. Use AS OF SYSTEM TIME in a subquery.")
	}
	switch name, subquery := entry.GetRangeVar(), entry.GetRangeSubselect() != nil; {
	case name != nil && b.CTEs.findCTE(name) == nil:
		return name, nil
	case entry.GetRangeTableSample() != nil, subquery && len(parse.FindAll[*pgquery.RangeVar](entry)) > 0:
		return nil, b.Unsupported(fromLocation(entry), "FOR UPDATE or FOR SHARE of a subquery or a sample").
			WithHint("Name only tables after OF, or move the clause into the subquery.")
	case named && !subquery:
		return nil, b.Unsupported(fromLocation(entry), "FOR UPDATE or FOR SHARE of a join's alias, a function or a WITH query").WithHint("Name only tables after OF.")
	}
	return nil, nil
}

// FromLocking binds a FROM list whose locked tables are bound already, as scans.
func FromLocking(b *Binder, items []*pgquery.Node, scans map[*pgquery.RangeVar]*Source) (*Source, error) {
	for name, scan := range scans {
		scan.Scope.Relations[0].locked = name
	}
	outer := b.locked
	defer func() { b.locked = outer }()
	b.locked = scans
	return b.from(items)
}

// LockedRelation returns one of the scans in the result of FromLocking. Its columns are still adjacent.
func LockedRelation(b *Binder, from *Source, name *pgquery.RangeVar) (*Relation, error) {
	const hint = "Name the other tables after OF, or use an inner join."
	switch at := slices.IndexFunc(from.Scope.Relations, func(r *Relation) bool { return r.locked == name }); {
	case at < 0:
		return nil, b.Unsupported(name.Location, "FOR UPDATE or FOR SHARE of the right side of a semi or anti join").WithHint(hint)
	case from.Scope.Relations[at].nullExtended:
		return nil, b.ErrorAt(sqlstate.FeatureNotSupported, name.Location, "FOR UPDATE or FOR SHARE cannot be applied to the nullable side of an outer join").WithHint(hint)
	default:
		return from.Scope.Relations[at], nil
	}
}
