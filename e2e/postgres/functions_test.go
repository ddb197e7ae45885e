package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
)

// TestRefusedDifferences has statements that PostgreSQL reads otherwise than a Flight client expects.
// A PostgreSQL client gets an error where it can get neither meaning.
func TestRefusedDifferences(t *testing.T) {
	t.Parallel()
	s := start(t)
	conn, flight := s.connect(t), harness.Dial(t, s.Flight)
	refused := func(t *testing.T, text, code string) {
		t.Helper()
		_, err := query(t, conn, text)
		expectCode(t, err, code)
	}

	t.Run("a name in a quoted body means something else", func(t *testing.T) {
		const total = "CREATE OR REPLACE FUNCTION total() RETURNS bigint LANGUAGE sql AS 'SELECT sum(n) * factor() FROM sale'"
		mustExec(t, conn, `CREATE TABLE sale AS SELECT 1 AS n; CREATE SCHEMA tenant; CREATE TABLE tenant.sale AS SELECT 20 AS n; CREATE SCHEMA rates;
			CREATE FUNCTION factor() RETURNS int RETURN 1; CREATE FUNCTION rates.factor() RETURNS int RETURN 3`, total, "CREATE VIEW totals AS SELECT total()")
		for _, c := range []struct{ change, undo, want string }{
			{"SET search_path = tenant, public", "RESET search_path", "20"},
			{"SET search_path = rates, public", "RESET search_path", "3"},
			{"ALTER FUNCTION factor RENAME TO former; CREATE FUNCTION factor() RETURNS int RETURN 5", "DROP FUNCTION factor; ALTER FUNCTION former RENAME TO factor", "5"},
			{"CREATE TEMP TABLE sale AS SELECT 7 AS n", "DISCARD TEMP", "7"},
			{"ALTER TABLE sale RENAME n TO m; ALTER TABLE sale ADD n int DEFAULT 9", "ALTER TABLE sale DROP n; ALTER TABLE sale RENAME m TO n", "9"},
		} {
			expectRows(t, conn, "SELECT total()", "1")
			mustExec(t, conn, c.change)
			expectRows(t, conn, "SELECT total()", c.want)
			refused(t, "TABLE totals", "0A000")
			mustExec(t, conn, c.undo)
		}
		mustExec(t, conn, "ALTER TABLE sale RENAME TO earlier")
		expectRows(t, conn, "SELECT total()", "1")
		mustExec(t, conn, "CREATE TABLE sale AS SELECT 300 AS n")
		expectRows(t, conn, "SELECT total()", "300")
		harness.ExpectRows(t, flight, "SELECT total()", "1")
		mustExec(t, conn, total)
		expectRows(t, conn, "SELECT total()", "300")
	})

	t.Run("a volatile function misses the changes of its statement", func(t *testing.T) {
		mustExec(t, conn, `CREATE TABLE invoice AS SELECT generate_series(1, 2) AS n; CREATE VIEW numbers AS TABLE invoice;
			CREATE FUNCTION following() RETURNS int RETURN (SELECT max(n) + 1 FROM numbers);
			CREATE FUNCTION above(x int) RETURNS SETOF int LANGUAGE sql AS 'SELECT max(n) + x FROM invoice'`)
		for _, text := range []string{
			"INSERT INTO invoice SELECT following() FROM generate_series(1, 1025)",
			"INSERT INTO invoice SELECT following() FROM generate_series(1, 2) g ORDER BY g",
			"INSERT INTO invoice SELECT a FROM generate_series(1, 2) g, above(g) a RETURNING n",
			"INSERT INTO invoice SELECT g FROM generate_series(3, 2000) g WHERE g <= following()",
			"UPDATE invoice SET n = s.v FROM (SELECT following() AS v) s",
			"WITH w AS (INSERT INTO invoice VALUES (9) RETURNING n) SELECT following() FROM w",
		} {
			refused(t, text, "0A000")
			_, err := conn.PgConn().ExecParams(harness.Context(t), text, nil, nil, nil, nil).Close()
			expectCode(t, err, "0A000")
			expectRows(t, conn, "SELECT n FROM invoice ORDER BY n", "1", "2")
		}
		_, err := conn.PgConn().ExecParams(harness.Context(t), "UPDATE invoice SET n = following() WHERE n = 1", nil, nil, nil, nil).Close()
		harness.NoError(t, err)
		harness.MustExec(t, flight, "INSERT INTO invoice VALUES (following()), (following())")
		expectRows(t, conn, "SELECT n FROM invoice ORDER BY n", "2", "3", "4", "4")
		mustExec(t, conn, "EXPLAIN ANALYZE UPDATE invoice SET n = following()")
		expectRows(t, conn, "SELECT n FROM invoice ORDER BY n", "5", "6", "7", "8")
	})

	t.Run("a temporary table changes no policy", func(t *testing.T) {
		mustExec(t, conn, `CREATE TABLE allowed AS SELECT 1 AS id; CREATE TABLE secret AS SELECT generate_series(1, 2) AS id;
			CREATE FUNCTION is_allowed(int) RETURNS bool STABLE LANGUAGE sql AS 'SELECT $1 IN (SELECT id FROM allowed)'`,
			"CREATE ROLE guest", "GRANT SELECT ON allowed, secret TO guest", "ALTER TABLE secret ENABLE ROW LEVEL SECURITY",
			"CREATE POLICY own ON secret USING (is_allowed(id))", "SET ROLE guest")
		defer mustExec(t, conn, "DISCARD TEMP", "RESET ROLE")
		expectRows(t, conn, "TABLE secret", "1")
		mustExec(t, conn, "CREATE TEMP TABLE allowed AS SELECT 2 AS id")
		refused(t, "TABLE secret", "0A000")
	})

	t.Run("a policy hides the earlier rows of an update", func(t *testing.T) {
		mustExec(t, conn, `CREATE TABLE task (open bool, n bigint); INSERT INTO task VALUES (true), (true), (true);
			ALTER TABLE task ENABLE ROW LEVEL SECURITY; CREATE ROLE closer; GRANT ALL ON task TO closer;
			CREATE POLICY reads ON task FOR SELECT USING (open); CREATE POLICY writes ON task FOR UPDATE USING (true);
			CREATE FUNCTION open_tasks() RETURNS bigint RETURN (SELECT count(*) FROM task)`,
			"SET ROLE closer", "UPDATE task SET open = false, n = open_tasks()", "RESET ROLE")
		expectRows(t, conn, "SELECT n FROM task ORDER BY n", "1", "2", "3")
	})

	t.Run("a policy counts the rows of its own statement", func(t *testing.T) {
		mustExec(t, conn, `CREATE TABLE seat (n int); ALTER TABLE seat ENABLE ROW LEVEL SECURITY; CREATE ROLE passenger; GRANT ALL ON seat TO passenger;
			CREATE FUNCTION taken(x int) RETURNS bigint SECURITY DEFINER RETURN (SELECT count(*) FROM seat WHERE n = x);
			CREATE POLICY quota ON seat USING (true) WITH CHECK (taken(n) < 2)`, "SET ROLE passenger")
		refused(t, "INSERT INTO seat VALUES (0), (0), (0)", "0A000")
		mustExec(t, conn, "INSERT INTO seat VALUES (0)", "RESET ROLE")
	})

	t.Run("an effect beside SKIP LOCKED", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE job (id int PRIMARY KEY)")
		refused(t, "SELECT set_config('app.job', id::text, false) FROM job LIMIT 1 FOR UPDATE SKIP LOCKED", "0A000")
	})

	t.Run("a view keeps the function of a PostgreSQL client", func(t *testing.T) {
		mustExec(t, conn, "CREATE FUNCTION sqrt(int) RETURNS text RETURN 'own'; CREATE VIEW rooted AS SELECT sqrt(4) AS r")
		harness.ExpectRows(t, flight, "SELECT r, sqrt(4) FROM rooted", "own,2")
		harness.ExpectRows(t, flight, "SHOW CREATE VIEW rooted", "CREATE VIEW public.rooted AS SELECT public.sqrt(4) AS r")
	})

	t.Run("a name finds a column of another case", func(t *testing.T) {
		const inner = "SELECT count(*) FROM member WHERE userid IN (SELECT UserId FROM banned)"
		mustExec(t, conn, `CREATE TABLE member AS SELECT generate_series(1, 3) AS userid; CREATE TABLE banned AS SELECT 2 AS "UserId"`)
		expectRows(t, conn, inner, "1") // It is written like the column.
		refused(t, `CREATE FUNCTION is_banned(userid int) RETURNS bool RETURN EXISTS (SELECT FROM banned WHERE "UserId" = userid)`, "42702")
		mustExec(t, conn, `CREATE FUNCTION is_banned(userid int) RETURNS bool RETURN EXISTS (SELECT FROM banned WHERE "UserId" = "userid")`)
		harness.MustExec(t, flight, "CREATE VIEW stored AS "+inner)
		expectRows(t, conn, "SELECT count, is_banned(1), is_banned(2) FROM stored", "1|f|t")
	})
}
