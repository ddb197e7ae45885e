package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
)

// keepingVersion takes the outcome of defineView for a CREATE OR REPLACE. If only the version of the old view gives the
// columns their old types, it defines the view again with that version. A job that repeats its definitions thus survives
// an upgrade. DuckDB's dialect may replace any column, so there the query must also be the same.
func keepingVersion(b *binder, stmt *pgquery.ViewStmt, v *catalog.Table, failure error) (*catalog.Table, error) {
	old := viewNamed(b, stmt.View.Schemaname, stmt.View.Relname)
	if old == nil || failure == nil && (old.Schema != v.Schema || keepsTypes(old, v)) {
		return v, failure
	}
	text := b.Statement().Text[b.Statement().Start:b.Statement().End]
	written, offset, _ := queryText(text)
	if commented, err := ddltext.SessionAt(text, offset, Session{}); err != nil || commented.Semantics().Version() != 0 {
		return v, failure // The statement has chosen its version.
	}
	stored, _ := semantics.Cut(old.View.Query)
	sameQuery := strings.Join(strings.Fields(stored), " ") == strings.Join(strings.Fields(parse.ForStorage(written)), " ")
	version := semantics.VersionOf(old.View.Query)
	mayChangeColumns := failure != nil || b.Semantics.Has(semantics.ReplaceAnyView)
	if version >= b.Semantics.Version() || mayChangeColumns && !sameQuery {
		return v, failure
	}
	former := b.checkerUnder(b.Semantics.WithVersion(version))
	kept, err := former.defineView(stmt.View, stmt.Aliases, stmt.Query)
	if err != nil || kept.Schema != old.Schema || !keepsTypes(old, kept) {
		return v, failure
	}
	b.Session, b.Semantics = former.Session, former.Semantics
	querybind.Notice(b.Resolver, "the view keeps the rules of the release that made it, because the present ones would change its columns; drop it to change them")
	return kept, nil
}
