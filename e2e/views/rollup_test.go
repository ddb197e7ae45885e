package views

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// scripted is a session that ends the test at an error, and logs its statements.
type scripted struct {
	session
	t *testing.T
}

func newScripted(t *testing.T, db *database) scripted {
	return scripted{session{harness.Dial(t, db.address)}, t}
}

func (s scripted) do(format string, args ...any) {
	s.t.Helper()
	s.t.Logf(format, args...)
	harness.MustExec(s.t, s.Client, fmt.Sprintf(format, args...))
}

func (s scripted) value(query string) string {
	s.t.Helper()
	rows, err := s.rows(query)
	harness.NoError(s.t, err)
	return rows[0]
}

func differences(a, b string) string {
	return fmt.Sprintf("((%s) EXCEPT ALL (%s)) UNION ALL ((%[2]s) EXCEPT ALL (%[1]s))", a, b)
}

var rollupQueries = []string{
	"SELECT date_trunc('day', at) AS day, k, count(*) AS n, sum(x) AS x FROM e GROUP BY 1, 2",
	"SELECT date_trunc('week', at) AS day, max(x) AS x, count(DISTINCT k) AS n FROM e GROUP BY 1 HAVING count(*) > 1 ORDER BY 1",
	"SELECT date_trunc('day', at) AS day, k, rank() OVER (PARTITION BY date_trunc('day', at) ORDER BY sum(x)) FROM e GROUP BY 1, 2",
}

// rollupEvents must leave the frozen rows alone.
var rollupEvents = []string{
	"DELETE FROM e WHERE x < 30",
	"UPDATE e SET x = x + 1, at = at - interval '3 days' WHERE k = 1",
	"TRUNCATE e",
	"DELETE FROM e WHERE k = 0; VACUUM e",
	"ALTER TABLE e ALTER x TYPE bigint",
	"CREATE OR REPLACE TABLE e AS SELECT * FROM e WHERE k <> 2",
	"ALTER TABLE e ALTER k SET NOT NULL",
	"ALTER MATERIALIZED VIEW r RESET (refresh)",
	"ALTER MATERIALIZED VIEW r SET (refresh = 'incremental')",
	"ALTER MATERIALIZED VIEW r SET (refresh = 'incremental')",
	"BEGIN; DELETE FROM e; REFRESH MATERIALIZED VIEW r; ROLLBACK",
}

// After each refresh, a rollup has its former frozen rows and the open rows of its query. A falling freeze_after stands
// for the passage of time.
func TestRandomRollups(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	count := uint64(6)
	if testtier.Reduced(t) {
		count = 1
	}
	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seeds, count); seed++ {
		rng, query := rand.New(rand.NewPCG(seed, 4)), rollupQueries[seed%uint64(len(rollupQueries))]
		insert := func() {
			s.do("INSERT INTO e SELECT now() - nullif(i * %d %% 1500, 7) * interval '1 hour', i %% 3, i FROM range(100) r(i)", 1+rng.IntN(1500))
		}
		zone, pauses := []string{"UTC", "Asia/Kolkata", "America/Santiago"}[rng.IntN(3)], rand.New(rand.NewPCG(seed, 5))
		s.do("SET TIME ZONE '%s'; CREATE TABLE e (at timestamptz, k int, x int)", zone)
		insert()
		s.do("CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', freeze_after = '50 days') AS %s", query)
		for days := 50; days > 0; days -= rng.IntN(6) {
			frozen := "day < '" + s.value("SELECT frozen_before::text FROM skein.materialized_views") + "'"
			s.do("CREATE OR REPLACE TABLE kept AS SELECT * FROM r WHERE %s", frozen)
			s.do("ALTER MATERIALIZED VIEW r SET (freeze_after = '%d days')", days)
			insert()
			s.do("%s", rollupEvents[rng.IntN(len(rollupEvents))])
			s.do("REFRESH MATERIALIZED VIEW r")
			harness.ExpectRows(t, s.Client, differences("TABLE r", "TABLE kept UNION ALL SELECT * FROM ("+query+") q WHERE ("+frozen+") IS NOT TRUE"))
			harness.ExpectRows(t, s.Client, `SELECT as_of - freeze_after - frozen_before BETWEEN '0' AND '8 days', coalesce(last_reason, '') ~ 'match|failed'
				FROM skein.materialized_views`, "true,false")
			if pauses.IntN(4) == 0 { // A session in another zone starts and pauses a schedule. The view must keep its own zone.
				s.do("SET TIME ZONE 'Asia/Tokyo'; ALTER MATERIALIZED VIEW r SET (refresh_every = '1 hour')")
				s.do("ALTER MATERIALIZED VIEW r RESET (refresh_every); REFRESH MATERIALIZED VIEW r")
				s.do("SET TIME ZONE '%s'", zone)
			}
		}
		s.do("DROP MATERIALIZED VIEW r; DROP TABLE e")
	}
}

// Expiry waits for a paused rollup, and for a period that is longer than the ttl.
func TestRollupOutlivesItsRows(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startCluster(t))
	s.do(`CREATE TABLE e (at timestamptz) WITH (ttl = '1 second', history_retention = '0'); INSERT INTO e VALUES (NULL);
		CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', freeze_after = '1 second') AS SELECT date_trunc('second', at), nullif(count(at), 0) AS n FROM e GROUP BY 1;
		CREATE MATERIALIZED VIEW long WITH (freeze_after = '1 second', refresh_every = '100 ms') AS SELECT date_trunc('century', at), count(*) AS n FROM e GROUP BY 1;
		DELETE FROM e; INSERT INTO e SELECT now() FROM range(5)`)
	expectRowsAfterAPass := func(want string) {
		t.Helper()
		harness.Until(t, s.Client, "SELECT max(at) < now() - interval '1 second' FROM e", "true")
		s.do("INSERT INTO e VALUES ('1990-01-01')")
		harness.Until(t, s.Client, "SELECT count(*) FROM e WHERE at < '2000-01-01'", "0")
		harness.ExpectRows(t, s.Client, "SELECT count(*), (SELECT sum(n) FROM r) FROM e", want)
	}
	expectRowsAfterAPass("5,")
	s.do("ALTER MATERIALIZED VIEW r SET (refresh_every = '50 ms')")
	harness.Until(t, s.Client, "SELECT frozen_before > (SELECT max(at) FROM e) FROM skein.materialized_views WHERE table_name = 'r'", "true")
	expectRowsAfterAPass("5,5")
	s.do("DROP MATERIALIZED VIEW long")
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
	s.do("REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, "SELECT sum(n) FROM r", "5")
}

// While the boundary moves all the time, each row is either in the view or late, and no other session fails.
func TestRollupBesideOtherSessions(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, t.TempDir())
	db := &database{address: server.Flight}
	s, other, reader := newScripted(t, db), newScripted(t, db), newScripted(t, db)
	s.do(`CREATE TABLE e (at timestamptz) WITH (ttl = '1 second');
		CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', refresh_every = '20 ms', freeze_after = '1 second') AS SELECT at, count(*) AS n FROM e GROUP BY 1;
		CREATE MATERIALIZED VIEW above WITH (refresh = 'incremental', refresh_every = '20 ms') AS SELECT sum(n) AS n FROM r`)
	reader.do("BEGIN ISOLATION LEVEL REPEATABLE READ")
	rounds := 60
	if testtier.Reduced(t) {
		rounds = 10
	}
	for range rounds {
		s.do("INSERT INTO e SELECT now() - i * interval '200 ms' FROM range(10) r(i)")
		harness.NoError(t, together(
			func() error {
				return s.exec("BEGIN ISOLATION LEVEL READ COMMITTED; REFRESH MATERIALIZED VIEW r; COMMIT")
			},
			func() error { return other.exec("REFRESH MATERIALIZED VIEW r") }))
		reader.value("SELECT count(*) FROM r")
	}
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
	harness.Until(t, s.Client, "SELECT n + late_rows, late_rows_exact FROM above, skein.materialized_views WHERE table_name = 'r'", fmt.Sprint(10*rounds, ",true"))
	late := s.value("SELECT max(late_rows) FROM skein.materialized_views")
	harness.NoError(t, harness.ContainsAll(harness.MetricsText(t, server.HTTP), `skein_view_late_rows{schema="public",view="r"} `+late))
}
