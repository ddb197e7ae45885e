package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/sql/parse"
)

func init() {
	register((*binder).show)
}

// Show asks for the value of a setting.
type Show struct {
	Name string // in lower case; "" is all of them
}

func (s *Show) substitute(*substitution) (Statement, error) { return s, nil }

func (b *binder) show(stmt *pgquery.VariableShowStmt) (Statement, error) {
	if err := b.OnlyFields(stmt, "name"); err != nil {
		return nil, err
	}
	name := strings.ToLower(stmt.Name)
	if name == "tables" && b.Follows(semantics.DuckDBListings) {
		return b.list(`SELECT table_name AS name FROM (` + listing(name) + `) t WHERE table_schema = 'pg_temp' OR table_schema = ANY (current_schemas(false)) ORDER BY 1`)
	}
	if query := listing(name); query != "" {
		return b.list(query)
	}
	if table := (&pgquery.RangeVar{Relname: stmt.Name, Inh: true, Relpersistence: "p", Location: -1}); b.showsTable(table) {
		return (&describer{Reporter: b.Reporter, lookup: b, describes: parse.Columns}).describeTable(table)
	}
	if name == "catalogs" {
		return newLister(b).showCatalogs(), nil
	}
	if name == "all" {
		name = ""
	}
	return &Show{Name: name}, nil
}

// listing returns the query behind a SHOW that lists objects, or "" for the name of a setting. Temporary tables are
// listed under the schema name by which their session can refer to them.
func listing(name string) string {
	const relations = `SELECT CASE WHEN table_schema LIKE 'pg\_temp\_%' THEN 'pg_temp' ELSE table_schema END AS table_schema, table_name
		FROM information_schema.tables WHERE table_schema NOT IN ('skein', 'information_schema', 'pg_catalog')`
	switch name {
	case "tables":
		return relations + ` ORDER BY 1, 2`
	case "views":
		return relations + ` AND table_type <> 'BASE TABLE' ORDER BY 1, 2`
	case "schemas":
		return `SELECT schema_name FROM information_schema.schemata
			WHERE schema_name NOT IN ('skein', 'information_schema') AND schema_name NOT LIKE 'pg\_%' ORDER BY 1`
	case "roles":
		return `SELECT * FROM skein.roles ORDER BY 1`
	case "grants":
		return `SELECT * FROM skein.grants ORDER BY 1, 2, 3, 4, 5`
	case "databases":
		return `SELECT catalog_name AS database_name FROM information_schema.information_schema_catalog_name`
	}
	return ""
}

// showsTable reports whether SHOW means DESCRIBE. It does in DuckDB's dialect, for a table whose name no setting has.
func (b *binder) showsTable(r *pgquery.RangeVar) bool {
	settings := b.Env.Session.Settings
	if !b.Semantics.Has(semantics.DuckDBListings) || settings == nil || r.Relname == "all" || r.Relname == "catalogs" {
		return false
	}
	if _, unknown := settings.Setting(b.Ctx, r.Relname); unknown == nil {
		return false
	}
	_, err := b.Resolver.Table(r)
	return err == nil
}

// list binds a query that the binder has generated.
func (b *binder) list(query string) (Statement, error) {
	statements, err := parse.Parse(query)
	if err != nil {
		return nil, err
	}
	session := b.Session.WithSemantics(b.Session.Semantics().With(semantics.DuckDB, false))
	bound, err := Bind(b.Ctx, statements[0], session, b.Env.Catalog, nil)
	if err != nil {
		return nil, err
	}
	return bound.Statement, nil
}
