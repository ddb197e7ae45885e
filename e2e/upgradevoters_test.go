package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// Version 5 leaves half of the votes in one zone. They move only after the finalization.
func TestUpgradeSpreadsVoters(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const (
		voters    = "SELECT string_agg(zone, '' ORDER BY zone) FROM skein.nodes WHERE reachable AND meta_role IN ('leader', 'voter')"
		tolerance = "SELECT summary FROM skein.health WHERE name = 'fault_tolerance'"
	)
	u := &rollingUpgrade{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, 4), 1)}
	for i, zone := range "aabc" {
		u.WorkerArgs[i] = append(u.WorkerArgs[i], "--zone", string(zone))
	}
	u.restart(linkVersion(t, versionOf15cc590))
	harness.Until(t, u.client(), voters, "aabc")
	harness.MustExec(t, u.client(), "CREATE TABLE t (id serial PRIMARY KEY)")

	u.StopAll()
	u.restart(harness.Binary)
	harness.Until(t, u.client(), tolerance, "The loss of zone a would stop the meta group.")
	harness.Until(t, u.client(), voters, "aabc")

	succeeds(t, "the upgrade is finalized", "admin", "upgrade", "finalize", "--addr", u.Flight)
	c := u.client()
	harness.Until(t, c, voters, "abc")
	harness.Until(t, c, tolerance, "The cluster survives the loss of any one worker or zone.")
	u.Workers[0].Kill()
	u.Workers[1].Kill()
	harness.MustExec(t, c, "INSERT INTO t DEFAULT VALUES")
	u.StartWorker(0)
	u.StartWorker(1)
	u.AwaitAll()
	harness.AwaitConsistent(t, c)
}
