package mirror

import (
	"strings"
	"testing"
)

func TestOwnPublication(t *testing.T) {
	for name, c := range map[string]struct {
		version                   int
		form, flags, rows, tables string
	}{
		"tables":         {0, "TABLE t, parted", "", "TABLE t", "parted"},
		"some tables":    {0, "TABLE t, parted", "--tables t", "TABLE t", ""},
		"partition root": {0, "TABLE t, parted WITH (publish_via_partition_root)", "", "TABLE t", "parted"},
		"all tables":     {0, "ALL TABLES", "", "TABLE t", "other parted"},
		"schema":         {15, "TABLES IN SCHEMA public", "", "TABLE t", "other parted"},
		"column list":    {15, "TABLE t (id)", "", "SELECT id FROM t", ""},
		"row filter":     {15, "TABLE t WHERE (id % 2 = 0)", "", "SELECT * FROM t WHERE id % 2 = 0", ""},
	} {
		t.Run(name, func(t *testing.T) {
			needVersion(t, c.version)
			p := startPair(t, oneTable, parted, "CREATE PUBLICATION dba FOR "+c.form)
			p.loginAs("reader", "REPLICATION") // This user could neither alter nor drop the publication.
			p.sql("GRANT SELECT ON t, parted TO reader; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader")
			m := p.follow(append(strings.Fields(c.flags), "--publication", "dba")...)
			for _, change := range []string{
				otherTable, "UPDATE t SET id = id + 11; INSERT INTO t VALUES (3, 3), (4, 4); UPDATE parted SET id = 12 WHERE id = 1; UPDATE other SET n = 2",
				"ALTER TABLE t ADD u uuid DEFAULT gen_random_uuid(); TRUNCATE p1; INSERT INTO parted VALUES (2, 2)",
			} {
				p.sql(change)
				p.sameRows("SELECT r::text FROM ("+c.rows+") r", "SELECT t::text FROM t")
				p.same(strings.Fields(c.tables)...)
			}
			p.settle("public")
			p.awaitTables(strings.Fields(c.tables + " t")...)
			p.verify(0, nil, `"t": equal`)
			m.Stop()
			p.source = ""
			p.succeed("--drop")
			p.await("SELECT pubname FROM pg_publication", "dba")
			p.await(leftInSource, "1")
		})
	}
}

func TestAlteredOwnPublication(t *testing.T) {
	needVersion(t, 15)
	p := startPair(t, oneTable, otherTable, "CREATE PUBLICATION dba FOR TABLE t WHERE (id > 1)")
	p.follow("--publication", "dba")
	for _, change := range []string{
		"ALTER PUBLICATION dba SET TABLE t, other",
		"ALTER PUBLICATION dba DROP TABLE t; UPDATE t SET n = 7; ALTER PUBLICATION dba ADD TABLE t",
	} {
		p.sql(change)
		p.same("t", "other")
	}
	p.sql("ALTER PUBLICATION dba DROP TABLE t")
	p.awaitState("t", "skipped")
	p.sql("UPDATE t SET n = 8; ALTER PUBLICATION dba ADD TABLE t")
	p.same("t")
}

func TestUnusablePublications(t *testing.T) {
	p := startPair(t, oneTable, otherTable, "CREATE PUBLICATION dba FOR TABLE t; CREATE PUBLICATION partial FOR TABLE t WITH (publish = 'insert, update, delete')")
	p.launch("--publication", "absent").AwaitRefusal("absent")
	p.launch("--publication", "partial").AwaitRefusal("partial", "publish")
	p.launch("--publication", "dba", "--tables", "other").AwaitRefusal("other", "publication")
	p.await(leftInSource, "2")
}
