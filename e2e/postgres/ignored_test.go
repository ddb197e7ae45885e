package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

// TestIgnoredStatements checks the notices, and the answers that differ from PostgreSQL's. The others are in the transcript ignored.txt.
func TestIgnoredStatements(t *testing.T) {
	t.Parallel()
	var notices []string
	config, err := pgx.ParseConfig(start(t).url())
	harness.NoError(t, err)
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices = append(notices, n.Severity+": "+n.Message) }
	conn, err := pgx.ConnectConfig(harness.Context(t), config)
	harness.NoError(t, err)
	t.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	mustExec(t, conn, "CREATE TABLE t (id int PRIMARY KEY, s text)", "CREATE TABLE child (id int REFERENCES t)", "CREATE TABLE late (n int UNIQUE DEFERRABLE)")

	const refusedByPostgreSQL = "WARNING: PostgreSQL would refuse"
	for statement, want := range map[string]string{
		"REINDEX TABLE t":                           "NOTICE: REINDEX has no effect",
		"CLUSTER t USING t_pkey":                    "sort_key",
		"GRANT USAGE ON LANGUAGE plpgsql TO PUBLIC": "NOTICE: GRANT on a language has no effect",
		"ALTER DATABASE skein CONNECTION LIMIT -1":  "NOTICE: ALTER DATABASE has no effect",
		"SELECT pg_reload_conf()":                   "NOTICE: pg_reload_conf has no effect",
		"ALTER INDEX t_pkey OWNER TO CURRENT_USER":  `WARNING: cannot change owner of index "t_pkey"`,
		"ALTER TABLE t_pkey OWNER TO CURRENT_USER":  `WARNING: cannot change owner of index "t_pkey"`,
		"CHECKPOINT":                                    "NOTICE: CHECKPOINT has no effect",
		"CREATE EXTENSION IF NOT EXISTS plpgsql":        "already exists, skipping",
		"DROP TRIGGER IF EXISTS g ON t":                 `trigger "g" for relation "t" does not exist, skipping`,
		"CREATE STATISTICS st ON id, s FROM t":          "CREATE STATISTICS has no effect",
		"CREATE UNLOGGED TABLE loose (n int)":           "UNLOGGED has no effect",
		"ALTER TABLE t SET (toast.vacuum_truncate)":     "toast.vacuum_truncate has no effect",
		"ALTER TABLE t ALTER s SET (n_distinct = 9)":    "n_distinct has no effect",
		"ALTER TABLE t ENABLE TRIGGER ALL":              "no triggers",
		"ANALYZE (BUFFER_USAGE_LIMIT 0) t":              "BUFFER_USAGE_LIMIT has no effect",
		"ALTER TABLE t SET (fillfactor = 5)":            refusedByPostgreSQL,
		"ALTER TABLE t SET (autovacuum_enabld = false)": "Perhaps you meant autovacuum_enabled",
		"ALTER TABLE t ALTER s SET STORAGE outside":     refusedByPostgreSQL,
		"ALTER TABLE t ALTER s SET STATISTICS -2":       refusedByPostgreSQL,
	} {
		notices = nil
		if mustExec(t, conn, statement); !strings.Contains(strings.Join(notices, "\n"), want) {
			t.Errorf("%s: got %q, want a notice with %q", statement, notices, want)
		}
	}

	for statement, code := range map[string]string{ // In PostgreSQL, these change results.
		"ALTER TABLE t DISABLE TRIGGER ALL":            "0A000",
		"ALTER TABLE child DISABLE TRIGGER ALL":        "0A000",
		"ALTER TABLE late DISABLE TRIGGER ALL":         "0A000",
		"DROP EXTENSION IF EXISTS plpgsql":             "2BP01",
		"REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC": "0A000",
		"ALTER DATABASE skein CONNECTION LIMIT 5":      "0A000",
		"ALTER DATABASE skein ALLOW_CONNECTIONS false": "0A000",
		"DROP DATABASE IF EXISTS skein":                "0A000",
	} {
		_, err := query(t, conn, statement)
		expectCode(t, err, code)
	}
	_, err = query(t, conn, "ALTER INDEX t_pkey OWNER TO nobody")
	expectCode(t, err, "42704")
	_, err = query(t, conn, "ALTER INDEX t_pkey OWNER TO nobody, SET (fillfactor = 50)")
	expectCode(t, err, "42704")
	if _, err := query(t, conn, "SET session_replication_role = replica"); err == nil || !strings.Contains(err.Error(), "always checks foreign keys") {
		t.Errorf("got %v, want the reason for the refusal", err)
	}
}

func TestIgnoredStatementsNeedPrivileges(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	s := startSecured(t, files)
	ann := connectTo(t, s.as("ann", annsPassword))
	mustExec(t, ann, "REVOKE pg_all_access FROM PUBLIC", "CREATE USER bob PASSWORD 'the password of bob'")
	mustExec(t, ann, "CREATE SCHEMA s", "CREATE TABLE s.t (a int, b int)", "CREATE INDEX i ON s.t (a)",
		"GRANT USAGE ON SCHEMA s TO bob", "GRANT ALL ON s.t TO bob")
	bob := connectTo(t, s.as("bob", "the password of bob"))
	mustExec(t, bob, "DROP TRIGGER IF EXISTS g ON s.t", "CREATE EXTENSION IF NOT EXISTS plpgsql", "CLUSTER")

	refuse := func(statements ...string) {
		t.Helper()
		for _, statement := range statements {
			_, err := query(t, bob, statement)
			expectCode(t, err, "42501")
		}
	}
	onTable := []string{
		"REINDEX TABLE s.t", "REINDEX INDEX s.i", "CLUSTER s.t USING i", "ALTER TABLE s.t DISABLE TRIGGER USER",
		"ALTER INDEX s.i SET (fillfactor = 50)", "ALTER TABLE s.i SET (fillfactor = 60)", "CREATE STATISTICS ON a, b FROM s.t", "VACUUM (PROCESS_MAIN off) s.t",
		"ALTER INDEX s.i OWNER TO bob",
	}
	refuse(onTable...)
	mustExec(t, ann, "ALTER TABLE s.t OWNER TO bob")
	mustExec(t, bob, onTable...)
	refuse("REINDEX SCHEMA s", "REINDEX DATABASE", "REINDEX TABLE pg_class", "CHECKPOINT", "COMMENT ON EXTENSION plpgsql IS 'mine'",
		"ALTER TABLESPACE pg_default SET (random_page_cost = 1)", "GRANT CREATE ON TABLESPACE pg_default TO bob",
		"ALTER LANGUAGE plpgsql OWNER TO bob", "ALTER DATABASE skein CONNECTION LIMIT -1")
	expectRows(t, bob, "SELECT pg_reload_conf()", "f")
}
