package bind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/sql/internal/extension"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).unlisten)
	registerOn((*binder).session, (*sessionBinder).load)
	registerDDL((*ddlBinder).checkpoint)
}

// NoEffect is a statement about something that no session has. Pools and frameworks send these.
type NoEffect struct{}

func (n *NoEffect) substitute(*substitution) (Statement, error) { return n, nil }

// unlisten has nothing to do, because LISTEN is refused.
func (b *sessionBinder) unlisten(*pgquery.UnlistenStmt) (*NoEffect, error) { return &NoEffect{}, nil }

// Checkpoint is PostgreSQL's CHECKPOINT, which needs a superuser and has nothing to do.
type Checkpoint struct{}

func (c *Checkpoint) substitute(*substitution) (Statement, error) { return c, nil }

// checkpoint needs no privilege in DuckDB's dialect, where scripts run it to make their changes durable.
func (b *ddlBinder) checkpoint(*pgquery.CheckPointStmt) (Statement, error) {
	if b.Semantics.Has(semantics.DuckDBListings) {
		return &NoEffect{}, nil
	}
	b.notice("CHECKPOINT has no effect: each commit is durable when it returns")
	return &Checkpoint{}, nil
}

// load accepts plpgsql, and the extensions of DuckDB whose subject is built into Skein.
func (b *sessionBinder) load(s *pgquery.LoadStmt) (*NoEffect, error) {
	if slices.Contains(DuckDBExtensions(), s.Filename) || strings.TrimPrefix(s.Filename, "$libdir/") == extension.PLpgSQL.Name {
		return &NoEffect{}, nil
	}
	return nil, b.Unsupported(-1, "the extension %q", s.Filename).
		WithHint("Skein has no loadable extensions. JSON, Parquet, Excel, S3, Delta Lake and Iceberg are built in.")
}
