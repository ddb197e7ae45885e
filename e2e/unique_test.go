package e2e

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// Clients compete for few values through paths that lock them and paths that do not.
func TestConcurrentWritersKeepAnIndexUnique(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("plain", func(t *testing.T) { competeForValues(t, "(v)", 40) })
	t.Run("computed", func(t *testing.T) { competeForValues(t, "(abs(v)) WHERE v >= 0", 10) })
}

func competeForValues(t *testing.T, key string, rounds int) {
	server, ctx := harness.StartDev(t, ":memory:"), harness.Context(t)
	admin := harness.Dial(t, server.Flight)
	harness.MustExec(t, admin, "CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH (tablets = 3); CREATE UNIQUE INDEX ON t "+key)
	harness.MustExec(t, admin, "CREATE TABLE counts (v INT, n INT); CREATE UNIQUE INDEX ON counts "+key)
	const clients = 6
	var inserted atomic.Int64
	var all sync.WaitGroup
	for client := range clients {
		c, random := harness.Dial(t, server.Flight), rand.New(rand.NewPCG(1, uint64(client)))
		all.Go(func() {
			for round := range rounds {
				id := round*clients + client
				statement := []string{
					"INSERT INTO t VALUES (%d, %d)",
					"INSERT INTO t SELECT %d, i FROM generate_series(%[2]d, %[2]d) g(i)",
					"INSERT INTO t SELECT %d, i FROM generate_series(%[2]d, %[2]d) g(i)",
					"INSERT INTO t VALUES (%d, %d) ON CONFLICT DO NOTHING",
				}[random.IntN(4)]
				switch n, err := c.Exec(ctx, fmt.Sprintf(statement, id, round)); {
				case err == nil:
					inserted.Add(n)
				case harness.SQLState(err) != "23505":
					t.Errorf("%s: %v", statement, err)
				}
				for _, statement := range []string{
					"UPDATE t SET id = id + 1000 WHERE v = %d", // The row moves to another tablet.
					"INSERT INTO counts VALUES (%d, 1) ON CONFLICT " + key + " DO UPDATE SET n = counts.n + 1",
				} {
					if _, err := c.Exec(ctx, fmt.Sprintf(statement, round)); err != nil {
						t.Errorf("%s: %v", statement, err)
					}
				}
			}
		})
	}
	all.Wait()
	harness.ExpectRows(t, admin, "SELECT count(*), count(DISTINCT v) FROM t", fmt.Sprintf("%d,%[1]d", rounds))
	harness.ExpectRows(t, admin, "SELECT count(*), min(n), max(n) FROM counts", fmt.Sprintf("%d,%d,%[2]d", rounds, clients))
	if inserted.Load() != int64(rounds) {
		t.Errorf("%d inserts were acknowledged", inserted.Load())
	}
}

// The lock for which an upsert waits moves to a new tablet.
func TestUpsertWaitsThroughASplit(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	admin, holder, waiter := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	for _, action := range []string{"DO NOTHING", "(v) DO UPDATE SET v = -1"} {
		harness.MustExec(t, admin, "DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, v int UNIQUE); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3), (4, 4)")
		harness.MustExec(t, holder, "BEGIN; INSERT INTO t VALUES (5, 7)")
		harness.MustExec(t, waiter, "BEGIN ISOLATION LEVEL READ COMMITTED")
		done, ctx := make(chan error, 1), harness.Context(t)
		go func() { _, err := waiter.Exec(ctx, "INSERT INTO t VALUES (6, 7) ON CONFLICT "+action); done <- err }()
		harness.Until(t, admin, "SELECT count(*) FROM skein.transactions WHERE state = 'waiting'", "1")
		tablets, err := harness.Query(ctx, admin, "SELECT tablet_id FROM skein.tablets WHERE table_name = 't'")
		harness.NoError(t, err)
		harness.MustExec(t, admin, "CALL skein.split_tablet("+tablets[0]+")")
		harness.MustExec(t, holder, "ROLLBACK")
		harness.NoError(t, <-done)
		harness.MustExec(t, waiter, "COMMIT")
		harness.ExpectRows(t, admin, "SELECT id FROM t WHERE v = 7", "6")
	}
}
