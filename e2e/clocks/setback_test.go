package clocks

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// expectWorkingTime checks the features that compare timestamps with the time of day, while the two are far apart.
func expectWorkingTime(t *testing.T, c *client.Client) {
	t.Helper()
	expectTrueTime(t, c)
	execAll(t, c,
		"CREATE TABLE events (id int, at timestamptz)",
		"INSERT INTO events VALUES (1, now()), (2, now() - interval '20 minutes'), (3, now() - interval '3 hours')",
		"CREATE MATERIALIZED VIEW recent WITH (refresh = 'incremental', refresh_every = '1 second') AS "+
			"SELECT count(*) AS n FROM events WHERE at > now() - interval '30 minutes'",
		"INSERT INTO events VALUES (4, now())",
	)
	harness.ExpectRows(t, c, "SELECT count(*) FROM events AS OF SYSTEM TIME now()", "4")
	harness.Until(t, c, "SELECT n FROM recent", "3")
	harness.MustExec(t, c, "ALTER TABLE events SET (ttl = '30 minutes')")
	harness.Until(t, c, "SELECT id FROM events ORDER BY 1", "1", "2", "4")
}

func TestSingleNodeIsSetBack(t *testing.T) {
	testtier.LongSequential(t)
	for name, stop := range map[string]func(*harness.Process){
		"stop": (*harness.Process).Stop, "kill": (*harness.Process).Kill, "running": nil,
	} {
		t.Run(name, func(t *testing.T) {
			clock, data := harness.NewClock(t, *release), t.TempDir()
			server := harness.StartDevProgram(t, clock.Program, data)
			c := harness.Dial(t, server.Flight)
			execAll(t, c, "CREATE TABLE notes (id int PRIMARY KEY)", "INSERT INTO notes VALUES (1)")
			clock.Set(time.Hour)
			execAll(t, c, "INSERT INTO notes VALUES (2), (3)", "CREATE TABLE old (at timestamptz) WITH (ttl = '1 day')",
				"INSERT INTO old VALUES (now() - interval '2 days')")
			harness.Until(t, c, "SELECT count(*) FROM old", "0")
			// No log has this read, and nothing may commit below it.
			clock.Set(2 * time.Hour)
			past := fmt.Sprintf("SELECT count(*) FROM notes AS OF SYSTEM TIME '%s'", value(t, c, "SELECT now()::text"))
			harness.ExpectRows(t, c, past, "3")

			if stop != nil {
				stop(server.Process)
			}
			clock.Set(0)
			if stop != nil {
				server = harness.StartDevProgram(t, clock.Program, data)
				c = harness.Dial(t, server.Flight)
			}
			harness.ExpectRows(t, c, "SELECT count(*) FROM notes", "3")
			execAll(t, c, "INSERT INTO notes VALUES (4)", "INSERT INTO old VALUES (now() - interval '2 days')")
			harness.ExpectRows(t, c, "SELECT count(*) FROM notes", "4")
			harness.ExpectRows(t, c, past, "3")
			harness.Until(t, c, "SELECT count(*) FROM old", "0")
			awaitHealth(t, c, `^clocks warning Timestamps are (2 hours|\d+ minutes) ahead`)
			expectWorkingTime(t, c)
			timeOfDay := fmt.Sprintf("SELECT count(*) FROM notes AS OF SYSTEM TIME '%s'", value(t, c, "SELECT now()::text"))
			out, log, _ := harness.Command(t, "", "sql", "--addr", server.Flight, "-c", timeOfDay)
			harness.NoError(t, harness.ContainsAll(out+log, "commit timestamps are ahead of the time of day"))
		})
	}
}

// A restore into a new cluster ends a lead. The backups of the old one then look newer than all later ones.
func TestLatestMomentAfterALead(t *testing.T) {
	testtier.LongSequential(t)
	clock, location := harness.NewClock(t, *release), t.TempDir()
	run := func(args ...string) {
		t.Helper()
		if out, log, code := harness.Command(t, "", args...); code != 0 {
			t.Fatalf("skein %v exits with %d:\n%s%s", args, code, out, log)
		}
	}
	clock.Set(time.Hour)
	old := harness.StartDevProgram(t, clock.Program, t.TempDir())
	execAll(t, harness.Dial(t, old.Flight), "CREATE TABLE notes (id int PRIMARY KEY)", "INSERT INTO notes VALUES (1)")
	run("backup", location, "--addr", old.Flight)

	successor := harness.StartDev(t, t.TempDir())
	c := harness.Dial(t, successor.Flight)
	run("restore", location, "--addr", successor.Flight, "--take-over")
	harness.MustExec(t, c, "INSERT INTO notes VALUES (2)")
	harness.Start(t, "backup", location, "--addr", successor.Flight, "--follow", "--interval", "1s")
	harness.Eventually(t, "a moment to restore", func(context.Context) error {
		out, log, _ := harness.Command(t, "", "backup", location, "--list")
		return harness.ContainsAll(out+log, "span  ")
	})

	target := harness.StartDev(t, t.TempDir())
	run("restore", location, "--addr", target.Flight, "--to", "latest")
	harness.ExpectRows(t, harness.Dial(t, target.Flight), "SELECT count(*) FROM notes", "2")
}

func TestClusterIsSetBack(t *testing.T) {
	l := planLab(t, *release)
	for _, clock := range l.workers {
		clock.Set(time.Hour)
	}
	l.start()
	createShop(l)
	harness.NoError(t, order(harness.Context(t), l.first, 1))
	for _, p := range append(l.Gateways, l.Workers...) {
		p.Kill()
	}
	l.install(*release)
	l.start()
	harness.ExpectAnswer(t, l.second, countShop, "1,1")
	harness.NoError(t, order(harness.Context(t), l.first, 2))
	harness.ExpectRows(t, l.second, countShop, "2,2")
	awaitHealth(t, l.first, `^clocks warning Timestamps are \d+ minutes ahead`)
	expectWorkingTime(t, l.first)
}

// Release 0.6 commits on one tablet and leaves the other prepared, and then stores timestamps that the others refuse.
func TestClusterRecoversFromRelease06(t *testing.T) {
	l := planLab(t, "0d0e464")
	l.start()
	l.exec("CALL skein.set_setting('rebalance', 'false')", "CREATE TABLE notes (id int PRIMARY KEY)")
	createShop(l)
	l.exec("CREATE TABLE dropped AS SELECT 1 AS id", "CREATE TABLE emptied AS SELECT 1 AS id")
	before := value(t, l.first, "SELECT now()::text")
	l.exec("DROP TABLE dropped", "DELETE FROM emptied")
	l.lead("orders", 0)
	l.lead("items", 1)
	l.lead("notes", 1)
	l.workers[1].Set(50 * time.Minute)                             // Release 0.6 keeps the history of an hour even so.
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // It must end before 0.6 aborts the item.
	defer cancel()
	acknowledged := order(ctx, l.first, 1) == nil
	_, _ = l.second.Exec(ctx, "INSERT INTO notes VALUES (1)") // It may time out, and is stored all the same.
	for _, p := range append(l.Workers, l.Gateways...) {
		p.Kill()
	}

	l.install("")
	l.start()
	harness.Eventually(t, "a shorter retention", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, "CALL skein.set_setting('history_retention', '10 minutes')")
		return err
	})
	harness.Eventually(t, "the order and its item", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, l.second, countShop)
		if err == nil && rows[0] != "1,1" && (acknowledged || rows[0] != "0,0") {
			err = fmt.Errorf("the orders and items are %s", rows[0])
		}
		return err
	})
	t.Logf("release 0.6 has acknowledged the order: %t", acknowledged)
	harness.Eventually(t, "a write", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, "INSERT INTO notes VALUES (1), (2) ON CONFLICT DO NOTHING")
		return err
	})
	harness.ExpectRows(t, l.second, "SELECT count(*) FROM notes", "2")
	harness.NoError(t, order(harness.Context(t), l.second, 2))
	expectWorkingTime(t, l.first)

	// The history is 50 minutes old by the timestamps, but not in truth.
	harness.ExpectRows(t, l.second, fmt.Sprintf("SELECT id FROM emptied AS OF SYSTEM TIME '%s'", before), "1")
	l.exec("UNDROP TABLE dropped")
	harness.ExpectRows(t, l.second, "SELECT id FROM dropped", "1")
}

// The gateways are upgraded first, and the workers of release 0.6 refuse timestamps that are far ahead.
func TestUpgradeBesideAWrongClock(t *testing.T) {
	l := planLab(t, "0d0e464")
	l.startBesideAWrongClock()
	harness.ExpectRows(t, l.first, "SELECT count(*) FROM notes", "1")
	awaitHealth(t, l.second, `^clocks warning Wrong clock: node 2 is 30.0 s ahead\.$`) // The timestamps have no lead.

	// Without the third worker, the wrong clock is part of every majority that answers.
	l.Workers[2].Kill()
	harness.Eventually(t, "a refused write", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, "DELETE FROM notes WHERE id = 2")
		if err != nil && strings.Contains(err.Error(), "the clocks of the workers that answer") {
			return nil
		}
		return fmt.Errorf("the write ends with %v", err)
	})
	harness.ExpectRows(t, l.first, "SELECT count(*) FROM notes", "1")
	l.startWorker(2)
	for _, c := range []*client.Client{l.first, l.second} {
		awaitHealth(t, c, `^clocks warning Wrong clock: node 2 is 30.0 s ahead\.$`)
	}
}
