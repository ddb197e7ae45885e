package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// startBoundsCluster returns three workers whose tablets get bounds at once, and a session.
func startBoundsCluster(t *testing.T) (*harness.Cluster, boundsSession) {
	testtier.Long(t)
	harness.ShrinkThresholds(t)
	c, postgres := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1), harness.FreePorts(t, 1)
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--postgres", postgres[0])
	c.StartAll()
	c.AwaitAll()
	s := boundsRig{T: t, gateways: postgres, workers: c.Healths[:3]}.connect(0)
	s.must(wholeTablets)
	return c, s
}

// The name of a write chooses any tablet. Its rows must stay out of an old one, and still be stored once.
func TestNamedWritesKeepTabletBounds(t *testing.T) {
	c, s := startBoundsCluster(t)
	s.must("CREATE TABLE t (id bigint, noise text) WITH (auto_split = off)")
	s.must("INSERT INTO t SELECT i - 800, md5(i::text) FROM range(800) r(i) ORDER BY 1")
	s.splitInEight("t")
	s.must("CALL skein.set_setting('split_bytes', '1024')") // Each tablet is too full to be filled again.
	s.awaitOpened(1, "SELECT count(*) FROM t WHERE id > -50")
	conn, tablets := harness.Dial(t, c.Flight), strings.Join(s.tablets("t"), ",")
	harness.AwaitAnswer(t, conn, "SELECT min(row_count) > 0 FROM skein.tablets WHERE table_name = 't'", "true")
	send := func(attempt string) {
		const writes = 12
		for i := range writes {
			ingestSeries(t, conn, "t", client.Append, 7, map[string]string{
				"skein.write_id": fmt.Sprint(i), "skein.write_attempt": attempt, "skein.write_tablets": tablets,
			})
		}
		s.expect(fmt.Sprint(writes*7), "SELECT count(*) FROM t WHERE id > 0")
	}
	send("0")
	if n := s.opened("SELECT count(*) FROM t WHERE id > 0"); n != 1 {
		t.Fatalf("the new rows are in %d tablets", n)
	}
	send("0")
	// Without their bounds, the anchors would take the rows of the repetitions.
	s.must("UPDATE t SET id = id - 1000 WHERE id < 0 AND id % 100 = -60")
	send("0")
	send("1")
}

// Without the meta group, a gateway cannot know that bounds still hold, and a worker cannot lift them.
func TestTabletBoundsWithoutMetaQuorum(t *testing.T) {
	c, s := startBoundsCluster(t)
	s.must("CALL skein.set_setting('rebalance', 'false')")
	s.must("CREATE TABLE t (id int PRIMARY KEY, at bigint, n serial) PARTITION BY RANGE (id) " +
		"WITH (auto_split = off, replicas = 1, splits = '100, 200, 300')")
	conn := harness.Dial(t, c.Flight)
	const replicas = "FROM skein.replicas JOIN skein.tablets USING (tablet_id) WHERE table_name = 't'"
	const elsewhere = replicas + " AND node_id <> 1"
	harness.AwaitAnswer(t, conn, "SELECT count(*) "+replicas, "4")
	for move := range strings.FieldsSeq(s.must("SELECT tablet_id || ',' || node_id " + elsewhere)) {
		s.must("CALL skein.move_replica(" + move + ", 1)")
	}
	harness.AwaitAnswer(t, conn, "SELECT count(*) "+elsewhere, "0")
	s.must("INSERT INTO t (id, at) SELECT i, i FROM range(400) r(i)")
	const query = "SELECT id FROM t WHERE at IN (150, 5000) ORDER BY 1"
	s.workers = s.workers[:1]
	s.awaitOpened(2, query)

	// The load has one row outside bounds, which its worker holds until the input ends.
	var input strings.Builder
	input.WriteString("id,at\n-1,5000\n")
	for i := range 140_000 {
		fmt.Fprintf(&input, "%d,9000\n", 1000+i)
	}
	release, loaded := make(chan struct{}), make(chan error, 1)
	rows := pausedInput{csvInput(t, input.String()), func() { <-release }}
	loader := harness.Dial(t, c.Flight)
	go func() {
		_, err := loader.Ingest(harness.Context(t), client.Table{Name: "t"}, client.Append, rows)
		loaded <- err
	}()
	harness.AwaitAnswer(t, conn, "SELECT last_value > 140400 FROM t_n_seq", "true")
	c.Workers[1].Kill()
	c.Workers[2].Kill()
	close(release)
	harness.Eventually(t, "the bounds are ignored", func(context.Context) error {
		s.expect("150", query)
		if n := s.opened(query); n != 4 {
			return fmt.Errorf("%d tablets were opened", n)
		}
		return nil
	})
	c.Workers[0].AwaitLog("waits for the meta group")

	c.StartWorker(1)
	harness.NoError(t, <-loaded)
	s.expect("-1 150", query)
	s.awaitOpened(3, query)
}
