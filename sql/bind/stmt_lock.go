package bind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sqlstate"
)

// LockRows is a SELECT FOR UPDATE. The columns of Source are those of Schema, and then the
// tablet and the id of the row of Table.
type LockRows struct {
	Table  *catalog.Table
	Source planner.Node
	Schema *arrow.Schema
	NoWait bool
}

func (*LockRows) explainable() {}

func (l *LockRows) substitute(s *substitution) (Statement, error) {
	out := *l
	var err error
	out.Source, err = s.node(l.Source)
	return &out, err
}

func (b *binder) lockRows(stmt *pgquery.SelectStmt) (*LockRows, error) {
	if len(stmt.FromClause) != 1 || stmt.FromClause[0].GetRangeVar() == nil || len(stmt.LockingClause) > 1 {
		return nil, b.Unsupported(-1, "FOR UPDATE of anything but one table").WithHint("Name one table in FROM, and the others in subqueries.")
	}
	clause := stmt.LockingClause[0].GetLockingClause()
	switch {
	case clause.Strength < pgquery.LockClauseStrength_LCS_FORNOKEYUPDATE:
		return nil, b.Unsupported(-1, "FOR SHARE").WithHint("Use FOR UPDATE.")
	case clause.WaitPolicy == pgquery.LockWaitPolicy_LockWaitSkip:
		return nil, b.Unsupported(-1, "SKIP LOCKED").WithHint("Use NOWAIT, or wait for the lock.")
	}
	restore, err := b.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	from, t, err := b.targetScan(stmt.FromClause[0].GetRangeVar(), privilege.Select|privilege.Update)
	if err != nil {
		return nil, err
	}
	for _, n := range clause.LockedRels {
		if named := n.GetRangeVar(); named.Relname != from.Scope.Relations[0].Alias {
			return nil, b.ErrorAt(sqlstate.UndefinedTable, named.Location, "relation %q in FOR UPDATE is not in FROM", named.Relname)
		}
	}
	location := (&change{table: t}).location()
	out, err := b.SelectLocking(stmt, from, location)
	if err != nil {
		return nil, err
	}
	schema := arrow.NewSchema(out.Fields[:len(out.Fields)-len(location)], nil)
	if schema.NumFields() == 0 {
		return nil, b.Unsupported(-1, "a SELECT without output columns")
	}
	return &LockRows{Table: t, Source: b.Build.WithCTEs(out.Node), Schema: schema, NoWait: clause.WaitPolicy == pgquery.LockWaitPolicy_LockWaitError}, nil
}
