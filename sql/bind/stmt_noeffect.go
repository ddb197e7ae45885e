package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).unlisten)
}

// NoEffect is a statement about something that no session has. Pools and frameworks send these.
type NoEffect struct{}

func (n *NoEffect) substitute(*substitution) (Statement, error) { return n, nil }

// unlisten has nothing to do, because LISTEN is refused.
func (b *sessionBinder) unlisten(*pgquery.UnlistenStmt) (*NoEffect, error) { return &NoEffect{}, nil }
