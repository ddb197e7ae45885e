package e2e

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// A gateway sends its commands for the meta group to one worker, and a write to the tablet's leader.
// Each worker in turn is frozen here.
func TestMetaCommandsAndWritesAvoidAHungWorker(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newGrownCluster(t)
	c.found(1, 2, 3)
	c.start(1, 2, 3)
	conn := c.gateway(2)
	for node := 1; node <= 2; node++ {
		harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE reachable AND state = 'active'", "3")
		harness.MustExec(t, conn, fmt.Sprintf("CREATE SEQUENCE s%d", node))
		harness.MustExec(t, conn, "CREATE TABLE IF NOT EXISTS t (node INT)")
		tablet, err := harness.Query(harness.Context(t), conn, "SELECT tablet_id FROM skein.tablets")
		harness.NoError(t, err)
		harness.Eventually(t, "the worker leads", func(ctx context.Context) error {
			_, err := conn.Exec(ctx, fmt.Sprintf("CALL skein.transfer_leader(%s, %d)", tablet[0], node))
			return err
		})
		harness.Until(t, conn, "SELECT node_id FROM skein.replicas WHERE role = 'leader' AND tablet_id = "+tablet[0], fmt.Sprint(node))
		written := make(chan error, 1)
		process := c.workers[node].Cmd.Process
		harness.NoError(t, process.Signal(syscall.SIGSTOP))
		go func() {
			_, err := conn.Exec(harness.Context(t), fmt.Sprintf("INSERT INTO t VALUES (%d)", node))
			written <- err
		}()
		rows, err := harness.Query(harness.Context(t), conn, fmt.Sprintf("SELECT nextval('s%d') > 0", node))
		err = errors.Join(err, <-written)
		harness.NoError(t, process.Signal(syscall.SIGCONT))
		if err != nil || rows[0] != "true" {
			t.Fatalf("while worker %d hangs: %v, %v", node, rows, err)
		}
	}
	harness.ExpectRows(t, conn, "SELECT node FROM t ORDER BY 1", "1", "2")
}
