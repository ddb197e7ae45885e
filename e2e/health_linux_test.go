package e2e

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func TestHealthSummary(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const (
		faults  = "SELECT coalesce(string_agg(name || ':' || status, ' ' ORDER BY name), 'none') FROM skein.health WHERE status <> 'ok' AND name <> 'disk'"
		tablets = "SELECT DISTINCT health, coalesce(replace(missing_nodes, ',', ''), 'none') FROM skein.ranges WHERE table_name = 't'"
	)
	c := harness.StartClusterOf(t, 3, 2)
	c.AwaitAll()
	conn, other := harness.Dial(t, c.Flights[0]), harness.Dial(t, c.Flights[1])
	harness.MustExec(t, conn, "CREATE TABLE t (id BIGINT PRIMARY KEY) WITH (tablets = 3)")
	harness.Until(t, conn, faults, "backup:warning")
	harness.Until(t, conn, tablets, "healthy,none")
	if _, stderr, code := harness.Command(t, "", "backup", t.TempDir()+"/backup", "--addr", c.Flights[1]); code != 0 {
		t.Fatal(stderr)
	}
	harness.Until(t, other, faults, "none")
	harness.Until(t, conn, faults, "none")

	harness.NoError(t, c.Workers[2].Cmd.Process.Signal(syscall.SIGSTOP))
	harness.Until(t, conn, faults, "fault_tolerance:warning meta_quorum:warning replicas:warning tablet_quorums:warning workers:warning")
	harness.Until(t, conn, tablets, "degraded,3")
	harness.ExpectRows(t, conn, "SELECT summary LIKE '%Unknown on node 3.%', status <> 'ok' FROM skein.health WHERE name = 'disk'", "true,true")

	c.Workers[1].Kill()
	harness.Until(t, conn, faults, "fault_tolerance:unknown meta_quorum:critical replicas:warning tablet_quorums:critical workers:warning")
	harness.ExpectRows(t, conn, tablets, "no quorum,2 3")
	c.Workers[0].Kill()
	harness.Until(t, conn, faults, "fault_tolerance:unknown meta_quorum:critical replicas:warning tablet_quorums:critical workers:critical")

	// A gateway that starts now has no metadata, and says so.
	c.Workers[2].Kill()
	c.Gateways[1].Kill()
	c.StartGateway(1)
	harness.Eventually(t, "the refusal", func(ctx context.Context) error {
		_, err := harness.Query(ctx, other, faults)
		return harness.ContainsAll(fmt.Sprint(err), "57P03")
	})

	// The record of the backup outlasts a restart of all workers.
	for i := range c.Workers {
		c.StartWorker(i)
	}
	harness.Until(t, conn, faults, "none")
	harness.Until(t, other, faults, "none")
}
