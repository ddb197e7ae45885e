package e2e

import (
	"fmt"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// A gateway sends its commands for the meta group to one worker. Each in turn is frozen here.
func TestMetaCommandsAvoidAHungWorker(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newGrownCluster(t)
	c.found(1, 2, 3)
	c.start(1, 2, 3)
	conn := c.gateway(2)
	for node := 1; node <= 2; node++ {
		harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE reachable AND state = 'active'", "3")
		harness.MustExec(t, conn, fmt.Sprintf("CREATE SEQUENCE s%d", node))
		process := c.workers[node].Cmd.Process
		harness.NoError(t, process.Signal(syscall.SIGSTOP))
		rows, err := harness.Query(harness.Context(t), conn, fmt.Sprintf("SELECT nextval('s%d') > 0", node))
		harness.NoError(t, process.Signal(syscall.SIGCONT))
		if err != nil || rows[0] != "true" {
			t.Fatalf("while worker %d hangs: %v, %v", node, rows, err)
		}
	}
}
