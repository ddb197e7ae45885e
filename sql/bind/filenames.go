package bind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// withFilenames calls bind with a new binder. In DuckDB's dialect, files have an implicit column filename. It is added only
// to a statement that fails without it, so that it hides no alias and makes no other column ambiguous.
func (b *binder) withFilenames(params []arrow.DataType, bind func(*binder) (*Bound, error)) (*Bound, error) {
	stmt, session, tables := b.Statement(), b.Session, b.Env.Catalog
	bound, err := bind(b)
	isFilename := func(ref *pgquery.ColumnRef) bool {
		return strings.EqualFold(ref.Fields[len(ref.Fields)-1].GetString_().GetSval(), querybind.FilenameColumn)
	}
	mayHelp := sqlstate.CodeOf(err) == sqlstate.UndefinedColumn && session.Semantics().Has(semantics.DuckDBFiles)
	if !mayHelp || !slices.ContainsFunc(parse.FindAll[*pgquery.ColumnRef](stmt.Tree), isFilename) {
		return bound, err
	}
	return bind(newBinder(b.Ctx, stmt, querybind.WithFilenames(session), tables, params))
}
