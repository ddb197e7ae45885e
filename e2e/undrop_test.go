package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/app/cli/client"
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
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 2)
	c, other := harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])
	harness.AwaitNodes(t, c, 3)
	harness.MustExec(t, c, `CREATE TABLE t (id INT PRIMARY KEY) WITH (tablets = 3, replicas = 1); INSERT INTO t SELECT * FROM generate_series(1, 100);
		CREATE TABLE everywhere (id INT) WITH (replicas = 3)`)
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
	harness.Until(t, c, "SELECT table_name, row_count, bytes > 0 FROM skein.table_history", "t,100,true")
	harness.MustExec(t, c, "UNDROP TABLE t")
	harness.MustExec(t, c, "INSERT INTO t VALUES (0)")
	harness.ExpectRows(t, c, "SELECT count(*), sum(id) FROM t", "101,5050")
	harness.ExpectRows(t, c, "SELECT count(*) FROM skein.replicas WHERE node_id = 3", "0")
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
