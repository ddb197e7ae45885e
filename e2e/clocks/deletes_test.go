package clocks

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// Each worker is a year ahead in turn, so one of them leads the meta group. So are both gateways, which run the jobs.
func TestWrongClockDeletesNothing(t *testing.T) {
	l, backups := startLab(t), t.TempDir()
	backUp := func() {
		t.Helper()
		if out, log, code := harness.Command(t, "", "backup", backups, "--addr", l.Flights[0], "--keep-for", "1 day"); code != 0 {
			t.Fatalf("skein backup exits with %d:\n%s%s", code, out, log)
		}
	}
	l.exec(
		"CREATE TABLE clicks (id int, at timestamptz)", "INSERT INTO clicks VALUES (0, now())",
		"CREATE MATERIALIZED VIEW daily WITH (refresh = 'incremental', refresh_every = '1 second', freeze_after = '2 days') AS "+
			"SELECT date_trunc('day', at) AS day, count(*) AS n FROM clicks GROUP BY 1",
		"CREATE TABLE events (id int, at timestamptz) WITH (ttl = '7 days')", "INSERT INTO events VALUES (0, now())",
		"CREATE TABLE notes (id int PRIMARY KEY)", "INSERT INTO notes VALUES (1), (2)",
		"CREATE TABLE dropped AS SELECT 1 AS id",
		"CREATE TEMPORARY TABLE scratch AS SELECT 1 AS id",
	)
	before := value(t, l.first, "SELECT now()::text")
	l.exec("DELETE FROM notes", "DROP TABLE dropped")
	backUp()
	backUp()

	for _, clock := range l.gateways {
		clock.Set(year)
	}
	for i, clock := range l.workers {
		clock.Set(year)
		awaitHealth(t, l.first, fmt.Sprintf(`^workers warning .*Withdrawn: node %d\.`, i+1))
		// An expired row shows that a pass has run, and a new click that the rollup was refreshed.
		l.exec("INSERT INTO events VALUES (-1, now() - interval '8 days')", "INSERT INTO clicks SELECT 1, min(at) FROM clicks")
		harness.Until(t, l.first, "SELECT id FROM events", "0")
		harness.Until(t, l.first, "SELECT sum(n) FROM daily", fmt.Sprint(i+2))
		backUp()
		clock.Set(0)
		awaitHealth(t, l.first, `^workers ok`)
	}

	for i := range l.Workers {
		l.lead("notes", i)
		harness.ExpectRows(t, l.second, fmt.Sprintf("SELECT count(*) FROM notes AS OF SYSTEM TIME '%s'", before), "2")
	}
	l.exec("UNDROP TABLE dropped")
	harness.ExpectRows(t, l.first, "SELECT count(*) FROM dropped, scratch", "1")
	list, _, _ := harness.Command(t, "", "backup", backups, "--list")
	if got := strings.Count(list, "manifest-"); got != 2+len(l.Workers) {
		t.Errorf("%d backups are left:\n%s", got, list)
	}
}
