package postgres

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// tenantSchema has a default and a policy whose function reads their own table.
const tenantSchema = `CREATE TABLE member (team int, who text, added_by text DEFAULT current_setting('app.who'));
	INSERT INTO member VALUES (1, 'ann', ''), (2, 'bo', ''); ALTER TABLE member OWNER TO keeper; GRANT SELECT, INSERT ON member TO PUBLIC;
	CREATE FUNCTION my_team() RETURNS int LANGUAGE sql STABLE SECURITY DEFINER SET search_path = ''
		AS $$ SELECT team FROM public.member WHERE who = current_setting('app.who') $$;
	ALTER FUNCTION my_team OWNER TO keeper; ALTER TABLE member ALTER team SET DEFAULT my_team();
	ALTER TABLE member ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON member USING (team = my_team())`

func TestDefaultsFollowTheWriter(t *testing.T) {
	t.Parallel()
	conn, ctx := withRoles(t, start(t)).connect(t), harness.Context(t)
	mustExec(t, conn, tenantSchema, `SET ROLE "the reader"`)
	_, err := conn.Prepare(ctx, "add", "INSERT INTO member (who) VALUES ($1)")
	harness.NoError(t, err)
	for who, want := range map[string]string{"ann": "1|ann|2", "bo": "2|bo|2"} {
		mustExec(t, conn, "BEGIN", "SELECT set_config('app.who', '"+who+"', true)")
		_, err = conn.Exec(ctx, "add", "new")
		harness.NoError(t, err)
		_, err = conn.PgConn().CopyFrom(ctx, strings.NewReader("new\n"), "COPY member (who) FROM STDIN")
		harness.NoError(t, err)
		expectRows(t, conn, "SELECT team, added_by, count(*) FROM member WHERE who = 'new' GROUP BY 1, 2", want)
		mustExec(t, conn, "COMMIT")
	}
}

func TestDumpKeepsTenantSchema(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, copied := withRoles(t, start(t)), withRoles(t, start(t))
	mustExec(t, source.connect(t), tenantSchema, "CREATE ROLE gate NOINHERIT VALID UNTIL 'infinity'")
	harness.NoError(t, harness.ContainsAll(source.run(t, `\du gate`, pgProgram(t, "psql"), "-X"), "No inheritance", "Password valid until infinity"))
	plain := source.dump(t)
	for _, target := range []*server{copied, withRoles(t, startPostgreSQL(t))} {
		target.restore(t, plain)
		conn := connectTo(t, target.url())
		mustExec(t, conn, `SET ROLE "the reader"; SET app.who = 'bo'`, "BEGIN", "INSERT INTO member (who) VALUES ('cy')")
		expectRows(t, conn, "SELECT * FROM member ORDER BY who", "2|bo|", "2|cy|bo")
		mustExec(t, conn, "ROLLBACK")
	}
	sameLines(t, copied.dump(t), plain)
}

func TestAuthenticatorRole(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	s := startSecured(t, files)
	ann := connectTo(t, s.as("ann", annsPassword))
	mustExec(t, ann, "REVOKE pg_all_access FROM PUBLIC", "SET TimeZone = 'Asia/Tokyo'",
		"CREATE ROLE web; CREATE USER gate NOINHERIT PASSWORD 'p' VALID UNTIL 'May 4 12:00:00 2115' IN ROLE web",
		"CREATE FUNCTION who() RETURNS text SECURITY DEFINER RETURN current_user || '/' || session_user",
		"REVOKE ALL ON FUNCTION who FROM PUBLIC; GRANT EXECUTE ON FUNCTION who TO web")
	gate := connectTo(t, s.as("gate", "p"))
	expectRows(t, gate, "SELECT valuntil FROM pg_user WHERE usename = 'gate'", "2115-05-04 03:00:00+00")
	for _, text := range []string{"SELECT who()", "ALTER ROLE gate VALID UNTIL 'infinity'", "ALTER ROLE gate INHERIT"} {
		_, err := query(t, gate, text)
		expectCode(t, err, "42501")
	}
	flight := harness.DialAs(t, "grpc+tls://"+s.Flight, client.Access{CA: files.CA, User: "gate", Password: "p"})
	harness.MustExec(t, flight, "SET ROLE web")
	harness.ExpectRows(t, flight, "SELECT who()", "ann/gate")

	_, err := query(t, ann, "ALTER ROLE gate VALID UNTIL 'soon'")
	expectCode(t, err, "22007")
	mustExec(t, ann, "ALTER ROLE gate VALID UNTIL 'yesterday'")
	expectCode(t, connectError(t, s.as("gate", "p")), "28P01")
	if _, err := harness.Query(harness.Context(t), flight, "SELECT 1"); err == nil || s.flightLogin(t, "gate", "p") == nil {
		t.Error("Flight accepts an expired password, or its token")
	}
	mustExec(t, gate, "SET ROLE web") // As in PostgreSQL, an open connection stays.
	expectRows(t, gate, "SELECT who()", "ann/gate")
	mustExec(t, ann, "ALTER ROLE gate VALID UNTIL 'infinity'", "ALTER ROLE gate SET role = web")
	expectRows(t, connectTo(t, s.as("gate", "p")), "SELECT current_user", "web")
}

// PostgreSQL's dump has the functions before the tables and functions that they name, and the grants last.
func TestTenantSchemaFromPostgreSQL(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, target := withRoles(t, startPostgreSQL(t)), withRoles(t, start(t))
	mustExec(t, source.connect(t), tenantSchema, `CREATE FUNCTION mates(but text) RETURNS TABLE (name text) LANGUAGE sql STABLE SECURITY DEFINER
		AS 'SELECT who FROM member WHERE team = my_team() AND who <> mates.but'; ALTER FUNCTION mates OWNER TO keeper;
		CREATE VIEW crew AS SELECT name FROM mates('bo'); ALTER VIEW crew OWNER TO keeper; GRANT SELECT ON crew TO PUBLIC`)
	target.restore(t, source.dump(t))
	conn := target.connect(t)
	mustExec(t, conn, `SET ROLE "the reader"; SET app.who = 'bo'`, "INSERT INTO member (who) VALUES ('cy')")
	expectRows(t, conn, "SELECT * FROM member ORDER BY who", "2|bo|", "2|cy|bo")
	mustExec(t, conn, "CREATE TEMP TABLE member AS SELECT 2 AS team, 'other' AS who")
	expectRows(t, conn, "TABLE crew", "cy")

	mustExec(t, conn, "RESET ROLE; SET check_function_bodies = off", "CREATE FUNCTION ping() RETURNS int LANGUAGE sql AS 'SELECT pong()'",
		"CREATE FUNCTION pong() RETURNS int LANGUAGE sql AS 'SELECT ping()'", "CREATE FUNCTION lost() RETURNS int LANGUAGE sql AS 'SELECT n FROM nowhere'",
		"CREATE FUNCTION peek() RETURNS int LANGUAGE sql AS 'SELECT n FROM later'", "CREATE TABLE later (n int)", `SET ROLE "the reader"`)
	for call, code := range map[string]string{"ping()": "54000", "lost()": "42P01", "peek()": "42501"} {
		_, err := query(t, conn, "SELECT "+call)
		expectCode(t, err, code)
	}
}

// The caller cannot see the table of the body, which must not look like a change of that table.
func TestUnrelatedDDLDoesNotRestartUnresolvedBody(t *testing.T) {
	t.Parallel()
	s := withRoles(t, start(t))
	admin, writer := s.connect(t), s.connect(t)
	mustExec(t, admin, "SET check_function_bodies = off", "CREATE SCHEMA private",
		`CREATE FUNCTION allowed(n int) RETURNS bool LANGUAGE sql STABLE SECURITY DEFINER SET search_path = private
			AS 'SELECT EXISTS (SELECT FROM team WHERE id = n)'`, "CREATE TABLE private.team AS SELECT 1 AS id",
		`CREATE TABLE doc (team int, attempt text); ALTER TABLE doc ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON doc USING (allowed(team));
		CREATE SEQUENCE attempts; GRANT ALL ON doc TO PUBLIC; GRANT ALL ON SEQUENCE attempts TO PUBLIC`, "SELECT pg_advisory_lock(1)")
	mustExec(t, writer, `SET ROLE "the reader"`, "BEGIN")
	done := blockOn(t, admin, writer, "INSERT INTO doc VALUES (1, nextval('attempts')::text || pg_advisory_xact_lock(1)::text)")
	mustExec(t, admin, "CREATE TABLE unrelated (n int)", "SELECT pg_advisory_unlock(1)")
	harness.NoError(t, <-done)
	expectRows(t, writer, "SELECT attempt FROM doc", "1")
}
