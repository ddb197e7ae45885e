package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

// copyVolume puts a copy of a stopped worker's directory in the place of another.
func copyVolume(t *testing.T, from, to string) {
	t.Helper()
	harness.NoError(t, os.RemoveAll(to))
	harness.NoError(t, os.CopyFS(to, os.DirFS(from)))
}

func TestSetReplacesARolledBackVolume(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := planSet(t, 3, true)
	s.start(0, 1, 2)
	s.awaitReady(0, 1, 2)
	c := s.dial("ann")
	fillSet(t, c)
	s.kill(2)
	copyVolume(t, s.data(2), s.data(2)+".lost")
	s.start(2)
	s.awaitReady(2)
	s.kill(0)
	harness.MustCreate(t, c, "CREATE TABLE later AS SELECT 7 AS n")
	s.kill(1)
	s.bringBack(2)
	s.start(0, 2)
	s.awaitWaiting(2, "older than the cluster knows it", "no majority")

	s.start(1)
	s.awaitReady(0, 1, 2)
	harness.AwaitAnswer(t, c, "SELECT n FROM later", "7")
	harness.AwaitAnswer(t, c, setRows, "1000")
	harness.AwaitAnswer(t, c, setStates, "active,3 removed,1")
	harness.AwaitAnswer(t, c, setReplicas, "9")
}

// It is not parallel, because two sets need most of the ports that harness.PortPattern has.
func TestACopyOfASetWaitsAndForks(t *testing.T) {
	testtier.Long(t)
	live, staging := planSet(t, 3, false), planSet(t, 3, false)
	live.start(0, 1, 2)
	live.awaitReady(0, 1, 2)
	original := live.dial("")
	fillSet(t, original)
	live.kill(0, 1, 2)
	for n := range 3 {
		copyVolume(t, live.data(n), staging.data(n))
	}
	live.start(0, 1, 2)
	live.awaitReady(0, 1, 2)
	check := live.write()
	staging.start(0, 1, 2)
	for n := range 3 {
		staging.awaitWaiting(n, "is a copy", "--fork")
	}

	staging.kill(0, 1, 2)
	staging.settings = []string{"--fork", "staging"}
	staging.start(0, 1, 2)
	staging.awaitReady(0, 1, 2)
	fork := staging.dial("")
	harness.MustCreate(t, fork, "CREATE TABLE staged AS SELECT count(*) AS n FROM t")
	staging.lose(1) // A new node joins the fork, with the setting still there.
	staging.start(1)
	staging.awaitReady(1)
	harness.AwaitAnswer(t, fork, "SELECT n FROM staged", "1000")
	harness.AwaitAnswer(t, fork, setReplicas, "9")
	check()
	harness.AwaitAnswer(t, original, "SELECT count(*) FROM information_schema.tables WHERE table_name = 'staged'", "0")
	harness.AwaitAnswer(t, original, setStates, "active,3")

	// The gateway outlives a cluster that is restored, and one that is founded again.
	staging.kill(0, 1, 2)
	live.kill(0, 1, 2)
	for n := range 3 {
		copyVolume(t, staging.data(n), staging.data(n)+".lost")
	}
	staging.start(0, 1, 2)
	harness.MustCreate(t, fork, "CREATE TABLE undone (n INT)")
	staging.kill(0, 1, 2)
	for n := range 3 {
		staging.bringBack(n)
	}
	staging.start(0, 1, 2)
	harness.AwaitUnready(t, staging.health, "older metadata")
	staging.kill(0, 1, 2)
	live.lose(0, 1, 2)
	live.start(0, 1, 2)
	harness.AwaitUnready(t, live.health, "another cluster")
}

func TestAWorkerAtAnothersAddressIsNotTakenForIt(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	c := harness.Dial(t, cluster.Flight)
	fillSet(t, c)
	cluster.Workers[0].Stop()
	cluster.Workers[1].Stop()
	first, second := strings.TrimPrefix(cluster.Members[0], "1="), strings.TrimPrefix(cluster.Members[1], "2=")
	harness.Start(t, "worker", "--data", cluster.Data[1], "--members", "1="+second+",2="+first+","+cluster.Members[2])
	harness.AwaitListener(t, cluster.WorkerFlights[0])
	harness.Eventually(t, "a read that fails", func(ctx context.Context) error {
		if _, err := harness.Query(ctx, c, setRows); harness.SQLState(err) != "08006" {
			return fmt.Errorf("the read gives %v", err)
		}
		return nil
	})
	conn, err := flightproto.Dial(cluster.WorkerFlights[0])
	harness.NoError(t, err)
	defer conn.Close()
	_, err = conn.Meta(harness.Context(t), metastore.CallSnapshot, []byte(`{"stale": true}`), nil)
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), "node 2 answers at", "where node 1 should be"))
}
