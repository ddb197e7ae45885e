package e2e

import (
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
)

// securedCatalog has policies that form a cycle with a view and a function. Ann sees the payment 1.
const securedCatalog = `
REVOKE pg_all_access FROM PUBLIC; CREATE ROLE staff; CREATE ROLE ann IN ROLE staff; CREATE ROLE auditor BYPASSRLS;
CREATE TYPE level AS ENUM ('low', 'high');
CREATE TABLE pay (gone int, id int PRIMARY KEY, who text); INSERT INTO pay VALUES (0, 1, 'ann'), (0, 2, 'bo'), (0, 3, 'ann');
CREATE TABLE member (id int, rank level); INSERT INTO member VALUES (1, 'high'), (2, 'high'), (3, 'low');
CREATE VIEW ids WITH (security_barrier) AS SELECT id FROM pay; CREATE VIEW mine WITH (security_invoker) AS SELECT id FROM pay;
CREATE FUNCTION known(n int) RETURNS boolean RETURN n IN (SELECT id FROM ids);
GRANT SELECT ON pay, member, ids, mine TO PUBLIC;
ALTER TABLE pay ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON pay USING (who = current_user) WITH CHECK (known(id));
CREATE POLICY high ON pay AS RESTRICTIVE FOR SELECT TO staff USING (id IN (SELECT id FROM member WHERE rank = 'high'));
COMMENT ON POLICY high ON pay IS 'only those';
ALTER TABLE pay DROP COLUMN gone; ALTER TABLE pay RENAME who TO payee`

func expectAsAnn(t *testing.T, c *client.Client, query string, want ...string) {
	t.Helper()
	harness.MustExec(t, c, "SET ROLE ann")
	harness.ExpectRows(t, c, query, want...)
	harness.MustExec(t, c, "RESET ROLE")
}

func TestBackupKeepsRowSecurity(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	harness.MustExec(t, source, securedCatalog)
	succeeds(t, "6 rows", "backup", folder, "--addr", from.Flight)
	if text, err := os.ReadFile(glob(t, folder, "manifest-*.json")[0]); err != nil || !strings.HasPrefix(string(text), `{"format": 3`) {
		t.Errorf("the manifest begins with %.20s: %v", text, err)
	}
	restore := func(flags ...string) []string {
		return append([]string{"restore", folder, "--addr", to.Flight}, flags...)
	}
	failsWith(t, `role "staff", which the cluster lacks`, restore("--table", "pay", "--table", "ids", "--table", "member")...)

	harness.MustExec(t, target, "CREATE TABLE other (a int); DROP TABLE other") // The ids differ.
	for _, flags := range [][]string{nil, {"--replace"}} {
		succeeds(t, "6 rows", restore(flags...)...)
		for _, query := range []string{
			"SELECT ddl FROM skein.tables ORDER BY table_name", "SELECT relname, reloptions FROM pg_class WHERE relname IN ('ids', 'mine') ORDER BY 1",
			"SELECT rolname, rolbypassrls FROM pg_roles ORDER BY 1",
		} {
			want, err := harness.Query(harness.Context(t), source, query)
			harness.NoError(t, err)
			harness.ExpectRows(t, target, query, want...)
		}
		expectAsAnn(t, target, "SELECT id FROM mine", "1")
	}
	failsWith(t, "is used by public.pay", restore("--table", "member", "--replace")...)

	// A copy reads the cluster's other tables, or the copies that come with it.
	harness.MustExec(t, target, "UPDATE member SET rank = 'high'")
	succeeds(t, "3 rows", restore("--table", "pay", "--into", "alone")...)
	succeeds(t, "6 rows", restore("--table", "pay", "--table", "member", "--into", "both")...)
	harness.MustExec(t, target, `GRANT USAGE ON SCHEMA alone, "both" TO ann`)
	expectAsAnn(t, target, `SELECT (SELECT count(*) FROM alone.pay), (SELECT count(*) FROM "both".pay)`, "2,1")

	harness.MustExec(t, target, `DROP SCHEMA alone CASCADE; DROP SCHEMA "both" CASCADE; DROP TABLE pay, member CASCADE`)
	failsWith(t, `policy "high" of table public.pay reads public.member`, restore("--table", "pay", "--table", "ids")...)
	succeeds(t, `policy "high" of table public.pay becomes false`, restore("--exclude", "member", "--replace")...)
	expectAsAnn(t, target, "SELECT count(*) FROM pay", "0")

	succeeds(t, `policy "high" of table public.pay becomes false`, "backup", folder, "--addr", from.Flight, "--exclude", "member")
	succeeds(t, "3 rows", restore("--replace")...)
	expectAsAnn(t, target, "SELECT count(*) FROM pay", "0")
}

func TestBackupNeedsAllRows(t *testing.T) {
	s3, g := useS3(t), startGuarded(t)
	backup := []string{"backup", "s3://" + s3test.Bucket + "/backups", "--addr", g.server.Flight, "--user", "bob", "--password-file", harness.PasswordFile(t, "b")}
	harness.MustExec(t, g.ann, "GRANT pg_backup TO bob; CREATE POLICY few ON s.t USING (id < 3); CREATE TABLE newer AS SELECT 1 AS a")

	// The policies are enabled while the backup copies the other table.
	var once sync.Once
	s3.Inject(func(r *http.Request) s3test.Fault {
		if uploadsRows(r) {
			once.Do(func() {
				if _, err := g.ann.Exec(r.Context(), "ALTER TABLE s.t ENABLE ROW LEVEL SECURITY"); err != nil {
					t.Error(err)
				}
			})
		}
		return s3test.Fault{}
	})
	failsWith(t, "row-level security", backup...)
	s3.Inject(nil)
	failsWith(t, "no complete backup", "restore", backup[1], "--verify")

	harness.MustExec(t, g.ann, "ALTER ROLE bob BYPASSRLS")
	succeeds(t, "51 rows", backup...)
	harness.MustExec(t, g.ann, "ALTER ROLE bob NOBYPASSRLS")
	failsWith(t, "row-level security", backup...) // All files could be reused.
	succeeds(t, "1 row", append(backup, "--exclude", "s.t")...)
}

func TestRestoredViewWithoutItsOwnerLosesItsGrants(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	harness.MustExec(t, source, `CREATE ROLE ann; CREATE ROLE maker; CREATE TABLE t AS SELECT 1 AS a; GRANT SELECT ON t TO maker; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
		CREATE VIEW v AS SELECT a FROM t; ALTER VIEW v OWNER TO maker; GRANT SELECT ON v TO ann; GRANT SELECT (a) ON v TO PUBLIC`)
	harness.MustExec(t, target, "CREATE ROLE ann; REVOKE pg_all_access FROM PUBLIC")
	succeeds(t, "1 row", "backup", folder, "--addr", from.Flight)
	succeeds(t, "the grants on view public.v are left out", "restore", folder, "--addr", to.Flight, "--table", "t", "--table", "v")
	harness.ExpectRows(t, target, "SELECT a FROM v", "1")
	harness.MustExec(t, target, "SET ROLE ann")
	harness.Refused(t, target, "SELECT a FROM v", "42501")
}
