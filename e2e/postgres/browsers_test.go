package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/harness"
)

// TestBrowserProbes checks the answers that differ from PostgreSQL's, or need logins. The others are in the transcript browsers.txt.
func TestBrowserProbes(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	s := startSecured(t, files)
	ann := connectTo(t, s.as("ann", annsPassword))
	mustExec(t, ann, "CREATE TABLE hits AS SELECT n, md5(n::text) AS url FROM generate_series(1, 5000) n", "ANALYZE hits",
		"CREATE USER bob PASSWORD 'the password of bob'", "EXPLAIN (FORMAT JSON, BUFFERS false, SETTINGS off, WAL false) TABLE hits")
	expectRows(t, ann, "SELECT relpages, reltuples, age(xmin) > 0 FROM pg_class WHERE relname = 'hits'", "0|5000|t")
	for pages, rows := range map[[2]uint32]string{{0, 0}: "0", {0, 1000}: "5000", {1000, 1<<32 - 1}: "0"} {
		expectRows(t, ann, fmt.Sprintf("SELECT count(*) FROM hits WHERE ctid BETWEEN '(%d,0)'::tid AND '(%d,0)'::tid", pages[0], pages[1]), rows)
	}

	bob := connectTo(t, s.as("bob", "the password of bob"))
	expectRows(t, bob, "SELECT pid = pg_backend_pid(), ssl, version, bits >= 128, current_setting('ssl'), inet_server_port() FROM pg_stat_ssl", "t|t|TLSv1.3|t|on|"+s.port)
	expectRows(t, ann, "SELECT numbackends, xact_commit > 0, (SELECT count(*) FROM pg_stat_ssl) FROM pg_stat_database", "2|t|2")
	expectRows(t, ann, "SELECT rolcanlogin FROM pg_authid WHERE rolname = 'bob'", "t")
	const ownPort = "SELECT inet_client_port() = client_port FROM pg_stat_activity WHERE pid = pg_backend_pid()"
	expectRows(t, ann, ownPort, "t")
	expectRows(t, connectTo(t, s.as("ann", annsPassword)), ownPort, "t")

	for statement, code := range map[string]string{
		"SELECT rolpassword FROM pg_authid":                                 "0A000",
		"SELECT ctid FROM hits":                                             "42703",
		"DELETE FROM hits WHERE ctid BETWEEN '(0,0)'::tid AND '(0,5)'::tid": "42703",
		"SELECT text(hits) FROM hits":                                       "42883",
		"CREATE VIEW v AS SELECT * FROM pg_show_all_settings()":             "0A000",
		"CREATE TABLE t (a int CHECK (text(a) <> ''))":                      "0A000",
		"CREATE TABLE t (a text DEFAULT inet_client_addr())":                "0A000",
		"CREATE POLICY p ON hits USING (inet_client_port() = n)":            "0A000",
		"CREATE FUNCTION f() RETURNS int LANGUAGE sql RETURN int4('1')":     "0A000",
	} {
		t.Run(statement, func(t *testing.T) {
			_, err := query(t, ann, statement)
			expectCode(t, err, code)
		})
	}

	mustExec(t, ann, "CREATE FUNCTION pg_trigger_depth() RETURNS int LANGUAGE sql RETURN 7", "CREATE FUNCTION name(n int) RETURNS int LANGUAGE sql RETURN -n")
	expectRows(t, ann, "SELECT pg_trigger_depth(), name(1)", "7|-1")
}

// compareWithPostgreSQL runs a tool on the same objects in both servers. Spellings are pairs of a text in
// PostgreSQL's output and the text that Skein has for it. It returns the Skein.
func compareWithPostgreSQL(t *testing.T, tool func(s *server, name string) string, spellings ...string) *server {
	t.Helper()
	oracle, s := startPostgreSQL(t), start(t)
	for _, each := range []*server{oracle, s} {
		each.run(t, "", pgProgram(t, "psql"), "-X", "-v", "ON_ERROR_STOP=1", "-f", catalogFile("schema.sql"), "-f", catalogFile("browsed.sql"))
	}
	// Skein prints an expression as it was written.
	spellings = append(spellings, "email::text) >", "email) >", "0::numeric", "0", "id > 10", "(id > 10)")
	want, got := strings.NewReplacer(spellings...).Replace(tool(oracle, "PostgreSQL")), tool(s, "Skein")
	if diff := cmp.Diff(strings.Split(want, "\n"), strings.Split(got, "\n")); diff != "" || got == "" {
		t.Errorf("(-PostgreSQL +Skein):\n%s", diff)
	}
	return s
}

// browserScript returns a tool that runs a script. E2E_BROWSERS is the Python that has browsers/requirements.txt.
func browserScript(t *testing.T, script string) func(*server, string) string {
	python := required(t, "E2E_BROWSERS")
	return func(s *server, _ string) string { return s.run(t, "", "env", "HOME="+t.TempDir(), python, script) }
}

func TestToolDuckDB(t *testing.T) {
	compareWithPostgreSQL(t, browserScript(t, "browsers/attach.py"))
}

func TestToolPgcli(t *testing.T) {
	compareWithPostgreSQL(t, browserScript(t, "browsers/complete.py"))
}
