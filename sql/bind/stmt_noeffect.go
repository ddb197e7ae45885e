package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).unlisten)
	registerOn((*binder).session, (*sessionBinder).load)
	registerOn((*binder).session, (*sessionBinder).checkpoint)
}

// NoEffect is a statement about something that no session has. Pools and frameworks send these.
type NoEffect struct{}

func (n *NoEffect) substitute(*substitution) (Statement, error) { return n, nil }

// unlisten has nothing to do, because LISTEN is refused.
func (b *sessionBinder) unlisten(*pgquery.UnlistenStmt) (*NoEffect, error) { return &NoEffect{}, nil }

// checkpoint has nothing to do in DuckDB's dialect, where scripts run it to make their changes durable.
func (b *sessionBinder) checkpoint(*pgquery.CheckPointStmt) (*NoEffect, error) {
	if !b.Semantics.Has(semantics.DuckDBListings) {
		return nil, b.UnsupportedNode(b.Statement().Tree, "the statement ")
	}
	return &NoEffect{}, nil
}

// load accepts the extensions of DuckDB whose subject is built into Skein.
func (b *sessionBinder) load(s *pgquery.LoadStmt) (*NoEffect, error) {
	if slices.Contains(DuckDBExtensions(), s.Filename) {
		return &NoEffect{}, nil
	}
	return nil, b.Unsupported(-1, "the statement LOAD").WithHint("Skein has no loadable extensions. JSON, Parquet, Excel, S3, Delta Lake and Iceberg are built in.")
}
