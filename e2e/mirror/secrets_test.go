package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestExclusionsFollowPartitions(t *testing.T) {
	needVersion(t, 15)
	p := startPair(t, parted, "ALTER TABLE parted ADD token text DEFAULT 'classified', ADD name text DEFAULT 'harmless'")
	p.keepSecret("classified", "harmless")
	p.follow("--tables", "public.*", "--exclude-columns", "parted.token")
	p.sql("ALTER TABLE parted DETACH PARTITION p1", "CREATE TABLE p2 (LIKE parted INCLUDING ALL); INSERT INTO p2 VALUES (21, 1, 'classified')")
	p.awaitTables("p1", "p2", "parted")
	p.sql("ALTER TABLE parted ATTACH PARTITION p2 FOR VALUES FROM (20) TO (30)", "UPDATE parted SET n = 2; UPDATE p1 SET n = 2")
	for _, table := range []string{"parted", "p1"} {
		p.sameRows("SELECT (id, n, name)::text FROM "+table, "SELECT t::text FROM "+table+" t")
	}
	p.settle("public")
	p.awaitTables("p1", "parted")
}

func TestUnseenRenameOfAnExcludedColumn(t *testing.T) {
	needVersion(t, 15)
	p := startPair(t, users)
	p.keepSecret("classified", "harmless")
	p.follow("--tables", "users", "--exclude-columns", "users.token").Stop()
	p.await("SELECT bool_or(active) FROM pg_replication_slots", "f")
	p.sql("ALTER TABLE users RENAME token TO hash", "SELECT pg_drop_replication_slot('skein_mirror_main')")
	p.launch("--tables", "users", "--exclude-columns", "users.token", "--recopy").AwaitRefusal("no column")
	p.follow("--tables", "users", "--exclude-columns", "users.hash", "--recopy")
}

func TestStagedRowsAreHidden(t *testing.T) {
	p := startPair(t, oneTable, otherTable)
	p.follow("--tables", "t,other")
	harness.MustExec(t, p.skein, "CREATE VIEW v AS SELECT n FROM t")
	p.sql("ALTER TABLE t DROP n")
	harness.Until(t, p.skein, `SELECT bool_or(rowsecurity) FROM pg_tables WHERE tablename LIKE '\_mirror%'`, "true")
}

func TestSuperuserRunsNoFunctionOfAFoundTable(t *testing.T) {
	if version(t) >= 18 {
		t.Skip("the stream has stored generated columns")
	}
	p := startPair(t, oneTable, `CREATE ROLE low; CREATE FUNCTION f(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1';
		CREATE TABLE own (id int PRIMARY KEY, g int GENERATED ALWAYS AS (f(id)) STORED); ALTER TABLE own OWNER TO low;
		CREATE TABLE plain (id int PRIMARY KEY, g text GENERATED ALWAYS AS (id::text) STORED); ALTER TABLE plain OWNER TO low`)
	m := p.follow("--tables", "public.*")
	p.awaitState("own", "skipped", "superuser")
	p.awaitState("plain", "following")
	m.Stop()
	p.follow("--tables", "public.*,own")
	p.awaitState("own", "following")
}
