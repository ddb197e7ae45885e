package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
)

const parted = `CREATE TABLE parted (id int PRIMARY KEY, n int) PARTITION BY RANGE (id); CREATE TABLE p0 PARTITION OF parted FOR VALUES FROM (0) TO (10);
	CREATE TABLE p1 PARTITION OF parted FOR VALUES FROM (10) TO (20); INSERT INTO parted VALUES (1, 1), (11, 1)`

func TestAddedColumnsAndPartitions(t *testing.T) {
	p := startPair(t, parted, `CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (id int PRIMARY KEY, m mood); INSERT INTO t VALUES (1, 'ok'), (2, NULL);
		CREATE TABLE bare (n int); ALTER TABLE bare REPLICA IDENTITY FULL; INSERT INTO bare VALUES (1), (1), (2)`)
	flags := []string{"--tables", "t,bare,parted"}
	m := p.follow(flags...)
	for _, change := range []string{
		"ALTER TABLE t ADD a text DEFAULT 'it''s; %d', ADD b int[] DEFAULT '{1,2}', ADD c timestamptz NOT NULL DEFAULT now(), ADD d jsonb DEFAULT '{}', ADD e bytea DEFAULT '\\x01'",
		"INSERT INTO t (id) VALUES (3); ALTER TABLE t ADD f numeric(5,1) DEFAULT 5; ALTER TABLE t ALTER f SET DEFAULT 6; INSERT INTO t (id) VALUES (4)",
		"ALTER TABLE t ADD g int; ALTER TABLE t ALTER g SET DEFAULT 7; INSERT INTO t (id) VALUES (5)",
		"INSERT INTO bare VALUES (3); ALTER TABLE bare ADD a int DEFAULT 9; DELETE FROM bare WHERE n > 1",
		"ALTER TABLE parted ADD a text DEFAULT 3",
		"CREATE TABLE p2 PARTITION OF parted FOR VALUES FROM (20) TO (30); INSERT INTO parted VALUES (21)",
		"ALTER TYPE mood ADD VALUE 'new'", "UPDATE t SET m = 'new' WHERE id = 2", "VACUUM FULL p2", "CREATE INDEX ON t (a); UPDATE t SET g = 1",
	} {
		p.sql(change)
		p.same("t", "bare", "parted")
	}
	steady(t, m)
	m.Stop()
	p.sql("INSERT INTO t (id) VALUES (6)", "ALTER TABLE t ADD h bool DEFAULT true", "INSERT INTO t (id, h) VALUES (7, NULL)")
	m = p.follow(flags...)
	p.same("t")
	steady(t, m)
}

func TestAddedColumnAppearsWithItsTransaction(t *testing.T) {
	p := startPair(t, oneTable, "CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u SELECT generate_series(1, 60000)")
	m := p.follow("--tables", "t,u")
	p.sql("ALTER TABLE t ADD a int DEFAULT 0; ALTER TABLE u ADD a int DEFAULT 0; UPDATE u SET a = 1; UPDATE t SET a = 1")
	p.awaitOnly("SELECT t::text || u::text FROM t JOIN u USING (id) WHERE id = 1", "(1,1)(1)", "(1,1,1)(1,1)")
	p.same("t", "u")
	steady(t, m)
	// The renamed label ends the transaction that has added the column.
	p.sql("CREATE TYPE mood AS ENUM ('a'); ALTER TABLE t ADD m mood; UPDATE t SET m = 'a'; ALTER TYPE mood RENAME VALUE 'a' TO 'b'")
	p.same("t")
}

// A commit that waits for a synchronous standby is in the stream, but not yet in the catalog.
func TestColumnThatIsStreamedBeforeItIsVisible(t *testing.T) {
	p := startPair(t, oneTable)
	m := p.follow("--tables", "t")
	p.sql("ALTER SYSTEM SET synchronous_standby_names = 'absent'", "SELECT pg_reload_conf()")
	p.await("SHOW synchronous_standby_names", "absent")
	psql := p.Command("psql", p.URL(), "-c", "ALTER TABLE t ADD a int DEFAULT 1; UPDATE t SET a = 2 WHERE id = 1")
	harness.NoError(t, psql.Start())
	defer end(psql)
	p.await("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND application_name = 'psql'", "1")
	p.await("SELECT bool_or(sent_lsn >= '"+p.sql("SELECT pg_current_wal_flush_lsn()")[0]+"') FROM pg_stat_replication", "t")
	p.sql("ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()")
	harness.NoError(t, psql.Wait())
	p.same("t")
	steady(t, m)
}

func TestChangesOutsideTheStream(t *testing.T) {
	p := startPair(t, parted, "CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (id int PRIMARY KEY, n int, m mood); INSERT INTO t VALUES (1, 1, 'ok'), (2, 2, NULL)")
	flags := []string{"--tables", "t,parted"}
	m := p.follow(flags...)
	harness.MustExec(t, p.skein, "CREATE VIEW v AS SELECT n FROM t; CREATE ROLE reader; GRANT SELECT ON t TO reader; CREATE INDEX ON t (n)")
	for _, change := range []string{
		"ALTER TABLE t ADD u uuid DEFAULT gen_random_uuid()", "ALTER TABLE t ADD g int GENERATED ALWAYS AS (id * 2) STORED",
		"ALTER TABLE t ALTER n TYPE int USING n * 10", "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", "TRUNCATE p0",
		"CREATE TABLE p2 (LIKE parted); INSERT INTO p2 VALUES (21); ALTER TABLE parted ATTACH PARTITION p2 FOR VALUES FROM (20) TO (30)",
		"ALTER TABLE parted DETACH PARTITION p1", "DROP TABLE p2",
	} {
		p.sql(change)
		p.same("t", "parted")
	}
	for _, changes := range [][]string{
		{"ALTER TABLE t ADD d int DEFAULT 4", "VACUUM FULL t"},
		{"ALTER TYPE mood ADD VALUE 'a'", "UPDATE t SET m = 'a'", "ALTER TYPE mood RENAME VALUE 'a' TO 'b'"},
	} {
		m.Stop()
		p.sql(changes...)
		m = p.follow(flags...)
		p.same("t")
	}
	harness.ExpectRows(t, p.skein, "SELECT sum(n), has_table_privilege('reader', 't', 'SELECT') FROM v", "30,true")
}

// Each change is one transaction, so the mirror never sees the definitions within it.
func TestChangesThatLeaveTheDefinition(t *testing.T) {
	p := startPair(t, parted, `CREATE TYPE mood AS ENUM ('ok', 'a "b\,', 'NULL', ''); CREATE TYPE tone AS ENUM ('low'); CREATE TYPE two AS (a int, b tone);
		CREATE TABLE t (id int PRIMARY KEY, a int, b int, moods mood[], twos two[]); ALTER TABLE t REPLICA IDENTITY FULL;
		INSERT INTO t VALUES (1, 2, 3, '{ok}', '{"(1,low)"}')`)
	flags := []string{"--tables", "t,parted"}
	m := p.follow(flags...)
	p.sql("INSERT INTO t (id, moods) VALUES (9, enum_range(NULL::mood) || NULL::mood)", "REINDEX TABLE CONCURRENTLY t", "UPDATE t SET a = 1")
	p.same("t")
	steady(t, m)
	const swap = "ALTER TABLE t RENAME a TO x; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME x TO b;"
	for _, change := range []string{
		"ALTER TABLE t ADD c int DEFAULT 4; UPDATE t SET c = 9; ALTER TABLE t DROP c; ALTER TABLE t ADD c int DEFAULT 5; INSERT INTO t (id) VALUES (8)",
		swap + "INSERT INTO t VALUES (2, 3, 4);" + swap,
		"ALTER TABLE t DROP CONSTRAINT t_pkey; INSERT INTO t VALUES (2, 7, 7); DELETE FROM t WHERE id = 2 AND a <> 7; ALTER TABLE t ADD PRIMARY KEY (id)",
		"ALTER TYPE two ADD ATTRIBUTE c int", "ALTER TYPE two DROP ATTRIBUTE a", "ALTER TYPE tone RENAME VALUE 'low' TO 'deep'",
		"ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'; UPDATE t SET moods = '{fine}'; ALTER TYPE mood RENAME VALUE 'fine' TO 'ok'",
		"CREATE UNLOGGED TABLE p2 PARTITION OF parted FOR VALUES FROM (20) TO (30); INSERT INTO parted VALUES (21); ALTER TABLE p2 SET LOGGED",
		"ALTER TABLE p0 SET UNLOGGED; INSERT INTO parted VALUES (2); ALTER TABLE p0 SET LOGGED",
		"ALTER TABLE parted ADD doc text",
		"ALTER TABLE p0 SET UNLOGGED; INSERT INTO parted VALUES (3); ALTER TABLE p0 SET LOGGED",
	} {
		t.Log(change)
		p.sql(change)
		p.same("t", "parted")
	}
}

func TestManyAlteredTablesAppearTogether(t *testing.T) {
	each := func(statement string) string {
		return "DO $$ BEGIN FOR i IN 1..40 LOOP EXECUTE format('" + statement + "', i); END LOOP; END $$"
	}
	p := startPair(t, each("CREATE TABLE t%s (id int PRIMARY KEY)"), "INSERT INTO t40 VALUES (7)",
		"CREATE TABLE large (id int PRIMARY KEY, pad text); INSERT INTO large SELECT generate_series(1, 5000), repeat('x', 1000)")
	m := p.follow("--tables", "public.*")
	p.sql(each("ALTER TABLE t%s ADD added int; INSERT INTO t%1$s VALUES (1, 2)"))
	p.awaitOnly("SELECT count(*)::text FROM information_schema.columns WHERE column_name = 'added'", "0", "40")
	p.same("t1", "t40", "large")
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM skein.tables WHERE starts_with(table_name, '_mirror_')", "0")
	steady(t, m)
}
