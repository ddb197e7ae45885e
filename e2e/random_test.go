package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/relations"
	"skein/internal/testing/testtier"
)

const (
	// randomRounds is how often -rapid.checks queries are drawn, a hundred by default.
	randomRounds = 3
	// timeout is how much longer than ten times what it takes on one node a query may
	// take, which is some milliseconds. Those who wait for what does not come do so for a
	// second or more.
	timeout = 700 * time.Millisecond
	// slowRuns is how often in a row a query has to take longer than that: a machine that
	// does other things, too, holds one up now and then.
	slowRuns = 3
)

// TestRandomQueriesAnswerAsOnOneNode runs random queries on three workers, which divide
// even the smallest inputs among them, and over the same rows on one node. A query that
// fails is made smaller and printed with its -rapid.seed.
func TestRandomQueriesAnswerAsOnOneNode(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster, _ := harness.StartFaultyCluster(t, "--broadcast-threshold", "1")
	cut, whole := harness.Dial(t, cluster.Flight), harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.AwaitNodes(t, cut, 3) // or all tablets would be on those that there are
	relationTables(t, cut, 3, 2, 4, 3, 5)
	relationTables(t, whole, 1, 1, 1, 1, 1)
	harness.Eventually(t, "a plan whose rows meet on workers", func(ctx context.Context) error {
		plan, err := harness.Query(ctx, cut, "EXPLAIN SELECT a.id, b.id FROM a JOIN b ON a.v = b.v")
		if err == nil && !slices.ContainsFunc(plan, meetsOnWorkers) {
			err = fmt.Errorf("the plan is\n%s", strings.Join(plan, "\n"))
		}
		return err
	})
	for round := range randomRounds {
		rapid.Check(t, func(r *rapid.T) {
			rapid.SliceOfN(rapid.Uint64(), round, round).Draw(r, "skipped") // All rounds may have one seed.
			text := relations.Draw(r, rapid.IntRange(1, 3).Draw(r, "depth"))
			if rapid.Bool().Draw(r, "ordered") {
				text = fmt.Sprintf("SELECT id, k, v, t FROM (%s) AS x ORDER BY v DESC, id, k, t LIMIT %d", text, rapid.IntRange(1, 300).Draw(r, "rows"))
			}
			if err := sameAnswer(cut, whole, text); err != nil {
				r.Fatalf("%s: %v", text, err)
			}
		})
	}
}

// sameAnswer compares what a cluster answers with what one node does, and how long both
// take.
func sameAnswer(cut, whole *client.Client, text string) error {
	want, alone, err := timed(whole, text)
	if err != nil {
		return fmt.Errorf("on one node: %w", err)
	}
	var took time.Duration
	for range slowRuns {
		var got []string
		if got, took, err = timed(cut, text); err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("%d rows instead of %d, error %v", len(got), len(want), err)
		}
		if took < timeout+10*alone {
			return nil
		}
	}
	return fmt.Errorf("it takes %s again and again, and %s on one node", took, alone)
}

// relationTables makes relations.Tables with so many tablets each.
func relationTables(t *testing.T, c *client.Client, tablets ...int) {
	t.Helper()
	for i, table := range relations.Tables() {
		harness.MustExec(t, c, table.Create(fmt.Sprintf(" WITH (tablets = %d, replicas = 1)", tablets[i])))
		harness.MustExec(t, c, table.Insert())
	}
}

// timed runs a query as sortedRows does and tells how long it took.
func timed(c *client.Client, text string) (rows []string, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	began := time.Now()
	rows, err = sortedRows(ctx, c, text)
	return rows, time.Since(began), err
}
