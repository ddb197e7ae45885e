package sql_test

import (
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sql"
	sqlbind "skein/sql/bind"
)

// versionedCatalog is the catalog of a cluster with an active version.
type versionedCatalog struct {
	memoryCatalog
	active  compat.Gate
	notices *[]string
}

func (c versionedCatalog) Compatibility() compat.Cluster {
	return compat.Cluster{Active: int(c.active)}
}

func (c versionedCatalog) Notice(text string) { *c.notices = append(*c.notices, text) }

// Release 0.4 refuses a definition with a field that it does not know.
func TestDeclarationsWaitForTheirGate(t *testing.T) {
	for _, text := range []string{
		"CREATE TABLE x (a varchar)", "CREATE TABLE x (a char(2)[])", "CREATE TABLE x (a numeric)", "CREATE TABLE x (a timestamp(2))",
		`CREATE TABLE x (a text COLLATE "C")`, "CREATE TABLE x (a numeric(7,2) DEFAULT 1.5)", "CREATE TABLE x (a date DEFAULT ('now'::text)::date)",
		"CREATE TABLE x (a int, b int, UNIQUE (a) INCLUDE (b))", "CREATE TABLE x (a int CHECK (a > 0) NO INHERIT)",
		"CREATE TABLE x AS SELECT note::char(2) FROM t", "CREATE TABLE x AS SELECT note::varchar FROM t",
	} {
		statements, err := sql.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, active := range []compat.Gate{compat.DeclaredTypes - 1, compat.DeclaredTypes} {
			var notices []string
			session := sql.Session{PostgreSQL: true, NumericRules: catalog.PostgreSQLNumerics}
			bound, err := sql.BindIn(t.Context(), statements[0], session, versionedCatalog{testCatalog(t), active, &notices}, nil)
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			create, ok := bound.Statement.(*sql.CreateTable)
			if !ok {
				create = bound.Statement.(*sqlbind.CreateTableAs).Create
			}
			open := active == compat.DeclaredTypes
			if create.Table.HasDeclarations() != open {
				t.Errorf("%s under version %d: %s", text, active, asJSON(t, create.Table))
			}
			told := slices.ContainsFunc(notices, func(n string) bool { return strings.Contains(n, "finalize") })
			if loses := !open && strings.Contains(text, "char") && !strings.Contains(text, "SELECT"); told != loses {
				t.Errorf("%s under version %d has the notices %q", text, active, notices)
			}
		}
	}
}
