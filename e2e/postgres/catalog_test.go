package postgres

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
)

var updateReports = flag.Bool("update-reports", false, "rewrite the reports in testdata/catalog")

func catalogFile(name string) string { return filepath.Join("testdata", "catalog", name) }

// startWithObjects starts a server that has the objects of schema.sql.
func startWithObjects(t *testing.T) (*server, *pgx.Conn) {
	s := start(t)
	conn := s.connect(t)
	text, err := os.ReadFile(catalogFile("schema.sql"))
	harness.NoError(t, err)
	mustExec(t, conn, slices.Collect(strings.SplitSeq(string(text), ";\n"))...)
	return s, conn
}

// expectReport compares what a client prints with a file. The clients also run against PostgreSQL, for comparison.
func expectReport(t *testing.T, name, got string) {
	t.Helper()
	if *updateReports {
		harness.NoError(t, os.WriteFile(catalogFile(name), []byte(got), 0o600))
	}
	want, err := os.ReadFile(catalogFile(name))
	harness.NoError(t, err)
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

func TestCatalog(t *testing.T) {
	s, conn := startWithObjects(t)
	t.Run("every table can be read", func(t *testing.T) {
		tables, err := query(t, conn, "SELECT oid::regclass FROM pg_class WHERE relnamespace::regnamespace::text IN ('pg_catalog', 'information_schema')")
		if err != nil || len(tables) < 100 {
			t.Fatalf("%d tables, %v", len(tables), err)
		}
		for _, table := range tables {
			mustExec(t, conn, "SELECT * FROM "+table)
		}
	})
	t.Run("references lead to rows", func(t *testing.T) {
		for _, reference := range []string{
			"pg_class relnamespace pg_namespace", "pg_class reltype pg_type", "pg_class relowner pg_roles", "pg_class relam pg_am",
			"pg_attribute attrelid pg_class", "pg_attribute atttypid pg_type", "pg_attribute attcollation pg_collation",
			"pg_type typelem pg_type", "pg_type typarray pg_type", "pg_type typinput pg_proc", "pg_type typrelid pg_class",
			"pg_proc prorettype pg_type", "pg_proc unnest(proargtypes) pg_type", "pg_index unnest(indclass) pg_opclass",
			"pg_constraint conindid pg_class", "pg_enum enumtypid pg_type", "pg_database dattablespace pg_tablespace",
		} {
			words := strings.Fields(reference)
			expectRows(t, conn, fmt.Sprintf("SELECT x FROM (SELECT %s AS x FROM %s) s WHERE x <> 0 AND x NOT IN (SELECT oid FROM %s)", words[1], words[0], words[2]))
		}
	})
	t.Run("types of results and parameters", func(t *testing.T) {
		d, err := conn.PgConn().Prepare(harness.Context(t), "", `SELECT c.oid, relname, relkind, relnatts, relacl, c.oid::regclass, indkey, indclass, indexprs,
			c.oid::int8, c.oid + 1, upper(relkind), coalesce(relkind, 'none'), (SELECT array_agg(attname) FROM pg_attribute), relfrozenxid
			FROM pg_class c, pg_index WHERE c.oid = $1 AND relname = $2 AND relkind = ANY ($3) AND indrelid = $4::regclass`, nil)
		harness.NoError(t, err)
		got := d.ParamOIDs
		for _, f := range d.Fields {
			got = append(got, f.DataTypeOID)
		}
		if want := []uint32{26, 19, 1002, 25, 26, 19, 18, 21, 1034, 2205, 22, 30, 194, 20, 20, 25, 25, 1003, 28}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
	t.Run("a view sees the tables of Flight", func(t *testing.T) {
		mustExec(t, conn, "CREATE TEMPORARY VIEW keys AS SELECT indexrelid::regclass AS name, pg_typeof(indkey) AS type FROM pg_index WHERE indisprimary")
		expectRows(t, conn, "SELECT * FROM keys ORDER BY 1", "customers_pkey|text", `shop."Orders_pkey"|text`)
	})
	t.Run("a prepared statement finds new names", func(t *testing.T) {
		var name *string
		const find = "SELECT max(oid)::regclass FROM pg_class WHERE relname = $1"
		harness.NoError(t, conn.QueryRow(harness.Context(t), find, "late").Scan(&name))
		mustExec(t, conn, "BEGIN", "CREATE TABLE late (a int)")
		harness.NoError(t, conn.QueryRow(harness.Context(t), find, "late").Scan(&name))
		if mustExec(t, conn, "ROLLBACK"); name == nil || *name != "late" {
			t.Errorf("the name is %v", name)
		}
	})
	t.Run("activity", func(t *testing.T) {
		other := s.connect(t, "application_name=watched")
		row := fmt.Sprintf("SELECT application_name, state, query, xact_start IS NULL, client_addr FROM pg_stat_activity WHERE pid = %d", other.PgConn().PID())
		expectRows(t, conn, row, "watched|idle||t|127.0.0.1")
		mustExec(t, other, "BEGIN", "SELECT 1")
		expectRows(t, conn, row, "watched|idle in transaction|SELECT 1|f|127.0.0.1")
		mustExec(t, other, "COMMIT", "CREATE USER ada SUPERUSER PASSWORD 'hidden words'")
		expectRows(t, conn, "SELECT count(*) FILTER (WHERE query LIKE '%hid' || 'den%'), count(*) FILTER (WHERE state = 'active') FROM pg_stat_activity", "0|1")
		expectRows(t, conn, "SELECT rolpassword, passwd FROM pg_roles JOIN pg_user ON usename = rolname WHERE rolname = 'ada'", "********|********")
	})
	t.Run("statistics need SELECT", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, "CREATE TEMPORARY TABLE secrets AS SELECT 'key' AS word FROM generate_series(1, 100)", "ANALYZE secrets")
		const frequent = "SELECT most_common_vals, null_frac, n_distinct FROM pg_stats WHERE tablename = 'secrets'"
		expectRows(t, conn, frequent, "{key}|0|1")
		mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "SET ROLE reader")
		expectRows(t, conn, frequent)
		expectRows(t, conn, "SELECT table_name FROM information_schema.tables WHERE table_schema IN ('public', 'shop') ORDER BY 1", "customers")
	})
}

func TestCatalogClients(t *testing.T) {
	required(t, "E2E_PG_BIN")
	s, _ := startWithObjects(t)
	t.Run("psql", func(t *testing.T) {
		expectReport(t, "describe.txt", s.run(t, "", pgProgram(t, "psql"), "-X", "-a", "-v", "ON_ERROR_STOP=1", "-f", catalogFile("describe.psql")))
	})
	t.Run("psql's lists", func(t *testing.T) { // Their columns depend on its version.
		for commands, want := range map[string]string{
			`\du+`: "Odd-Name|Cannot login", `\l+`: "skein|skein|UTF8", `\dt+ shop.*`: "shop|Orders|table|skein|permanent|heap", `\di+`: "by_name|index",
			`\df+ plus`: "plus|integer|a integer, b integer DEFAULT 1", `\df pi`: "pi|double precision|", `\dOS`: "pg_catalog|POSIX", `\db`: "pg_default",
			`\d+ customers`: "Verified", `\d pg_class`: "relacl|aclitem[]", `\dconfig DateStyle`: "ISO",
			`\dd \dD \dE \det \des \dew \deu \dP+ \dRp \dRs \dX \dy \dc \dC \do \da \dL \drds \dl \dF \dFd \dFp \dFt \dx \dAc \dAf \dA`: "btree",
		} {
			if got := s.run(t, commands, pgProgram(t, "psql"), "-X", "-At", "-v", "ON_ERROR_STOP=1"); !strings.Contains(got, want) {
				t.Errorf("%s prints %q, without %q", commands, got, want)
			}
		}
	})
	t.Run("psql's completion", func(t *testing.T) {
		s.run(t, "", required(t, "E2E_PYTHON"), "-B", catalogFile("complete.py"), pgProgram(t, "psql"))
	})
	for _, script := range []string{"reflect", "introspect"} {
		t.Run(script, func(t *testing.T) {
			expectReport(t, script+".txt", s.run(t, "", required(t, "E2E_PYTHON"), "-B", catalogFile(script+".py")))
		})
	}
	t.Run("pgJDBC", func(t *testing.T) {
		expectReport(t, "walk.txt", s.run(t, "", "java", "-cp", required(t, "E2E_JDBC"), catalogFile("Walk.java"), "jdbc:postgresql://"+s.Postgres+"/skein?user=skein"))
	})
}
