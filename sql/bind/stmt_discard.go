package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).discard)
}

// Discard drops state of the session. All implies the other fields. DISCARD PLANS sets no field.
type Discard struct{ All, Sequences, Temporary bool }

func (d *Discard) substitute(*substitution) (Statement, error) { return d, nil }

func (b *sessionBinder) discard(stmt *pgquery.DiscardStmt) (*Discard, error) {
	all := stmt.Target == pgquery.DiscardMode_DISCARD_ALL
	return &Discard{
		All:       all,
		Sequences: all || stmt.Target == pgquery.DiscardMode_DISCARD_SEQUENCES,
		Temporary: all || stmt.Target == pgquery.DiscardMode_DISCARD_TEMP,
	}, nil
}
