package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

const retiredTables = "SELECT count(*) FROM skein.table_history WHERE state <> 'live'"

func TestUndropKeepsGrantsAndTellsWhatIsLost(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, `CREATE USER eve PASSWORD 'e'; CREATE USER joe PASSWORD 'j'; GRANT USAGE, CREATE ON SCHEMA s TO PUBLIC;
		GRANT SELECT ON s.t TO bob, eve; CREATE TABLE s.own (id SERIAL); ALTER TABLE s.own OWNER TO eve; CREATE VIEW s.v AS TABLE s.t;
		CREATE TABLE s.child (t BIGINT CONSTRAINT up REFERENCES s.t); DROP TABLE s.t, s.own CASCADE; INSERT INTO s.child VALUES (99);
		DROP USER eve; CREATE USER eve PASSWORD 'e'`)
	eve := harness.DialAs(t, g.server.Flight, client.Access{User: "eve", Password: "e"})
	harness.ExpectRows(t, g.bob, "SELECT table_name, owner FROM skein.table_history", "t,ann")
	harness.ExpectRows(t, eve, retiredTables, "0")
	for _, statement := range []string{"UNDROP TABLE s.t", "UNDROP TABLE s.own", "VACUUM s.t"} {
		harness.Refused(t, g.bob, statement, "42501")
		harness.Refused(t, eve, statement, "42501")
	}
	harness.MustExec(t, g.bob, "VACUUM")
	ann := fileQueries{t, g.ann}
	ann.notices("UNDROP TABLE s.t", `foreign key "up" did not come back`, "view s.v was dropped")
	ann.notices("UNDROP TABLE s.own")
	harness.ExpectRows(t, g.bob, "SELECT count(*) FROM s.t", "50")
	for _, statement := range []string{"TABLE s.t", "TABLE s.own", "SELECT nextval('s.own_id_seq')"} {
		harness.Refused(t, eve, statement, "42501")
	}
	// A REVOKE covers the tables that a table has replaced.
	harness.MustExec(t, g.ann, "CREATE OR REPLACE TABLE s.t (a INT); REVOKE SELECT ON s.t FROM bob; ALTER TABLE s.t OWNER TO joe")
	joe := harness.DialAs(t, g.server.Flight, client.Access{User: "joe", Password: "j"})
	harness.Refused(t, joe, "UNDROP TABLE s.t AS public.t", "42501")
	harness.MustExec(t, joe, "UNDROP TABLE s.t AS before")
	harness.Refused(t, g.bob, "TABLE s.before", "42501")
}

func TestDroppedTableSurvivesMovesAndRestarts(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 2)
	c, other := harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])
	harness.AwaitNodes(t, c, 3)
	harness.MustExec(t, c, `CREATE TABLE t (id INT PRIMARY KEY) WITH (tablets = 3, replicas = 1); INSERT INTO t SELECT * FROM generate_series(1, 100);
		CREATE TABLE everywhere (id INT) WITH (replicas = 3); INSERT INTO everywhere VALUES (1)`)
	harness.MustExec(t, other, "BEGIN")
	harness.MustExec(t, other, "DELETE FROM t")
	harness.MustExec(t, c, "DROP TABLE t, everywhere")
	if _, err := harness.Query(harness.Context(t), other, "COMMIT"); err == nil {
		t.Error("a transaction has committed to a dropped table")
	}
	harness.MustExec(t, c, "CALL skein.drain_node(3)")
	cluster.StopAll()
	cluster.StartAll()
	cluster.AwaitAll()
	c = harness.Dial(t, cluster.Flights[0])
	harness.Until(t, c, "SELECT table_name, row_count, bytes > 0 FROM skein.table_history ORDER BY 1", "everywhere,1,true", "t,100,true")
	fileQueries{t, c}.notices("UNDROP TABLE everywhere", "replicas = 2 instead of 3")
	harness.MustExec(t, c, "INSERT INTO everywhere VALUES (2)")
	harness.ExpectRows(t, c, "SELECT sum(id) FROM everywhere", "3")
	harness.MustExec(t, c, "UNDROP TABLE t")
	harness.MustExec(t, c, "INSERT INTO t VALUES (0)")
	harness.ExpectRows(t, c, "SELECT count(*), sum(id) FROM t", "101,5050")
	harness.ExpectRows(t, c, "SELECT count(*) FROM skein.replicas WHERE node_id = 3", "0")
	// A node that only has dropped tables hands them over before it is removed.
	harness.MustExec(t, c, "DROP TABLE t, everywhere; CALL skein.remove_node(2); UNDROP TABLE t")
	harness.ExpectRows(t, c, "SELECT count(*) FROM t", "101")
}

func TestDroppedTablesEndByAgeAndForSpace(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE brief (a INT) WITH (history_retention = '1s'); CREATE TABLE t AS SELECT 1 AS a; DROP TABLE brief, t")
	harness.Until(t, c, "SELECT table_name FROM skein.table_history", "t")
	harness.Refused(t, c, "UNDROP TABLE brief", "42P01")
	server.Stop()
	c = harness.Dial(t, harness.StartDev(t, data, "--history-min-free", "100").Flight)
	harness.Until(t, c, retiredTables, "0")
	harness.Refused(t, c, "UNDROP TABLE t", "42P01")
}

func TestScratchTablesDoNotEndOtherHistory(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir(), "--history-min-free", "0").Flight)
	harness.MustExec(t, c, `CREATE TABLE orders (id INT, total INT) WITH (history_retention = '30 days'); INSERT INTO orders VALUES (1, 1250);
		CREATE TABLE plain AS SELECT 7 AS a; DROP TABLE orders; DROP TABLE plain`)
	for i := range 102 {
		harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE scratch%d (a INT); DROP TABLE scratch%[1]d", i))
	}
	harness.MustExec(t, c, "UNDROP TABLE orders; UNDROP TABLE plain")
	harness.ExpectRows(t, c, "SELECT total, a FROM orders, plain", "1250,7")
}

func TestUndropBringsItsForeignKeysOrNothing(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, t.TempDir())
	c, other := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	const keys = "SELECT string_agg(constraint_name, ' ' ORDER BY constraint_name) FROM information_schema.referential_constraints"
	harness.MustExec(t, c, `CREATE TABLE top (id INT PRIMARY KEY); CREATE TABLE side (id BIGINT PRIMARY KEY) WITH (tablets = 2);
		CREATE TABLE mid (id INT PRIMARY KEY, t INT CONSTRAINT a REFERENCES top, t2 INT CONSTRAINT b REFERENCES top, s INT CONSTRAINT c REFERENCES side,
			m INT CONSTRAINT d REFERENCES mid) WITH (tablets = 2);
		CREATE TABLE low (m INT CONSTRAINT e REFERENCES mid ON DELETE CASCADE, n INT CONSTRAINT f REFERENCES mid);
		INSERT INTO top VALUES (1); INSERT INTO side VALUES (1); INSERT INTO mid VALUES (1, 1, 1, 1, 1), (2, 1, NULL, 1, 1); INSERT INTO low VALUES (2, 1);
		ALTER TABLE top ADD m INT CONSTRAINT g REFERENCES mid; COMMENT ON CONSTRAINT e ON low IS 'kept'; SET lock_timeout = '50ms'`)
	for _, held := range []string{"top", "side", "low"} {
		harness.MustExec(t, c, "DROP TABLE mid CASCADE")
		harness.MustExec(t, other, "BEGIN; ALTER TABLE "+held+" ADD x INT")
		harness.Refused(t, c, "UNDROP TABLE mid", "55P03")
		harness.Refused(t, c, "TABLE mid", "42P01")
		harness.MustExec(t, other, "COMMIT")
		fileQueries{t, c}.notices("UNDROP TABLE mid")
		harness.ExpectRows(t, c, keys, "a b c d e f g")
	}
	for _, orphan := range []string{"INSERT INTO low VALUES (9)", "INSERT INTO mid (id, s) VALUES (3, 9)", "INSERT INTO mid (id, m) VALUES (3, 9)", "DELETE FROM top", "UPDATE top SET m = 9"} {
		harness.Refused(t, other, orphan, "23503")
	}
	harness.ExpectRows(t, c, "SELECT obj_description(oid, 'pg_constraint') FROM pg_constraint WHERE conname = 'e'", "kept")
	// Only the keys that the rows violate are left out. A rewrite of the other table is no obstacle.
	harness.MustExec(t, c, "RESET lock_timeout; DROP TABLE mid CASCADE; DELETE FROM side; UPDATE low SET n = 9; ALTER TABLE low ALTER m TYPE SMALLINT; ALTER TABLE top ALTER x TYPE TEXT")
	fileQueries{t, c}.notices("UNDROP TABLE mid", `"c" did not come back`, `"f" did not come back`)
	harness.ExpectRows(t, c, keys, "a b d e g")
	harness.MustExec(t, c, "DELETE FROM mid WHERE id = 2")
	harness.ExpectRows(t, c, "SELECT count(*) FROM low", "0")
}

func TestUndropFindsTheOwnTableBehindAnothers(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "GRANT USAGE, CREATE ON SCHEMA s, public TO bob")
	harness.MustExec(t, g.bob, "CREATE TABLE report AS SELECT 1 AS a; DROP TABLE report; SET search_path = s, public")
	harness.MustExec(t, g.ann, "CREATE TABLE report (b INT); CREATE TABLE s.report (b INT); DROP TABLE report, s.report")
	harness.MustExec(t, g.bob, "UNDROP TABLE report AS mine")
	harness.ExpectRows(t, g.bob, "TABLE public.mine", "1")
	harness.Refused(t, g.bob, "UNDROP TABLE report", "42501")
}

func TestHistoryThatEndsEarlyIsNamed(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, t.TempDir())
	c := harness.Dial(t, server.Flight)
	columns := make([]string, 1500)
	for i := range columns {
		columns[i] = fmt.Sprintf("c%060d INT", i)
	}
	harness.MustExec(t, c, "CREATE TABLE wide ("+strings.Join(columns, ", ")+")")
	renames := strings.Repeat("ALTER TABLE wide RENAME TO other; ALTER TABLE other RENAME TO wide; ", 7)
	fileQueries{t, c}.notices(renames+"SELECT 1", "the history of table public.wide", "has ended early")
	server.AwaitLog("history has ended early", "public.wide")
}
