package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestReadOnlyAndRelease(t *testing.T) {
	p := startPair(t, oneTable, otherTable)
	m := p.follow("--tables", "t,other")
	p.sql("ALTER TABLE t ALTER n TYPE bigint USING n + 1") // A new copy keeps the protection.
	p.same("t")
	for _, statement := range []string{
		"INSERT INTO t VALUES (9, 9)", "UPDATE t SET n = 0", "DELETE FROM other", "TRUNCATE t", "DROP TABLE t", "ALTER TABLE t ADD a int",
		"ALTER TABLE other ADD FOREIGN KEY (n) REFERENCES t ON DELETE CASCADE",
	} {
		harness.Refused(t, p.skein, statement, "55000")
	}
	p.settle("public")
	harness.MustExec(t, p.skein, "ALTER TABLE t RESET (mirror)")
	harness.MustExec(t, p.skein, "UPDATE t SET n = 0")
	for range 2 {
		p.sql("UPDATE t SET n = n + 1; UPDATE other SET n = n + 1")
		p.same("other")
		p.awaitState("t", "released")
		harness.ExpectRows(t, p.skein, "SELECT sum(n) FROM t", "0")
		m.Stop()
		m = p.follow("--tables", "t,other")
	}
	m.Stop()
	harness.Refused(t, p.skein, "DELETE FROM other", "55000")
	p.succeed("--drop")
	harness.MustExec(t, p.skein, "DELETE FROM other")
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM skein.mirrors", "0")
}
