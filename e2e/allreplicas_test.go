package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// Tables with replicas = 'all' follow workers that join, die, return and leave, and restore into one node.
func TestReplicasFollowTheWorkers(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	cluster := newGrownCluster(t)
	cluster.found(1, 2, 3)
	cluster.start(1, 2, 3)
	address := harness.FreePorts(t, 1)[0]
	harness.Start(t, "gateway", "--workers", cluster.flight[1], "--flight", address, "--http", "", "--log-level", "warn")
	c := harness.Dial(t, address)
	harness.Until(t, c, "SELECT count(*) FROM skein.nodes WHERE state = 'active'", "3")
	execEach(t, c, "CALL skein.set_setting('repair_after', '20s'); CREATE TABLE created (id BIGINT) WITH (replicas = 'all'); "+
		"CREATE TABLE altered (id BIGINT) WITH (replicas = 1); ALTER TABLE altered SET (replicas = 'all'); "+
		"CREATE MATERIALIZED VIEW v WITH (replicas = 'all', refresh = 'incremental') AS SELECT count(*) AS n FROM created")
	copies := int64(0)
	awaitReplicas := func(n int) {
		t.Helper()
		awaitLayout(t, c, fmt.Sprint(n, " replicas"),
			fmt.Sprintf("SELECT bool_and(replicas = %d) FROM skein.tablets WHERE table_schema = 'public'", n))
		harness.Until(t, c, "SELECT status FROM skein.health WHERE name = 'replicas'", "ok")
		ingestSeries(t, c, "created", client.Append, 1000, nil)
		copies++
		wantSeries(t, c, "created", copies, 1000)
	}
	awaitReplicas(3)
	cluster.place(4)
	cluster.admin(cluster.joining(4, cluster.token(1))...)
	cluster.start(4)
	awaitReplicas(4)
	cluster.workers[4].Kill()
	awaitReplicas(3)
	cluster.start(4)
	awaitReplicas(4)

	execEach(t, c, "ALTER TABLE altered ADD PRIMARY KEY (id); REFRESH MATERIALIZED VIEW v")
	folder, single := t.TempDir(), harness.StartDev(t, ":memory:")
	succeeds(t, "rows", "backup", folder, "--addr", address)
	succeeds(t, "rows", "restore", folder, "--addr", single.Flight)
	const following = "SELECT replicas, count(*) FROM skein.tables WHERE ddl LIKE '%replicas = ''all''%' GROUP BY 1"
	harness.ExpectRows(t, harness.Dial(t, single.Flight), following, "1,3")

	execEach(t, c, "DROP TABLE altered; CALL skein.drain_node(4); CALL skein.remove_node(4); UNDROP TABLE altered")
	awaitReplicas(3)
	harness.ExpectRows(t, c, following, "3,3")
}
