package bind

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// catalogFor returns the catalog in which a statement finds its names. With IF EXISTS, a statement is valid for a missing
// schema, so DuckDBSchema must not lead it to the default one.
func catalogFor(ctx context.Context, stmt *parse.Statement, tables Catalog) Catalog {
	conditional := []interface{ GetMissingOk() bool }{
		stmt.Tree.GetDropStmt(), stmt.Tree.GetAlterTableStmt(), stmt.Tree.GetRenameStmt(), stmt.Tree.GetAlterObjectSchemaStmt(), stmt.Tree.GetAlterSeqStmt(),
	}
	for _, s := range conditional {
		if !s.GetMissingOk() {
			continue
		}
		if aliased := bindenv.New(ctx, tables).Session.Alias; aliased != nil {
			return aliased.WithoutAlias()
		}
	}
	return tables
}

// mainIsDefault reports whether DuckDBSchema is another name of the default schema.
func (b *binder) mainIsDefault() bool { return b.ddl().creationSchema(DuckDBSchema) != DuckDBSchema }

// withoutMain returns the text of a statement with the default schema in place of DuckDBSchema. A macro then means the same
// in all dialects, and after such a schema is created.
func withoutMain(stmt *parse.Statement) string {
	var locations []int32
	for _, r := range parse.FindAll[*pgquery.RangeVar](stmt.Tree) {
		if r.Schemaname == DuckDBSchema {
			locations = append(locations, r.Location)
		}
	}
	add := func(name []*pgquery.Node, location int32) {
		if len(name) > 1 && syntax.Strings(name)[len(name)-2] == DuckDBSchema {
			locations = append(locations, location)
		}
	}
	for _, call := range parse.FindAll[*pgquery.FuncCall](stmt.Tree) {
		add(call.Funcname, call.Location)
	}
	for _, t := range parse.FindAll[*pgquery.TypeName](stmt.Tree) {
		add(t.Names, t.Location)
	}
	var offsets []int
	for _, location := range locations {
		offsets = append(offsets, stmt.Offset(location))
	}
	slices.Sort(offsets)
	text := stmt.Text
	for _, at := range slices.Backward(slices.Compact(offsets)) {
		lexer := sqllex.New(text[at:])
		for range 3 { // The database may come first.
			if t := lexer.Next(); slices.Equal(sqllex.SplitName(t.Text), []string{DuckDBSchema}) {
				text = text[:at+t.Start] + catalog.DefaultSchema + text[at+t.End():]
				break
			}
		}
	}
	return text
}
