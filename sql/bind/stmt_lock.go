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

// LockRows is a SELECT with a locking clause. The columns of Source are those of Schema, then the
// tablet and the id of the row of Table, and then the Referenced columns.
type LockRows struct {
	Table  *catalog.Table
	Source planner.Node
	Schema *arrow.Schema
	NoWait bool
	// Shared locks conflict only with writes and with locks that are not shared.
	Shared bool
	// SkipLocked skips the rows that cannot be locked at once. LIMIT and OFFSET count only the remaining rows.
	SkipLocked bool

	referenced *[]int // a pointer, because released programs may compare the struct
}

// Referenced returns the ordinals of the columns that foreign keys reference. Only FOR UPDATE has them, because it also
// blocks new rows that would reference the locked rows.
func (l *LockRows) Referenced() []int {
	if l.referenced == nil {
		return nil
	}
	return *l.referenced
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

// replaceLimit returns a copy of a query of one table, in which f has replaced the outermost LIMIT.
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

func (b *binder) lockRows(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (*LockRows, error) {
	for _, n := range stmt.FromClause {
		if at, _ := b.Statement().AsOf(n.GetRangeTableSample()); at != nil {
			return nil, b.Unsupported(n.GetRangeTableSample().Location, "FOR UPDATE or FOR SHARE with AS OF SYSTEM TIME").
				WithHint("Only current rows can be locked. Use AS OF SYSTEM TIME in a subquery.")
		}
	}
	if len(stmt.FromClause) != 1 || stmt.FromClause[0].GetRangeVar() == nil || len(stmt.LockingClause) > 1 {
		return nil, b.Unsupported(-1, "FOR UPDATE of anything but one table").WithHint("Name one table in FROM, and the others in subqueries.")
	}
	clause := stmt.LockingClause[0].GetLockingClause()
	restore, err := b.CTEs.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	from, t, err := b.targetScan(stmt.FromClause[0].GetRangeVar(), privilege.Select|privilege.Update)
	if err != nil {
		return nil, err
	}
	policies, err := policiesOf(b, t, stmt.FromClause[0].GetRangeVar().Location, true)
	if err == nil {
		err = policies.restrict(from, privilege.Update)
	}
	if err != nil {
		return nil, err
	}
	for _, n := range clause.LockedRels {
		if named := n.GetRangeVar(); named.Relname != from.Scope.Relations[0].Alias {
			return nil, b.ErrorAt(sqlstate.UndefinedTable, named.Location, "relation %q in FOR UPDATE is not in FROM", named.Relname)
		}
	}
	location := (&change{table: t}).location()
	var referenced []int
	if clause.Strength == pgquery.LockClauseStrength_LCS_FORUPDATE {
		referenced = b.referenced(t, nil)
	}
	for _, at := range referenced {
		location = append(location, querybind.Target{Expr: b.Scalar.Columns.Column(from.Scope.Relations[0].Columns[at].Unguarded(), -1), Name: t.Columns[at].Name})
	}
	out, err := b.SelectLocking(stmt, from, location, wanted)
	if err != nil {
		return nil, err
	}
	schema := arrow.NewSchema(out.Fields[:len(out.Fields)-len(location)], nil)
	if schema.NumFields() == 0 {
		return nil, b.Unsupported(-1, "a SELECT without output columns")
	}
	return &LockRows{
		Table: t, Source: b.Build.WithCTEs(out.Node), Schema: schema, referenced: &referenced,
		Shared:     clause.Strength < pgquery.LockClauseStrength_LCS_FORNOKEYUPDATE,
		NoWait:     clause.WaitPolicy == pgquery.LockWaitPolicy_LockWaitError,
		SkipLocked: clause.WaitPolicy == pgquery.LockWaitPolicy_LockWaitSkip,
	}, nil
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
