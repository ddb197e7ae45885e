package e2e

import (
	"os"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestTenantSchemaSurvivesRestartAndBackup(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	from, to := harness.StartDev(t, data), harness.StartDev(t, ":memory:")
	harness.MustExec(t, harness.Dial(t, from.Flight), `REVOKE pg_all_access FROM PUBLIC;
		CREATE ROLE keeper VALID UNTIL '2100-01-01'; CREATE ROLE ann NOINHERIT IN ROLE keeper;
		CREATE TABLE member (team int PRIMARY KEY, who text); INSERT INTO member VALUES (7, 'ann'); ALTER TABLE member OWNER TO keeper;
		CREATE FUNCTION my_team() RETURNS int STABLE SECURITY DEFINER RETURN (SELECT team FROM member WHERE who = current_setting('app.who'));
		ALTER FUNCTION my_team OWNER TO keeper; ALTER TABLE member ALTER team SET DEFAULT my_team();
		CREATE TABLE doc (id bigint, team int DEFAULT my_team() REFERENCES member, who text DEFAULT current_setting('app.who'));
		GRANT ALL ON doc TO ann; DROP TABLE doc; UNDROP TABLE doc; ALTER DEFAULT PRIVILEGES FOR ROLE keeper REVOKE ALL ON FUNCTIONS FROM PUBLIC`)
	from.Stop()
	from = harness.StartDev(t, data)
	succeeds(t, "1 row", "backup", folder, "--addr", from.Flight)
	if text, err := os.ReadFile(glob(t, folder, "manifest-*.json")[0]); err != nil || !strings.HasPrefix(string(text), `{"format": 4`) {
		t.Errorf("the manifest begins with %.20s: %v", text, err)
	}
	target := harness.Dial(t, to.Flight)
	restore := func(want string, flags ...string) {
		t.Helper()
		succeeds(t, want, append([]string{"restore", folder, "--addr", to.Flight}, flags...)...)
	}
	for _, prepare := range []string{"RESET ROLE", "CREATE ROLE keeper BYPASSRLS"} {
		harness.MustExec(t, target, prepare)
		restore("becomes SECURITY INVOKER", "--table", "doc", "--table", "member", "--into", "part")
		harness.ExpectRows(t, target, "SELECT prosecdef FROM pg_proc WHERE proname = 'my_team'", "false")
		harness.MustExec(t, target, "DROP SCHEMA part CASCADE; DROP ROLE IF EXISTS keeper")
	}
	harness.MustExec(t, target, "CREATE ROLE keeper; CREATE ROLE other; CREATE FUNCTION my_team() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION my_team OWNER TO other")
	failsWith(t, "my_team", "restore", folder, "--addr", to.Flight, "--table", "doc", "--table", "member")
	harness.MustExec(t, target, "DROP FUNCTION my_team; CREATE TABLE member (team int PRIMARY KEY, who text); ALTER TABLE member OWNER TO other")
	restore("which has another owner here", "--table", "doc")
	harness.MustExec(t, target, "DROP TABLE doc, member CASCADE; DROP ROLE keeper, other")
	for range 2 {
		restore("1 row", "--replace")
		harness.MustExec(t, target, "SET ROLE ann; SET app.who = 'ann'")
		_, err := target.Ingest(harness.Context(t), client.Table{Name: "doc"}, client.Append, idRow(1))
		harness.NoError(t, err)
		harness.ExpectRows(t, target, "TABLE doc", "1,7,ann")
		harness.Refused(t, target, "TABLE member", "42501")
		harness.MustExec(t, target, "RESET ROLE")
	}
	harness.MustExec(t, target, "GRANT CREATE ON SCHEMA public TO keeper; SET ROLE keeper; CREATE FUNCTION closed() RETURNS int RETURN 1; RESET ROLE")
	harness.ExpectRows(t, target, "SELECT has_function_privilege('ann', 'closed()', 'EXECUTE')", "false")
	harness.MustExec(t, target, "ALTER ROLE keeper VALID UNTIL '2100-01-02'; DROP TABLE doc, member CASCADE")
	restore(`role "keeper" exists`, "--exclude", "member")
	harness.ExpectRows(t, target, "INSERT INTO doc (id) VALUES (2) RETURNING team IS NULL, who", "true,ann")
	succeeds(t, `the default of column team of table public.doc is left out`, "backup", folder, "--addr", from.Flight, "--exclude", "member")
}

func TestDefinerLendsOnlyItsResult(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, `CREATE FUNCTION ids() RETURNS SETOF bigint LANGUAGE sql SECURITY DEFINER AS 'SELECT id FROM s.t';
		CREATE FUNCTION lines() RETURNS bigint SECURITY DEFINER RETURN (SELECT count(*) FROM read_csv('in.csv'))`)
	harness.ExpectRows(t, g.bob, "SELECT count(*), lines() FROM ids()", "50,1")
	for _, query := range []string{"SELECT * FROM ids(), s.t", "SELECT lines() FROM read_csv('in.csv')", "EXPLAIN SELECT lines()"} {
		harness.Refused(t, g.bob, query, "42501")
	}
	for _, change := range []string{"SECURITY INVOKER", "OWNER TO bob"} {
		harness.MustExec(t, g.ann, "ALTER FUNCTION ids SECURITY DEFINER")
		info, err := g.flight.Execute(g.ctx, "SELECT * FROM ids()")
		harness.NoError(t, err)
		harness.MustExec(t, g.ann, "ALTER FUNCTION ids "+change)
		if err := g.fetch(info, nil); err == nil || !strings.Contains(err.Error(), "permission denied") {
			t.Errorf("a ticket from before %s: %v", change, err)
		}
	}
}
