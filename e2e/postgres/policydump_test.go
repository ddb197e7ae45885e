package postgres

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// TestDumpKeepsPolicies dumps policies whose names have changed, and restores them into Skein and into PostgreSQL.
func TestDumpKeepsPolicies(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source := withRoles(t, start(t))
	harness.MustExec(t, harness.Dial(t, source.Flight), `
		CREATE TYPE level AS ENUM ('low', 'high'); CREATE FUNCTION positive(n int) RETURNS boolean RETURN n > 0;
		CREATE TABLE pay (id int PRIMARY KEY, who text); INSERT INTO pay VALUES (1, 'keeper'), (2, 'bo'), (3, 'keeper');
		CREATE TABLE member (id int, rank level); INSERT INTO member VALUES (1, 'high'), (2, 'high'), (3, 'low');
		CREATE VIEW mine WITH (security_barrier, security_invoker) AS SELECT id FROM pay; GRANT SELECT ON pay, member, mine TO keeper;
		ALTER TABLE pay ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE POLICY own ON pay USING (who = current_user) WITH CHECK (positive(id));
		CREATE POLICY "High" ON pay AS RESTRICTIVE FOR SELECT TO keeper, "the reader" USING (EXISTS (SELECT FROM member m WHERE m.id = pay.id AND rank = 'high'));
		COMMENT ON POLICY own ON pay IS 'by name';
		ALTER TABLE pay RENAME who TO payee; ALTER TABLE pay RENAME TO wage; ALTER TABLE member RENAME id TO number; ALTER FUNCTION positive RENAME TO above_zero`)
	psql := func(s *server, script string) string {
		return s.run(t, script, pgProgram(t, "psql"), "-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1")
	}
	harness.NoError(t, harness.ContainsAll(source.run(t, `\d wage`+"\n"+`\dp wage`, pgProgram(t, "psql"), "-X"),
		"Policies (forced row security enabled):", `POLICY "High" AS RESTRICTIVE FOR SELECT`, "USING ((payee = current_user))", "(u): (payee = current_user)"))
	plain, copied := source.dump(t), withRoles(t, start(t))
	for _, target := range []*server{copied, withRoles(t, startPostgreSQL(t))} {
		target.restore(t, plain)
		got := psql(target, `SELECT relforcerowsecurity FROM pg_class WHERE relname = 'wage'; SELECT obj_description(oid, 'pg_policy') FROM pg_policy WHERE polname = 'own';
			SET ROLE keeper; SELECT id FROM mine`)
		if want := "t\nby name\n1"; strings.TrimSpace(got) != want {
			t.Errorf("the copy answers %q, want %q", got, want)
		}
	}
	sameLines(t, copied.dump(t), plain)
}
