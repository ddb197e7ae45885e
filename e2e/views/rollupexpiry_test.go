package views

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

const byCentury = "SELECT date_trunc('century', at), count(*) AS n FROM %s GROUP BY 1"

// awaitPass waits until a whole pass of expiry has run on table e.
func (s scripted) awaitPass() {
	s.t.Helper()
	for range 2 {
		harness.Until(s.t, s.Client, "SELECT count(*) FROM skein.jobs WHERE kind = 'expiry' AND table_name = 'e' AND phase = 'idle' AND updated > '"+s.value("SELECT now()::text")+"'", "1")
	}
}

func TestExpiryWaitsForAnUncommittedRollup(t *testing.T) {
	t.Parallel()
	query := fmt.Sprintf(byCentury, "e")
	for name, c := range map[string]struct{ before, open string }{
		"created":         {"", createRollup + query},
		"over a new view": {"", "CREATE VIEW v AS TABLE e; " + createRollup + fmt.Sprintf(byCentury, "v")},
		"populated":       {createRollup + query + " WITH NO DATA", "REFRESH MATERIALIZED VIEW r"},
		"altered":         {"CREATE MATERIALIZED VIEW r AS " + query, "ALTER MATERIALIZED VIEW r SET (freeze_after = '1 second')"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := startNode(t)
			s, other := newScripted(t, db), newScripted(t, db)
			s.do("CREATE TABLE e (at timestamptz) WITH (ttl = '1 second'); %s", c.before)
			s.do("BEGIN; %s", c.open)
			other.do("INSERT INTO e VALUES ('2020-01-01')")
			other.awaitPass()
			s.do("COMMIT; REFRESH MATERIALIZED VIEW r; INSERT INTO e VALUES ('1990-01-01')")
			harness.ExpectRows(t, s.Client, "SELECT n FROM r", "1")
			harness.Until(t, s.Client, "SELECT year(at) FROM e", "2020")
		})
	}
}

func TestExpiryOutlastsAnAbandonedRollup(t *testing.T) {
	t.Parallel()
	db := startNode(t)
	s := newScripted(t, db)
	s.do("CREATE TABLE e (at timestamptz) WITH (ttl = '1 second')")
	s.do("BEGIN; " + createRollup + "TABLE e; ROLLBACK; INSERT INTO e VALUES ('2020-01-01')")
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
	if testtier.Reduced(t) { // A lock outlasts its gateway by ten seconds.
		return
	}
	s.do("CREATE MATERIALIZED VIEW r AS TABLE e")
	s.do("BEGIN; ALTER MATERIALIZED VIEW r SET (freeze_after = '1 second')")
	db.crash(nil)
	s = newScripted(t, db)
	s.do("INSERT INTO e VALUES ('2020-01-01')")
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
}

func TestExpiryIgnoresTheLockOfAReadersRollup(t *testing.T) {
	t.Parallel()
	db := startNode(t)
	s, bob := newScripted(t, db), newScripted(t, db)
	s.do(createStrangers)
	bob.do("SET ROLE bob; " + createRollup + "SELECT e.day FROM e JOIN hers.kinds USING (k)")
	bob.do("BEGIN; ALTER MATERIALIZED VIEW r SET (freeze_after = '1 day')")
	s.do("ALTER TABLE hers.kinds SET (ttl = '1 day')")
	harness.Until(t, s.Client, "SELECT count(*) FROM hers.kinds", "0")
	bob.refused("40001", "COMMIT")
	s.do("ALTER TABLE hers.kinds RESET (ttl)")
	s.refused("55000", "REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, "SELECT count(*) FROM r", "1")
}

func TestPausedRollupCountsABacklog(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do(`CREATE TABLE e (at timestamptz) WITH (ttl = '1 second');
		CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', refresh_every = '20 ms', freeze_after = '1 second', freeze_paused = true) AS SELECT at, count(*) AS n FROM e GROUP BY 1`)
	harness.ExpectRows(t, s.Client, "SELECT reloptions::text ~ 'freeze_paused=true' FROM pg_class WHERE relname = 'r'", "true")
	for i, at := range []string{"'2020-01-01'", "(SELECT frozen_before FROM skein.materialized_views)"} {
		s.do("INSERT INTO e VALUES (%s)", at)
		s.awaitPass()
		s.do("REFRESH MATERIALIZED VIEW r; INSERT INTO e TABLE e; ALTER MATERIALIZED VIEW r RESET (freeze_paused)")
		harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
		s.do("ALTER MATERIALIZED VIEW r SET (freeze_paused = true); REFRESH MATERIALIZED VIEW r")
		harness.ExpectRows(t, s.Client, "SELECT sum(n), max(late_rows) FROM r, skein.materialized_views", fmt.Sprint(2*i+2, ",0"))
	}
}

// Each refresh moves the boundary past rows that it has yet to count, and those then expire.
func TestRollupSurvivesKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	db, rng := startCluster(t), rand.New(rand.NewPCG(*firstSeed, 5))
	s := newScripted(t, db)
	s.do(`CREATE TABLE e (at timestamptz) WITH (ttl = '1 second');
		CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', freeze_after = '1 second') AS SELECT at, count(*) AS n FROM e GROUP BY 1`)
	s.do("INSERT INTO e VALUES (NULL); REFRESH MATERIALIZED VIEW r; DELETE FROM e")
	const rounds, rows, refresh = 6, 1000, "REFRESH MATERIALIZED VIEW r"
	insert := func() {
		s.do("INSERT INTO e SELECT frozen_before + i * interval '1 microsecond' FROM skein.materialized_views, range(%d) r(i)", rows)
		harness.Until(t, s.Client, "SELECT frozen_before < now() - interval '1.2 seconds' FROM skein.materialized_views", "true")
	}
	for round := range rounds {
		insert()
		began := time.Now()
		s.do(refresh)
		took := time.Since(began)
		insert()
		t.Log(together(func() error {
			time.Sleep(took * time.Duration(round+1) / rounds) // aims at each phase of the refresh
			db.crash(rng)
			return nil
		}, func() error { return s.exec(refresh) }))
		s = newScripted(t, db)
		harness.Eventually(t, "a refresh after the kill", func(context.Context) error { return s.exec(refresh) })
	}
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
	s.do(refresh)
	harness.ExpectRows(t, s.Client, "SELECT sum(n), max(late_rows) FROM r, skein.materialized_views", fmt.Sprint(2*rounds*rows, ",0"))
}

// A script of pg_dump creates the view, loads the table, and only then refreshes.
func TestExpiryWaitsForAnUnpopulatedRollup(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE e (at timestamptz) WITH (ttl = '1 second'); " + createRollup + "TABLE e WITH NO DATA")
	s.do("INSERT INTO e VALUES ('2020-01-01')")
	s.awaitPass()
	s.do("REFRESH MATERIALIZED VIEW r")
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
	harness.ExpectRows(t, s.Client, "SELECT year(at) FROM r", "2020")
}
