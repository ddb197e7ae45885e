package sql_test

import (
	"context"
	"testing"

	"skein/catalog"
	"skein/sql"
	sqlbind "skein/sql/bind"
	"skein/sqlstate"
)

// Each of these types adds one optional interface to a bare Catalog, as a program outside Skein may.
type (
	withSettings  struct{ sql.Catalog }
	withSetConfig struct{ sql.Catalog }
	withBoth      struct{ withSetConfig }
	withEnums     struct {
		sql.Catalog
		sqlbind.EnumCatalog // nil, so a call panics
	}
	withLakes struct {
		sql.Catalog
		sqlbind.LakeCatalog // nil, so a call panics
	}
	// withProtocol has settings, but the catalog that it gives to stored SQL has none.
	withProtocol struct {
		withSettings
		view *catalog.Table
	}
)

func (withSettings) Setting(context.Context, string) (string, error) { return "on", nil }
func (withBoth) Setting(context.Context, string) (string, error)     { return "on", nil }

func (withSetConfig) NoteSetConfig()              {}
func (withSetConfig) SetsConfig() bool            { return false }
func (withSetConfig) IsCustomSetting(string) bool { return false }

func (c withProtocol) ForFlight() sql.Catalog { return c.Catalog }

func (c withProtocol) Table(context.Context, string, string) (*catalog.Table, error) {
	return c.view, nil
}

func TestCatalogWithSomeInterfaces(t *testing.T) {
	bare := struct{ sql.Catalog }{testCatalog(t)}
	view := func(query string) withProtocol {
		return withProtocol{withSettings{bare}, &catalog.Table{
			ID: 1, Schema: "public", Name: "x", Columns: []catalog.Column{{Name: "a", Type: catalog.Text}}, View: &catalog.View{Query: query},
		}}
	}
	const refused, setConfig = sqlstate.FeatureNotSupported, "SELECT set_config('a.b', 'c', false)"
	for _, c := range []struct {
		tables sql.Catalog
		text   string
		want   sqlstate.Code
	}{
		{bare, "SELECT has_table_privilege('t', 'select'), obj_description(1), pg_table_is_visible(1) FROM t", ""},
		{bare, "TRUNCATE t", ""},
		{bare, "CREATE INDEX ON t (big)", ""},
		{bare, "ALTER SEQUENCE s RESTART", sqlstate.UndefinedTable},
		{bare, "SELECT current_setting('a')", refused},
		{bare, "SELECT to_regclass('t')", refused},
		{bare, "SELECT * FROM t AS OF SYSTEM TIME '-1m'", refused},
		{bare, "SELECT * FROM changes('t', '-1m')", refused},
		{bare, "SELECT * FROM read_parquet('/a')", refused},
		{bare, "SELECT * FROM delta_history('/a')", refused},
		{bare, "PIVOT t ON name USING count(*)", refused},
		{bare, "EXECUTE p", refused},
		{bare, "FETCH c", refused},
		{withSettings{bare}, "SELECT current_setting('a')", ""},
		{withSettings{bare}, setConfig, refused},
		// An interface that extends another counts only together with it.
		{withSetConfig{bare}, setConfig, refused},
		{withBoth{withSetConfig{bare}}, setConfig, ""},
		{withEnums{Catalog: bare}, "SELECT pg_type_is_visible(1)", ""},
		// The binder calls only what the statement needs.
		{withLakes{Catalog: bare}, "SELECT 1", ""},
		// A view sees the interfaces of ForFlight's result, and the rest of the statement those of the original.
		{view("SELECT current_setting('a')"), "SELECT * FROM x", refused},
		{view("SELECT 'a'"), "SELECT current_setting('a') FROM x", ""},
	} {
		statements, err := sql.Parse(c.text)
		if err != nil {
			t.Fatal(err)
		}
		_, err = sql.BindIn(t.Context(), statements[0], sql.Session{PostgreSQL: true}, c.tables, nil)
		if (err == nil) != (c.want == "") || err != nil && sqlstate.CodeOf(err) != c.want {
			t.Errorf("%s with %T: got %v, want the code %q", c.text, c.tables, err, c.want)
		}
	}
}
