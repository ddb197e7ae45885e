package bind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// LockRows is a SELECT with a locking clause. The columns of Source are those of Schema, and then those of each
// of its Tables. Table, NoWait and Shared describe the first of them.
type LockRows struct {
	Table  *catalog.Table
	Source planner.Node
	Schema *arrow.Schema
	NoWait bool
	// Shared locks conflict only with writes and with locks that are not shared.
	Shared bool
	// SkipLocked skips the rows that cannot be locked at once. LIMIT and OFFSET count only the remaining rows.
	SkipLocked bool
	// Joins says that FROM has several entries, so that a locked row may be part of several result rows.
	Joins bool

	tables *[]LockedTable // a pointer, because released programs may compare the struct
}

// LockedTable is an entry of FROM whose rows a query locks.
type LockedTable struct {
	Table *catalog.Table
	// Column is the column of Source that has the row's tablet. The row's id and the Referenced columns follow.
	Column int
	// Referenced are the ordinals of the columns that foreign keys reference. Only FOR UPDATE has them, because it also
	// blocks new rows that would reference the locked rows.
	Referenced []int
	// These are as in LockRows.
	NoWait, Shared, SkipLocked bool
}

// Tables returns the locked entries of FROM, in the order in which they are locked.
func (l *LockRows) Tables() []LockedTable {
	if l.tables == nil {
		return nil
	}
	return *l.tables
}

// Command returns the statement's name in EXPLAIN.
func (l *LockRows) Command() string {
	command := "SELECT FOR UPDATE"
	if l.Shared {
		command = "SELECT FOR SHARE"
	}
	if l.SkipLocked {
		command += " SKIP LOCKED"
	}
	return command
}

// Bounds returns the statement's OFFSET and LIMIT. Limit is negative if there is none.
func (l *LockRows) Bounds() (offset, limit int64) {
	limit = -1
	replaceLimit(l.Source, func(n *planner.Limit) planner.Node {
		offset, limit = n.Offset, n.Limit
		return n
	})
	return offset, limit
}

// Candidates returns Source without its OFFSET. If Source has a LIMIT or an OFFSET, limit becomes its LIMIT. A negative
// limit stands for none.
func (l *LockRows) Candidates(limit int64) planner.Node {
	return replaceLimit(l.Source, func(n *planner.Limit) planner.Node {
		if limit < 0 {
			return n.Input
		}
		return &planner.Limit{Input: n.Input, Limit: limit}
	})
}

// replaceLimit returns a copy of a locking query, in which f has replaced the outermost LIMIT.
func replaceLimit(node planner.Node, f func(*planner.Limit) planner.Node) planner.Node {
	switch n := node.(type) {
	case *planner.With:
		return &planner.With{Commons: n.Commons, Main: replaceLimit(n.Main, f)}
	case *planner.Project:
		return &planner.Project{Input: replaceLimit(n.Input, f), Exprs: n.Exprs, Names: n.Names}
	case *planner.Limit:
		return f(n)
	}
	return node
}

func (*LockRows) explainable() {}

func (l *LockRows) substitute(s *substitution) (Statement, error) {
	out := *l
	var err error
	out.Source, err = s.node(l.Source)
	return &out, err
}

// lockingQuery binds a SELECT with a locking clause that is a statement of its own.
func lockingQuery(b *binder, stmt *pgquery.SelectStmt) (*LockRows, error) {
	bound, err := b.lockRows(stmt, nil)
	if err == nil && bound.Schema.NumFields() == 0 {
		return nil, b.Unsupported(-1, "a SELECT without output columns")
	}
	return bound, err
}

func (b *binder) lockRows(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (*LockRows, error) {
	restore, err := b.CTEs.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	entries, err := querybind.LockedEntries(b.Binder, stmt)
	if err != nil {
		return nil, err
	}
	tables, scans := make([]LockedTable, len(entries)), map[*pgquery.RangeVar]*querybind.Source{}
	for i, entry := range entries {
		tables[i], scans[entry.Name], err = lockedScan(b, entry)
		if err != nil {
			return nil, err
		}
	}
	from, err := querybind.FromLocking(b.Binder, stmt.FromClause, scans)
	if err != nil {
		return nil, err
	}
	var location []querybind.Target
	for i, entry := range entries {
		rel, err := querybind.LockedRelation(b.Binder, from, entry.Name)
		if err != nil {
			return nil, err
		}
		tables[i].Column, location = len(location), append(location, locationAt(rel.Columns[0].Index+len(tables[i].Table.Columns))...)
		for _, at := range tables[i].Referenced { // ORDER BY must not find these under the names of the columns.
			location = append(location, querybind.Target{Expr: b.Scalar.Columns.Column(rel.Columns[at].Unguarded(), -1), Name: "$referenced"})
		}
	}
	out, err := b.SelectLocking(stmt, from, location, wanted)
	if err != nil {
		return nil, err
	}
	schema := arrow.NewSchema(out.Fields[:len(out.Fields)-len(location)], nil)
	first := tables[0]
	bound := &LockRows{
		Table: first.Table, Source: b.Build.WithCTEs(out.Node), Schema: schema, Shared: first.Shared, NoWait: first.NoWait,
		Joins: from != scans[entries[0].Name], tables: &tables,
	}
	for i := range tables {
		tables[i].Column += schema.NumFields()
		bound.SkipLocked = bound.SkipLocked || tables[i].SkipLocked
	}
	return bound, nil
}

// lockedScan binds the rows of a table that the role may lock.
func lockedScan(b *binder, entry querybind.LockedEntry) (LockedTable, *querybind.Source, error) {
	if err := refuseLockedView(b, entry.Name); err != nil {
		return LockedTable{}, nil, err
	}
	scan, t, err := b.targetScan(entry.Name, privilege.Select|privilege.Update)
	if err != nil {
		return LockedTable{}, nil, err
	}
	locked := LockedTable{
		Table:      t,
		Shared:     entry.Strength < pgquery.LockClauseStrength_LCS_FORNOKEYUPDATE,
		NoWait:     entry.Wait == pgquery.LockWaitPolicy_LockWaitError,
		SkipLocked: entry.Wait == pgquery.LockWaitPolicy_LockWaitSkip,
	}
	if entry.Strength == pgquery.LockClauseStrength_LCS_FORUPDATE {
		locked.Referenced = b.referenced(t, nil)
	}
	policies, err := policiesOf(b, t, entry.Name.Location, true)
	if err == nil {
		err = policies.restrict(scan, privilege.Update)
	}
	return locked, scan, err
}

// refuseLockedView fails if a name is that of a view. It leaves other errors to targetScan.
func refuseLockedView(b *binder, name *pgquery.RangeVar) error {
	const hint = "Lock the table that it reads. In a join, name the other tables after OF."
	switch t, _ := b.Resolver.Table(name); {
	case t == nil || t.View == nil:
		return nil
	case t.Kind() == catalog.KindView:
		return b.Unsupported(name.Location, "FOR UPDATE or FOR SHARE on view %s", t.QualifiedName()).WithHint(hint)
	default:
		return b.ErrorAt(sqlstate.WrongObjectType, name.Location, "cannot lock rows in materialized view %s", t.QualifiedName()).WithHint(hint)
	}
}

// allowLocks lets the subqueries of a statement lock rows.
func (b *binder) allowLocks() {
	b.locks = map[*pgquery.SelectStmt]*LockRows{}
	b.CTEs.AllowLocks(func(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (planner.Node, *arrow.Schema, error) {
		bound, err := b.lockRows(stmt, wanted)
		if err != nil {
			return nil, nil, err
		}
		b.locks[stmt] = bound
		return bound.Source, bound.Schema, nil
	})
}
