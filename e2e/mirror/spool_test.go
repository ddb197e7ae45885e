package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const spooledTables = `CREATE TABLE t (id int, part text, n int, pad text, twice int GENERATED ALWAYS AS (2 * n) STORED, PRIMARY KEY (part, id));
	INSERT INTO t SELECT g, md5(g::text), 1, repeat('x', 1800) FROM generate_series(1, 5000) g;
	CREATE TABLE bare (id int, n int, pad json); ALTER TABLE bare REPLICA IDENTITY FULL;
	INSERT INTO bare SELECT nullif(id % 2000, 0), n, to_json(pad) FROM t`

// Each statement on all rows fills more than one batch, so a row's changes meet only in the spool.
func TestSpooledTransactions(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t)
	c.AwaitAll()
	p := &pair{postgres: startPostgres(t), addr: c.Flight, skein: harness.Dial(t, c.Flight)}
	p.sql(spooledTables)
	harness.ShrinkThresholds(t)
	m := p.follow("--tables", "t,bare")
	for _, transaction := range []string{
		`UPDATE t SET n = 2; UPDATE t SET id = -id WHERE id % 2 = 0; DELETE FROM t WHERE id % 3 = 0;
			UPDATE bare SET n = 2; UPDATE t SET id = abs(id), n = 3; UPDATE bare SET n = 1 WHERE id % 2 = 0;
			DELETE FROM bare WHERE ctid IN (SELECT min(ctid) FROM bare GROUP BY id)`,
		`DELETE FROM bare WHERE ctid IN (SELECT min(ctid) FROM bare GROUP BY id)`,
		`INSERT INTO bare SELECT bare.* FROM bare, generate_series(1, 4)`,
		// An unchanged large value is read from a row that is still in the spool.
		`UPDATE t SET pad = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 500) g) WHERE id = 1; UPDATE bare SET n = 4; UPDATE t SET n = 5`,
		`UPDATE bare SET n = 6; TRUNCATE bare; INSERT INTO bare VALUES (1, 7)`,
	} {
		p.sql(transaction)
		p.same("t", "bare")
	}
	steady(t, m)
}

func TestSpoolNoticesAMissingRow(t *testing.T) {
	p := startPair(t, spooledTables, otherTable)
	harness.ShrinkThresholds(t)
	m := p.follow("--tables", "t,bare,other")
	for table, found := range map[string]string{"t": "4999", "bare": "4997"} {
		harness.MustExec(t, p.asMirror(), "DELETE FROM "+table+" WHERE id = 1")
		p.sql("UPDATE " + table + " SET n = 2")
		m.AwaitLog("it has " + found + " of 5000 rows") // No single batch has so many.
		p.same(table)
	}
}

func TestSpoolWithoutThePrivilege(t *testing.T) {
	p := startPair(t, oneTable)
	harness.MustExec(t, p.skein, `CREATE USER root SUPERUSER PASSWORD 'long enough'; CREATE USER etl PASSWORD 'long enough';
		REVOKE pg_all_access FROM PUBLIC; GRANT CREATE ON SCHEMA public TO etl; REVOKE TEMPORARY ON DATABASE skein FROM PUBLIC`)
	p.server.Stop()
	harness.StartDev(t, p.data, "--flight", p.addr, "--auth", "users")
	p.skein = harness.DialAs(t, p.addr, client.Access{User: "root", Password: "long enough"})
	harness.ShrinkThresholds(t)
	m := p.follow("--tables", "t", "--user", "etl", "--password-file", harness.PasswordFile(t, "long enough"))
	p.sql("UPDATE t SET n = 9")
	p.same("t")
	expectWarning(t, m, "TEMPORARY")
	steady(t, m)
}
