package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// migrationCycle leaves the tables as they were. A statement with BEGIN is a transaction.
var migrationCycle = [][]string{
	{"BEGIN", "ALTER TABLE acc ADD cents bigint", "UPDATE acc SET cents = bal * 100", "COMMIT"},
	{"ALTER TABLE acc DROP cents"},
	{"BEGIN", "CREATE INDEX by_bal ON acc (bal)", "ALTER TABLE acc ADD CONSTRAINT sane CHECK (id >= 0)", "DELETE FROM acc WHERE id = -1", "COMMIT"},
	{"BEGIN ISOLATION LEVEL READ COMMITTED", "SELECT count(*) FROM acc", "DROP INDEX by_bal", "ALTER TABLE acc DROP CONSTRAINT sane", "UPDATE acc SET bal = bal", "COMMIT"},
	{"BEGIN", "ALTER TABLE acc ALTER bal TYPE bigint", "MERGE INTO acc USING (SELECT id FROM acc) s ON acc.id = s.id WHEN MATCHED THEN UPDATE SET bal = acc.bal", "COMMIT"},
	{"ALTER TABLE acc ALTER bal TYPE int"},
	{"BEGIN", "ALTER TABLE acc ADD a int", "UPDATE acc SET a = 1", "ALTER TABLE log ADD a int", "UPDATE log SET a = 1", "COMMIT"},
	{"BEGIN", "SAVEPOINT s", "ALTER TABLE acc DROP a", "ROLLBACK TO s", "ALTER TABLE acc DROP a", "ALTER TABLE log DROP a", "UPDATE acc SET bal = bal", "COMMIT"},
}

// smallWrite keeps the sum of the balances equal to the number of logged deposits. It locks its rows in the
// order of their ids, and the accounts before the log, so that it cannot deadlock.
func smallWrite(writer int, r *rand.Rand) []string {
	from := r.IntN(10)
	to := from + 1 + r.IntN(10)
	add := func(id, n int) string { return fmt.Sprintf("UPDATE acc SET bal = bal + %d WHERE id = %d", n, id) }
	return [][]string{
		{fmt.Sprintf("UPDATE acc SET note = 'seen' WHERE id = %d", from)},
		{"BEGIN ISOLATION LEVEL READ COMMITTED", add(from, -1), add(to, 1), "COMMIT"},
		{"BEGIN", add(to, 1), "INSERT INTO log (n) VALUES (1)", "COMMIT"},
		{"BEGIN ISOLATION LEVEL READ COMMITTED", fmt.Sprintf("SELECT id FROM acc WHERE id = %d FOR UPDATE", from), "SAVEPOINT s", add(from, -2), add(to, 2), "COMMIT"},
	}[writer]
}

func runStatements(ctx context.Context, c *client.Client, statements []string) error {
	for _, statement := range statements {
		if got := runForOutcome(ctx, c, statement); got.err != nil {
			return fmt.Errorf("%s, in %s: %w", statement, strings.Join(statements, "; "), got.err)
		}
	}
	return nil
}

// migrateUnderTraffic runs migrations beside four writers. No transaction of either kind may fail.
func migrateUnderTraffic(t *testing.T, migrations int, gateways ...string) {
	c := harness.Dial(t, gateways[0])
	harness.MustCreate(t, c, "CREATE TABLE acc (id int PRIMARY KEY, bal int, note text) WITH (tablets = 3)")
	harness.MustCreate(t, c, "CREATE TABLE log (n int)")
	harness.MustExec(t, c, "INSERT INTO acc SELECT i, 0, '' FROM generate_series(0, 20) i")
	group, ctx := errgroup.WithContext(t.Context())
	var done atomic.Bool
	committed := make(chan struct{})
	for writer := range 4 {
		c, r := harness.Dial(t, gateways[writer%len(gateways)]), rand.New(rand.NewPCG(1, uint64(writer)))
		group.Go(func() error {
			for !done.Load() {
				if err := runStatements(ctx, c, smallWrite(writer, r)); err != nil {
					return err
				}
				select {
				case committed <- struct{}{}:
				default:
				}
			}
			return nil
		})
	}
	group.Go(func() error {
		defer done.Store(true)
		for i := range migrations {
			for range 4 {
				select {
				case <-committed:
				case <-ctx.Done():
				}
			}
			if err := runStatements(ctx, c, migrationCycle[i%len(migrationCycle)]); err != nil {
				return err
			}
		}
		return nil
	})
	harness.NoError(t, group.Wait())
	harness.ExpectRows(t, c, "SELECT count(*), sum(bal) - (SELECT count(*) FROM log) FROM acc", "21,0")
}

func TestMigrationsUnderTraffic(t *testing.T) {
	t.Parallel()
	migrateUnderTraffic(t, 2*len(migrationCycle), harness.StartDev(t, t.TempDir()).Flight)
}

func TestMigrationsUnderTrafficInACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f, _ := startIsolationCluster(t)
	migrateUnderTraffic(t, 100, f.Flights...)
}
