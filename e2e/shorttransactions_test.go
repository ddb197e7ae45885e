package e2e

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// runEach sends the statements of a script one by one.
func runEach(t *testing.T, c *client.Client, script string, args ...any) {
	t.Helper()
	for statement := range strings.SplitSeq(fmt.Sprintf(script, args...), ";") {
		_, err := harness.Query(harness.Context(t), c, statement)
		if err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
}

const shortTables = `CREATE TABLE wallets (id int PRIMARY KEY, cents bigint) WITH (tablets = %d); CREATE TABLE payments (id serial PRIMARY KEY, cents bigint);
	INSERT INTO wallets SELECT i, 0 FROM generate_series(1, 6) i`

// pay commits a transaction on two tablets, which reads its own writes by key and with a scan.
func pay(t *testing.T, c *client.Client, wallet int) {
	t.Helper()
	runEach(t, c, "BEGIN; UPDATE wallets SET cents = cents + 5 WHERE id = %d; INSERT INTO payments (cents) VALUES (5)", wallet)
	harness.ExpectRows(t, c, fmt.Sprintf("SELECT sign(cents)::int FROM wallets WHERE id = %d", wallet), "1")
	harness.ExpectRows(t, c, "SELECT (SELECT sum(cents) FROM wallets) - sum(cents) FROM payments", "0")
	runEach(t, c, "COMMIT")
}

func TestLogEntriesOfShortTransactions(t *testing.T) {
	t.Parallel()
	s := harness.StartDev(t, t.TempDir())
	c := harness.Dial(t, s.Flight)
	runEach(t, c, shortTables, 1)
	entries := func() int64 {
		n, err := devMetric(harness.Context(t), s.HTTP, "skein_raft_commit_duration_seconds_count")
		harness.NoError(t, err)
		return n
	}
	for want, transaction := range map[int64]func(){
		4: func() { pay(t, c, 1) },
		0: func() {
			runEach(t, c, "BEGIN; INSERT INTO wallets VALUES (7, 0); UPDATE wallets SET cents = 1 WHERE id = 7; DELETE FROM wallets WHERE id = 7; COMMIT")
		},
		1: func() {
			runEach(t, c, "BEGIN; INSERT INTO payments (cents) VALUES (0); SELECT max(id) FROM payments; COMMIT")
		},
	} {
		const times = 100
		before := entries()
		for range times {
			transaction()
		}
		// The remainder is for blocks of serial values, and for work in the background.
		if got := entries() - before; (got+times/10)/times != want {
			t.Errorf("%d transactions took %d log entries, want %d each", times, got, want)
		}
	}
}

// A secondary may still be applying a commit when its client is acknowledged.
func TestAnAcknowledgedCommitHoldsNoLocks(t *testing.T) {
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 2)
	c, other := harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])
	harness.AwaitNodes(t, c, 3)
	runEach(t, c, "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY, n int); INSERT INTO b VALUES (0, 0)")
	for i := 1; i <= 30; i++ {
		runEach(t, c, "BEGIN; INSERT INTO a VALUES (%d); SELECT n FROM b WHERE id = 0 FOR UPDATE; INSERT INTO b VALUES (%[1]d, 1); COMMIT", i)
		switch i % 3 {
		case 0:
			harness.ExpectRows(t, other, "SELECT n FROM b WHERE id = 0 FOR UPDATE NOWAIT", "0")
		case 1:
			harness.Refused(t, other, fmt.Sprintf("INSERT INTO b VALUES (%d, 2)", i), "23505")
		default:
			harness.ExpectRows(t, other, fmt.Sprintf("SELECT n FROM b WHERE id = %d", i), "1")
		}
	}
}

func TestSequenceBlocksLeaveGapsOnlyAtACrash(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := harness.StartDev(t, data)
	c := harness.Dial(t, s.Flight)
	draw := func(from, to int) {
		t.Helper()
		for want := from; want <= to; want++ {
			harness.ExpectRows(t, c, "SELECT nextval('q')", fmt.Sprint(want))
		}
	}
	runEach(t, c, "CREATE SEQUENCE q MAXVALUE 200")
	draw(1, 40)
	harness.ExpectRows(t, c, "SELECT last_value FROM q", "40")
	draw(41, 43)
	harness.ExpectRows(t, c, "VALUES (nextval('q')), (nextval('q')), (nextval('q'))", "44", "45", "46")
	draw(47, 50)
	runEach(t, c, "SELECT setval('q', 196)")
	draw(197, 200)
	harness.Refused(t, c, "SELECT nextval('q')", "2200H")
	runEach(t, c, "ALTER SEQUENCE q RESTART")
	draw(1, 3)
	s.Stop()
	s = harness.StartDev(t, data)
	c = harness.Dial(t, s.Flight)
	draw(4, 7)
	s.Kill()
	c = harness.Dial(t, harness.StartDev(t, data).Flight)
	harness.ExpectRows(t, c, "SELECT (nextval('q') BETWEEN 8 AND 39)::int", "1")
}

// A kill loses the steps that were not synced. The payments that were acknowledged stay, and none stays in part.
func TestShortTransactionsSurviveKillsOfOneNode(t *testing.T) {
	t.Parallel()
	const clients, rounds, paymentsEach = 4, 3, 10
	data := t.TempDir()
	s := harness.StartDev(t, data)
	runEach(t, harness.Dial(t, s.Flight), shortTables, 3)
	var acknowledged atomic.Int64
	for round := 1; round <= rounds; round++ {
		var payers, started sync.WaitGroup
		for wallet := 1; wallet <= clients; wallet++ {
			c, ctx := harness.Dial(t, s.Flight), harness.Context(t)
			started.Add(1)
			payers.Go(func() {
				enough := sync.OnceFunc(started.Done)
				defer enough()
				script := fmt.Sprintf("BEGIN; UPDATE wallets SET cents = cents + 1 WHERE id = %d; INSERT INTO payments (cents) VALUES (1); COMMIT", wallet)
				for paid := 1; ; paid++ {
					if _, err := harness.Query(ctx, c, script); err != nil {
						return
					}
					if acknowledged.Add(1); paid == paymentsEach {
						enough()
					}
				}
			})
		}
		started.Wait()
		s.Kill()
		payers.Wait()
		if acknowledged.Load() < int64(round*clients*paymentsEach) {
			t.Fatalf("only %d payments have succeeded", acknowledged.Load())
		}
		s = harness.StartDev(t, data)
		harness.ExpectRows(t, harness.Dial(t, s.Flight), fmt.Sprintf(
			"SELECT (SELECT sum(cents) FROM wallets) - count(*), (count(*) - %d BETWEEN 0 AND %d)::int FROM payments", acknowledged.Load(), round*clients), "0,1")
	}
}

// payEverywhere runs short transactions on all workers. They send other messages behind the gates
// InlinePrepares, KeyLookups, BufferedReads and SessionActions.
func (g gateChecks) payEverywhere() {
	for _, gateway := range g.Flights {
		c := harness.Dial(g.T, gateway)
		for wallet := 1; wallet <= 6; wallet++ {
			pay(g.T, c, wallet)
		}
	}
}
