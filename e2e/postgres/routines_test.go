package postgres

import (
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

func failureOf(t *testing.T, conn *pgx.Conn, text, code string) *pgconn.PgError {
	t.Helper()
	_, err := query(t, conn, text)
	return expectCode(t, err, code)
}

func TestRoutineMessages(t *testing.T) {
	t.Parallel()
	config, err := pgx.ParseConfig(start(t).url())
	harness.NoError(t, err)
	var notices []string
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices = append(notices, n.Severity+" "+n.Message) }
	conn, err := pgx.ConnectConfig(harness.Context(t), config)
	harness.NoError(t, err)
	defer conn.Close(t.Context())

	mustExec(t, conn, `CREATE FUNCTION check_size(n int) RETURNS int LANGUAGE plpgsql AS $$
		BEGIN
			RAISE DEBUG 'hidden';
			RAISE WARNING '% is 100%% %', n, NULL;
			RAISE 'too large: %', n USING ERRCODE = 'U0001', DETAIL = 'd', HINT = 'h', COLUMN = 'c';
		END $$`)
	got := failureOf(t, conn, "DO $$ DECLARE n int; BEGIN\n n := check_size(7); END $$", "U0001")
	want := []string{"too large: 7", "d", "h", "c", "PL/pgSQL function check_size(integer) line 5 at RAISE\nPL/pgSQL function inline_code_block line 2 at assignment"}
	if fields := []string{got.Message, got.Detail, got.Hint, got.ColumnName, got.Where}; !slices.Equal(fields, want) {
		t.Errorf("the error has %q, want %q", fields, want)
	}
	if want := []string{"WARNING 7 is 100% <NULL>"}; !slices.Equal(notices, want) {
		t.Errorf("the notices are %q, want %q", notices, want)
	}
}

func TestRoutinesObeyLimits(t *testing.T) {
	t.Parallel()
	s := start(t)
	conn, other := s.connect(t), harness.Dial(t, s.Flight)
	mustExec(t, conn, "CREATE TABLE t (n int)",
		"CREATE FUNCTION endless() RETURNS SETOF text LANGUAGE plpgsql AS $$ BEGIN LOOP RETURN NEXT repeat('x', 10000); END LOOP; END $$")

	// No handler keeps a script alive, and a cancel undoes what the script has not committed.
	const stubborn = "LOOP BEGIN LOOP END LOOP; EXCEPTION WHEN query_canceled OR OTHERS THEN NULL; END; END LOOP;"
	ended := make(chan error, 1)
	go func() {
		_, err := query(t, conn, "DO $$ BEGIN INSERT INTO t VALUES (1); COMMIT; INSERT INTO t VALUES (2); "+stubborn+" END $$")
		ended <- err
	}()
	harness.Until(t, other, "SELECT n FROM t", "1")
	expectRows(t, s.connect(t), "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'DO %'", "t")
	expectCode(t, <-ended, "57014")
	expectRows(t, conn, "SELECT n FROM t", "1")

	mustExec(t, conn, "SET statement_timeout = '100ms'")
	failureOf(t, conn, "DO $$ BEGIN "+stubborn+" END $$", "57014")
	failureOf(t, conn, "DO $$ BEGIN SET statement_timeout = 0; LOOP PERFORM count(*) FROM t; END LOOP; END $$", "57014")

	mustExec(t, conn, "RESET statement_timeout", "SET work_mem = '16MB'")
	failureOf(t, conn, "SELECT count(*) FROM endless()", "53200")
	failureOf(t, conn, "DO $$ DECLARE a text[]; BEGIN LOOP a := a || repeat('x', 1000000); END LOOP; END $$", "53200")

	// The rows of a loop need not fit, and a variable's old values are released.
	mustExec(t, conn, `DO $$ DECLARE s text; n int := 0; BEGIN
		FOR s IN SELECT repeat('x', 10000) || g FROM generate_series(1, 4000) g LOOP n := n + 1; END LOOP;
		INSERT INTO t VALUES (n); END $$`)
	expectRows(t, conn, "SELECT max(n) FROM t", "4000")
}

func TestRoutinePrivileges(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "CREATE ROLE keeper", "CREATE ROLE guest",
		"CREATE TABLE secret AS SELECT 1 AS n", "CREATE TABLE hidden AS SELECT 2 AS n", "ALTER TABLE secret OWNER TO keeper",
		"CREATE FUNCTION as_caller(q text) RETURNS text LANGUAGE plpgsql AS $$ DECLARE s text; BEGIN EXECUTE q INTO s; RETURN s; END $$",
		"CREATE FUNCTION as_owner(q text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp AS $$ BEGIN RETURN as_caller(q); END $$",
		"CREATE PROCEDURE closed() LANGUAGE plpgsql AS 'BEGIN END'",
		"ALTER FUNCTION as_owner OWNER TO keeper", "REVOKE EXECUTE ON ALL PROCEDURES IN SCHEMA public FROM PUBLIC", "SET ROLE guest")

	expectRows(t, conn, "SELECT as_owner('SELECT n || current_user FROM secret'), as_caller('SELECT current_user'), current_user", "1keeper|guest|guest")
	for _, statement := range []string{
		"SELECT as_caller('SELECT n FROM secret')",
		"SELECT as_owner('SELECT n FROM hidden')",
		"SELECT as_owner('RESET ROLE')",
		"SELECT as_owner($$SELECT set_config('role', 'none', false)$$)",
		"DO 'BEGIN BEGIN PERFORM as_owner($$SELECT 1 / 0$$); EXCEPTION WHEN OTHERS THEN NULL; END; PERFORM FROM secret; END'",
		"CALL closed()",
		"DROP FUNCTION as_owner",
		"CREATE OR REPLACE PROCEDURE closed() LANGUAGE plpgsql AS 'BEGIN END'",
	} {
		failureOf(t, conn, statement, "42501")
		expectRows(t, conn, "SELECT current_user", "guest")
	}
	mustExec(t, conn, "CREATE TEMP TABLE secret AS SELECT 9 AS n")
	expectRows(t, conn, "SELECT as_owner('SELECT n FROM secret'), as_caller('SELECT n FROM secret')", "1|9")
}

// PostgreSQL would hide the function's change from the statement that calls it.
func TestStatementCannotReadWhatItsFunctionChanges(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (n int)", "CREATE FUNCTION add() RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES (1); RETURN 1; END'")
	failureOf(t, conn, "SELECT add(), (SELECT count(*) FROM t)", "0A000")
	expectRows(t, conn, "SELECT count(*) FROM t", "0")
}

func TestDescribedQueriesRunNoRoutine(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (n int)", "CREATE FUNCTION add() RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES (1); RETURN 1; END'",
		"PREPARE p AS SELECT add()", "DESCRIBE SELECT add()", "DESCRIBE add()", "SELECT * FROM (DESCRIBE SELECT add())", "EXPLAIN EXECUTE p",
		"CREATE TABLE x AS EXECUTE p WITH NO DATA", "EXPLAIN (ANALYZE 'OFF') SELECT add()", "EXPLAIN (ANALYZE, ANALYZE false) SELECT add()",
		"DO 'BEGIN EXPLAIN SELECT add(); EXCEPTION WHEN syntax_error THEN NULL; END'")
	expectRows(t, conn, "SELECT count(*) FROM t", "0")
	mustExec(t, conn, "EXPLAIN ANALYZE EXECUTE p")
	expectRows(t, conn, "SELECT count(*) FROM t", "1")
}

// Such a statement is bound again under the table's lock.
func TestRoutineReplacesATableByAQueryOfIt(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t AS SELECT g AS n FROM generate_series(1, 5) g",
		"CREATE FUNCTION five() RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN 5; END'",
		"CREATE OR REPLACE TABLE t AS SELECT * FROM t WHERE n < five()",
		"DO $$ #variable_conflict use_variable\nDECLARE n int := 2; BEGIN CREATE OR REPLACE TABLE t AS SELECT * FROM t WHERE t.n > n; END $$")
	expectRows(t, conn, "SELECT n FROM t ORDER BY n", "3", "4")
}

func TestRoutineDependsOnTheTablesOfItsSignature(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	define := func(table, filter string) string {
		return "CREATE OR REPLACE FUNCTION above(low " + table + " DEFAULT NULL) RETURNS SETOF " + table +
			" LANGUAGE plpgsql AS 'BEGIN low.n := coalesce(low.n, 0) " + filter + "; RETURN NEXT low; END'"
	}
	mustExec(t, conn, "CREATE TABLE t (n int)", define("t", "+ 1"))
	failureOf(t, conn, "DROP TABLE t", "2BP01")
	mustExec(t, conn, "ALTER TABLE t RENAME TO u", "CREATE TABLE t (other text)", "ALTER TABLE u ADD COLUMN s text", "ALTER TABLE u ALTER n TYPE bigint")
	expectRows(t, conn, "SELECT * FROM above()", "1|NULL")
	failureOf(t, conn, "DROP FUNCTION above(t)", "42883")
	failureOf(t, conn, "CREATE FUNCTION above(u) RETURNS int LANGUAGE plpgsql AS 'BEGIN END'", "42723")
	mustExec(t, conn, "CREATE FUNCTION above(t) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN $1.other; END'", "DROP FUNCTION above(t)")
	mustExec(t, conn, define("u", "+ 2"), "COMMENT ON FUNCTION above(u) IS 'c'", "DROP TABLE t")
	expectRows(t, conn, "SELECT n, pg_get_function_result('above'::regproc) FROM above()", "2|SETOF public.u")
	mustExec(t, conn, "DROP TABLE u CASCADE")
	expectRows(t, conn, "SELECT count(*) FROM pg_proc WHERE proname = 'above'", "0")
}

func TestRoutineReturnsRowsOfTheCatalog(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (n int)",
		"CREATE FUNCTION mine() RETURNS SETOF pg_class LANGUAGE plpgsql AS $$ BEGIN RETURN QUERY SELECT * FROM pg_class WHERE relname = 't'; END $$")
	expectRows(t, conn, "SELECT relname, relkind FROM mine()", "t|r")
}

func TestNoErrorAfterACommitInvitesARetry(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (n int)")
	for code, want := range map[string]string{"40001": "40003", "40P01": "40003", "08006": "40003", "23505": "23505"} {
		failureOf(t, conn, "DO $$ BEGIN INSERT INTO t VALUES (1); COMMIT; RAISE SQLSTATE '"+code+"'; END $$", want)
	}
	failureOf(t, conn, "DO $$ BEGIN INSERT INTO t VALUES (1); RAISE SQLSTATE '40001'; END $$", "40001")
	expectRows(t, conn, "SELECT count(*) FROM t", "4")
}

func TestDumpKeepsRoutines(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, target := start(t), start(t)
	mustExec(t, source.connect(t), "CREATE TABLE z AS SELECT 7 AS n",
		"CREATE FUNCTION all_z(low int DEFAULT 0) RETURNS SETOF z LANGUAGE plpgsql STABLE AS $f$ BEGIN RETURN QUERY EXECUTE $$TABLE z$$; END $f$",
		"CREATE FUNCTION same(v anyelement, OUT w anyelement, OUT s text) LANGUAGE plpgsql AS $$ BEGIN w := v; s := 'it''s'; END $$",
		"CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := 1; RETURN NEW; END'",
		"CREATE PROCEDURE total(OUT n bigint, VARIADIC more int[]) LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp "+
			"AS 'DECLARE r z; BEGIN SELECT * INTO r FROM all_z(); n := r.n + more[2]; END'",
		"CREATE PROCEDURE fill(k int) LANGUAGE sql AS 'INSERT INTO z VALUES (k)'",
		"COMMENT ON PROCEDURE total IS 'sums'", "REVOKE EXECUTE ON PROCEDURE fill FROM PUBLIC")
	plain := source.dump(t)
	target.restore(t, plain)
	sameLines(t, target.dump(t), plain)
	conn := target.connect(t)
	expectRows(t, conn, "CALL total(NULL, 1, 2)", "9")
	expectRows(t, conn, "SELECT * FROM same(1.5)", "1.5|it's")
}
