package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// routedReads is how often each client runs a query.
const routedReads = 30

// repeatRead runs a query from some clients at once. $n is a changing number, and the result must be true.
func repeatRead(t *testing.T, clients []*client.Client, query string) {
	t.Helper()
	group, ctx := errgroup.WithContext(harness.Context(t))
	for _, c := range clients {
		group.Go(func() error {
			for n := range routedReads {
				text := strings.ReplaceAll(query, "$n", fmt.Sprint(n*97))
				if rows, err := harness.Query(ctx, c, text); err != nil || !slices.Equal(rows, []string{"true"}) {
					return fmt.Errorf("%s: %v, %v", text, rows, err)
				}
			}
			return nil
		})
	}
	harness.NoError(t, group.Wait())
}

// readsDuring returns how many reads the busiest worker has started during some work, and how many all have.
func readsDuring(t *testing.T, cluster *harness.Cluster, work func()) (most, all float64) {
	count := func() (reads []float64) {
		for _, address := range cluster.Healths[:len(cluster.Workers)] {
			series, err := scrape(harness.Context(t), address)
			harness.NoError(t, err)
			reads = append(reads, series["skein_worker_reads_total"])
		}
		return reads
	}
	before := count()
	work()
	for i, after := range count() {
		most, all = max(most, after-before[i]), all+after-before[i]
	}
	return most, all
}

func TestShortQueriesAreRouted(t *testing.T) {
	testtier.LongSequential(t)
	cluster := harness.StartCluster(t)
	var clients []*client.Client
	for range 6 {
		clients = append(clients, harness.Dial(t, cluster.Flight))
	}
	c := clients[0]
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE events (id bigint PRIMARY KEY, ref text, at timestamp) WITH (tablets = 3)")
	harness.MustCreate(t, c, "CREATE TABLE small (id bigint PRIMARY KEY, n bigint) WITH (tablets = 1)")
	harness.MustExec(t, c, "CREATE INDEX ON events (ref)")
	harness.MustExec(t, c, "INSERT INTO small SELECT i, i FROM range(10000) r(i)")
	harness.MustExec(t, c, "INSERT INTO events SELECT i, 'r' || i, timestamp '2026-01-01' + i * interval '1 s' FROM range(900000) r(i)")
	queries := []string{
		"SELECT n = $n FROM small WHERE id = $n",
		"SELECT count(*) = $n FROM small WHERE n < $n",
		"SELECT id = $n FROM events WHERE ref = 'r$n'",
		"SELECT count(*) = $n FROM events WHERE at < timestamp '2026-01-01' + interval '$n s'",
		"SELECT max(n) = $n FROM events JOIN small USING (id) WHERE ref = 'r$n'",
	}
	for _, query := range queries {
		harness.Eventually(t, "one worker for each read, and all in turn: "+query, func(context.Context) error {
			most, all := readsDuring(t, cluster, func() { repeatRead(t, clients, query) })
			if all > 1.1*routedReads*float64(len(clients)) || most > all/2 {
				return fmt.Errorf("the busiest worker has %v of %v reads", most, all)
			}
			return nil
		})
	}
	// EXPLAIN ANALYZE goes by the estimate alone.
	for comparison, want := range map[string]float64{"<": 1, ">": harness.Workers} {
		query := "EXPLAIN ANALYZE SELECT sum(id) FROM events WHERE at " + comparison + " '2026-01-01 01:00'"
		harness.Eventually(t, query, func(ctx context.Context) (err error) {
			if _, all := readsDuring(t, cluster, func() { _, err = harness.Query(ctx, c, query) }); err == nil && all != want {
				return fmt.Errorf("it ran on %v workers", all)
			}
			return err
		})
	}

	// The followers of a hot table show each acknowledged write, and a transaction sees its own.
	for round := range 4 {
		harness.MustExec(t, c, fmt.Sprint("UPDATE small SET n = id + ", round))
		repeatRead(t, clients, fmt.Sprint([]string{"SELECT n - id = ", "SELECT min(n - id) = "}[round%2], round, " FROM small WHERE id = $n"))
	}
	harness.MustExec(t, c, "BEGIN")
	harness.MustExec(t, c, "UPDATE small SET n = id")
	repeatRead(t, clients[:1], queries[0])
	repeatRead(t, clients[:1], queries[1])
	harness.MustExec(t, c, "COMMIT")

	cluster.Workers[0].Kill() // Cached plans still name it.
	for _, query := range queries {
		repeatRead(t, clients, query)
	}
}
