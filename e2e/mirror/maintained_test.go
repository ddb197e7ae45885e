package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestMaintainedViewFollowsMigrations(t *testing.T) {
	p := startPair(t, `CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TABLE t (id int PRIMARY KEY, n smallint, m mood, spare int);
		INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'b'), (3, 3, 'b')`)
	m := p.follow("--tables", "t")
	const query = "SELECT m, m::text AS label, count(*), sum(n)::bigint AS total, max(n)::bigint AS most FROM t GROUP BY m"
	harness.MustExec(t, p.skein, "CREATE MATERIALIZED VIEW v WITH (refresh = 'incremental', refresh_every = '50 ms') AS "+query)
	same := func() {
		t.Helper()
		p.sameRows("SELECT v::text FROM ("+query+") v", "SELECT v::text FROM v")
	}
	for _, change := range []string{
		"ALTER TABLE t ADD d int DEFAULT 4", "ALTER TABLE t DROP spare", "ALTER TABLE t RENAME d TO e", "ALTER TABLE t ADD u uuid DEFAULT gen_random_uuid()",
		"ALTER TABLE t ALTER n TYPE int", "ALTER TABLE t ALTER n TYPE bigint USING n * 10", "ALTER TYPE mood ADD VALUE 'c' BEFORE 'a'", "UPDATE t SET m = 'c' WHERE id = 1",
		"ALTER TYPE mood RENAME VALUE 'b' TO 'z'", "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, e)", "TRUNCATE t",
	} {
		t.Log(change)
		p.sql(change)
		same()
		p.sql("INSERT INTO t (id, n, m) SELECT coalesce(max(id), 0) + 1, 7, 'a' FROM t")
		same()
	}
	m.Stop()
	p.sql("UPDATE t SET n = 8")
	p.follow("--tables", "t", "--recopy")
	same()

	// A result that no longer fits the view's column stops the view, but not the mirror.
	harness.MustExec(t, p.skein, "CREATE MATERIALIZED VIEW narrow WITH (refresh = 'incremental', refresh_every = '50 ms') AS SELECT e FROM t")
	p.sql("ALTER TABLE t ALTER e TYPE bigint", "UPDATE t SET e = 5000000000, n = 9")
	same()
	harness.Until(t, p.skein, "SELECT e, failures FROM narrow, skein.materialized_views WHERE table_name = 'narrow'", "5000000000,0")
}
