package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).unlisten)
	registerOn((*binder).session, (*sessionBinder).setConstraints)
}

// NoEffect is a statement about something that no session has. Pools and frameworks send these.
type NoEffect struct{}

func (n *NoEffect) substitute(*substitution) (Statement, error) { return n, nil }

// unlisten has nothing to do, because LISTEN is refused.
func (b *sessionBinder) unlisten(*pgquery.UnlistenStmt) (*NoEffect, error) { return &NoEffect{}, nil }

// setConstraints has nothing to do, because ALL stands for the deferrable constraints, and DEFERRABLE is refused.
func (b *sessionBinder) setConstraints(stmt *pgquery.ConstraintsSetStmt) (*NoEffect, error) {
	if len(stmt.Constraints) > 0 {
		return nil, b.Unsupported(stmt.Constraints[0].GetRangeVar().GetLocation(), "SET CONSTRAINTS with a name").
			WithHint("Every constraint is checked by each statement.")
	}
	return &NoEffect{}, nil
}
