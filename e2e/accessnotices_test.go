package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestNoticesOfPrivilegesThatRemain(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:", "--postgres", "127.0.0.1:0")
	q := fileQueries{t, harness.Dial(t, server.Flight)}
	harness.MustExec(t, q.c, `CREATE ROLE ann; CREATE ROLE staff; CREATE ROLE leads; CREATE ROLE root SUPERUSER; CREATE SCHEMA s;
		CREATE TABLE t (id int, pay int); CREATE SEQUENCE q; CREATE FUNCTION f() RETURNS int RETURN 1`)
	const open = "because every role has pg_all_access; run REVOKE pg_all_access FROM PUBLIC"
	for _, statement := range []string{
		"REVOKE SELECT ON t FROM ann", "REVOKE ALL ON ALL TABLES IN SCHEMA public FROM PUBLIC", "GRANT SELECT (id) ON t TO ann", "REVOKE SELECT (id) ON t FROM ann",
		"REVOKE USAGE ON SCHEMA s FROM ann", "REVOKE USAGE ON SEQUENCE q FROM ann", "REVOKE CREATE ON DATABASE skein FROM ann", "REVOKE pg_all_access FROM ann",
		"REVOKE pg_read_server_files FROM ann", "ALTER DEFAULT PRIVILEGES REVOKE SELECT ON TABLES FROM ann",
	} {
		q.notices(statement, open)
		if told := toldOverPostgres(t, server.Postgres, "skein", "", statement); !strings.Contains(told, open) {
			t.Errorf("%s: a PostgreSQL client is told %q", statement, told)
		}
	}
	harness.MustExec(t, q.c, "BEGIN")
	q.notices("REVOKE SELECT ON t FROM ann", open)
	q.notices("REVOKE pg_all_access FROM PUBLIC")
	q.notices("REVOKE SELECT ON t FROM ann")
	harness.MustExec(t, q.c, "CREATE TABLE new (id int); GRANT SELECT ON ALL TABLES IN SCHEMA public TO staff; GRANT staff TO ann")
	q.notices("GRANT SELECT (id) ON new TO ann", `on all columns of table public.new, as a member of role "staff"`)
	q.notices("REVOKE SELECT ON new FROM staff")
	q.notices("REVOKE SELECT (id) ON new FROM ann")
	harness.MustExec(t, q.c, "ROLLBACK")
	for _, c := range []struct{ before, statement, notice string }{
		{"", "REVOKE pg_all_access FROM PUBLIC", ""},
		{"GRANT SELECT ON t TO ann", "REVOKE SELECT ON t FROM ann", ""},
		{"", "GRANT SELECT (id) ON t TO ann", ""},
		{"", "REVOKE SELECT ON t FROM root", `role "root" still has SELECT on table public.t, because it is a superuser`},
		{"", "REVOKE EXECUTE ON FUNCTION f FROM ann", "by a grant to PUBLIC"},
		{"", "REVOKE CONNECT ON DATABASE skein FROM ann", "still has CONNECT on database skein, by a grant to PUBLIC"},
		{"GRANT staff TO ann; GRANT SELECT (pay) ON t TO staff", "REVOKE SELECT ON t FROM ann", `still has SELECT on columns of table public.t, as a member of role "staff"`},
		{"", "REVOKE SELECT (pay) ON t FROM ann", `still has SELECT on column pay of table public.t, as a member of role "staff"`},
		{"GRANT UPDATE ON t TO staff", "REVOKE UPDATE, DELETE ON t FROM ann", `still has UPDATE on table public.t, as a member of role "staff"`},
		{"", "GRANT UPDATE (id) ON t TO ann", `the column list restricts nothing: role "ann" has UPDATE on all columns`},
		{"GRANT INSERT ON t TO ann", "REVOKE INSERT (pay) ON t FROM ann", `still has INSERT on all columns of table public.t, by a grant of role "skein"`},
		{"", "REVOKE GRANT OPTION FOR INSERT ON t FROM ann", ""},
		{"GRANT staff TO leads; GRANT leads TO ann", "REVOKE staff FROM ann", `still has the privileges of role "staff", as a member of role "leads"`},
		{"", "REVOKE leads FROM ann", ""},
		{"GRANT pg_write_all_data TO ann", "REVOKE INSERT ON t FROM ann", `as a member of role "pg_write_all_data"`},
	} {
		if c.before != "" {
			harness.MustExec(t, q.c, c.before)
		}
		if told := q.told(c.statement); !strings.Contains(told, c.notice) || c.notice == "" && told != "" {
			t.Errorf("%s has the notices %q, want %q", c.statement, told, c.notice)
		}
	}
}

func TestNoticesOfLostPolicies(t *testing.T) {
	t.Parallel()
	q := fileQueries{t, harness.Dial(t, harness.StartDev(t, ":memory:").Flight)}
	harness.MustExec(t, q.c, `CREATE ROLE ann; CREATE SCHEMA s; CREATE TABLE t (id int, pay int); CREATE TABLE members (id int); CREATE TABLE s.members (id int);
		CREATE VIEW listed AS TABLE members; CREATE FUNCTION f() RETURNS int RETURN 1; CREATE TYPE mood AS ENUM ('a'); ALTER TABLE t ENABLE ROW LEVEL SECURITY`)
	for _, c := range []struct{ policy, statement string }{
		{"USING (id IN (TABLE listed))", "DROP TABLE members CASCADE"},
		{"USING (id IN (TABLE s.members))", "DROP SCHEMA s CASCADE"},
		{"USING (id = f())", "DROP FUNCTION f CASCADE"},
		{"USING ('a'::mood IS NOT NULL)", "DROP TYPE mood CASCADE"},
		{"USING (pay > 0)", "ALTER TABLE t DROP pay CASCADE, ALTER id TYPE bigint USING id + 0"},
		{"TO ann USING (true)", "DROP OWNED BY ann"},
	} {
		harness.MustExec(t, q.c, "CREATE POLICY p ON t AS RESTRICTIVE "+c.policy)
		q.notices(c.statement, "policy p on table public.t was dropped too; it was restrictive")
	}
	harness.MustExec(t, q.c, "CREATE POLICY p ON t USING (id > 0); CREATE POLICY other ON t USING (true); BEGIN")
	q.notices("ALTER TABLE t ADD n int, DROP id CASCADE", "policy p on table public.t was dropped too")
	harness.MustExec(t, q.c, "ROLLBACK")
	q.notices("DROP POLICY other ON t CASCADE")
	q.notices("DROP TABLE t CASCADE")
	q.notices("UNDROP TABLE t")

	harness.MustExec(t, q.c, "CREATE OR REPLACE TABLE t AS TABLE t; ALTER POLICY p ON t USING (id > 1); CREATE POLICY later ON t AS RESTRICTIVE USING (id < 9)")
	q.notices("UNDROP TABLE t AS earlier", "table public.earlier came back without the policy later of public.t", "with an earlier version of the policy p")
	harness.MustExec(t, q.c, `CREATE TABLE u (id int); ALTER TABLE u RENAME TO backup; CREATE TABLE u (id int); DROP TABLE backup;
		ALTER TABLE u ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON u USING (id > 0)`)
	q.notices("UNDROP TABLE backup", "came back without the row-level security of public.u", "without the policy own of public.u")

	harness.MustExec(t, q.c, `REVOKE pg_all_access FROM PUBLIC; CREATE TABLE w (id int); GRANT SELECT ON w TO ann;
		ALTER TABLE w RENAME TO former; CREATE TABLE w (id int); DROP TABLE former`)
	q.notices("UNDROP TABLE former", `came back with SELECT for role "ann", which lacks that on public.w`)
}
