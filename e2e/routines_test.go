package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

const createFill = `CREATE PROCEDURE fill(upto int, OUT total bigint) LANGUAGE plpgsql AS $$
DECLARE
    r t;  -- a comment; with a semicolon
BEGIN
    FOR i IN 1..upto LOOP
        BEGIN
            INSERT INTO t VALUES (i);
        EXCEPTION WHEN unique_violation THEN
            RAISE NOTICE 'has %;', i;
        END;
        COMMIT;
    END LOOP;
    total := 0;
    FOR r IN SELECT * FROM t LOOP total := total + r.id; END LOOP;
END $$`

func TestShellRunsRoutines(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	out, stderr, code := r.run("CREATE TABLE t (id int PRIMARY KEY);\n"+createFill+";\nDO $$ BEGIN INSERT INTO t VALUES (2); RAISE WARNING 'without rows'; END $$;\n"+
		"CALL fill(3, NULL);\nDO $x$ BEGIN\n PERFORM 1 / 0;\nEND $x$;\n", "--format", "csv")
	if code != harness.ExitFailure {
		t.Errorf("the exit code is %d", code)
	}
	harness.NoError(t, harness.ContainsAll(out, "total\n6\n"))
	harness.NoError(t, harness.ContainsAll(stderr, "without rows", "has 2;", "22012", "line 2 at PERFORM"))
}

func TestRoutinesSurviveRestartsAndBackups(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	from := harness.StartDev(t, data)
	source := harness.Dial(t, from.Flight)
	harness.MustExec(t, source, "CREATE TABLE former (id int PRIMARY KEY)")
	harness.MustExec(t, source, "CREATE FUNCTION last(unused former DEFAULT NULL) RETURNS SETOF former LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT max(id) FROM t; END'")
	harness.MustExec(t, source, "ALTER TABLE former RENAME TO t")
	harness.MustExec(t, source, createFill)
	harness.ExpectRows(t, source, "CALL fill(2, NULL)", "3")
	from.Kill()
	from = harness.StartDev(t, data)
	harness.ExpectRows(t, harness.Dial(t, from.Flight), "CALL fill(3, NULL)", "6")

	to := harness.StartDev(t, ":memory:")
	succeeds(t, "3 rows", "backup", folder, "--addr", from.Flight)
	succeeds(t, "3 rows", "restore", folder, "--addr", to.Flight)
	succeeds(t, "3 rows", "restore", folder, "--addr", to.Flight, "--replace")
	succeeds(t, "3 rows", "restore", folder, "--addr", from.Flight, "--replace")
	harness.ExpectRows(t, harness.Dial(t, from.Flight), "SELECT id FROM last()", "3")
	target := harness.Dial(t, to.Flight)
	harness.ExpectRows(t, target, "CALL fill(4, NULL)", "10")
	harness.ExpectRows(t, target, "SELECT id FROM last()", "4")
}

// A call uses the current definitions of the routine and of its tables, whichever gateway has changed them.
func TestRoutinesOnACluster(t *testing.T) {
	t.Parallel()
	cluster := harness.StartClusterOf(t, harness.Workers, 2)
	first, second := harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])
	harness.MustCreate(t, first, "CREATE TABLE t (id int PRIMARY KEY) PARTITION BY HASH (id) WITH (tablets = 3)")
	harness.MustExec(t, first, createFill)
	harness.ExpectRows(t, second, "CALL fill(4, NULL)", "10")
	harness.MustExec(t, first, "ALTER TABLE t ADD COLUMN note text")
	harness.ExpectRows(t, second, "CALL fill(5, NULL)", "15")
	for version := range 3 {
		harness.MustExec(t, first, fmt.Sprintf("CREATE OR REPLACE FUNCTION v() RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN %d; END'", version))
		harness.ExpectRows(t, second, "SELECT count(*) FROM t WHERE id > v()", fmt.Sprint(5-version))
	}
	harness.Refused(t, second, "DO 'BEGIN DELETE FROM t; ALTER TABLE t DROP COLUMN note; ASSERT false; END'", "P0004")
	harness.ExpectRows(t, first, "SELECT count(*), count(note) FROM t", "5,0")
}

// It must be safe for a superuser to call another role's SECURITY DEFINER routine.
func TestDefinerHasNoPowerOfItsCaller(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	for _, statement := range []string{
		"CREATE ROLE guest",
		"CREATE FUNCTION as_guest(q text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER AS 'DECLARE s text; BEGIN EXECUTE q INTO s; RETURN s; END'",
		"ALTER FUNCTION as_guest OWNER TO guest",
		"CREATE PROCEDURE enrol() LANGUAGE plpgsql AS $$ BEGIN CREATE USER bob PASSWORD 'swordfish'; END $$",
	} {
		harness.MustExec(t, c, statement)
	}
	harness.ExpectRows(t, c, "SELECT count(*), count(*) FILTER (statement LIKE '%sword' || 'fish%') FROM skein.recent_queries WHERE statement LIKE 'CREATE %'", "3,0")
	harness.ExpectRows(t, c, "SELECT as_guest($$SELECT count(*) FROM skein.recent_queries WHERE statement LIKE 'CREATE %'$$)", "0")
}

func TestRoutineThatIsRestoredWithOneTableIsNoDefiner(t *testing.T) {
	t.Parallel()
	server, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT 1 AS n")
	harness.MustExec(t, c, "CREATE PROCEDURE clear(r t) LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN DELETE FROM public.t; END'")
	succeeds(t, "1 row", "backup", folder, "--addr", server.Flight)
	succeeds(t, "1 row", "restore", folder, "--addr", server.Flight, "--table", "t", "--replace")
	harness.ExpectRows(t, c, "SELECT prosecdef FROM pg_proc WHERE proname = 'clear'", "false")
	harness.MustExec(t, c, "CALL clear(NULL)")
	harness.ExpectRows(t, c, "SELECT count(*) FROM t", "0")
}
