package e2e

import (
	"context"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// A founder that has not started within repair_after loses its seat in the meta group, through which it would have got the signing keys.
func TestFounderStartsAfterItHasLostItsSeat(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	cluster := harness.PlanCluster(t, harness.FreeNodePorts(t, 4), 1, "--log-level", "info")
	for worker := range 3 {
		cluster.StartWorker(worker)
	}
	cluster.StartGateway(0)
	cluster.AwaitGateway(0)
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, 3)
	execEach(t, c, "CALL skein.set_setting('repair_after', '20s')")
	harness.Eventually(t, "the demotion", func(context.Context) error {
		logs := cluster.Workers[0].Stderr.String() + cluster.Workers[1].Stderr.String() + cluster.Workers[2].Stderr.String()
		return harness.ContainsAll(logs, "a node was demoted in the meta group")
	})
	cluster.StartWorker(3)
	cluster.AwaitWorker(3)
	harness.Until(t, c, "SELECT count(*) FROM skein.nodes WHERE state = 'active'", "4")
}
