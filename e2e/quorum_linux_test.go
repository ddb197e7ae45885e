package e2e

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// A statement that waited for a quorum would end with another error than the one that names the lost nodes.
func TestStatementsFailSoonWithoutAQuorum(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	refused := func(ctx context.Context, conn *client.Client, statement string) error {
		_, err := conn.Exec(ctx, statement)
		return harness.ContainsAll(fmt.Sprint(err), "08006", "no quorum", "nodes [2 3]")
	}
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "hung": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := harness.StartCluster(t)
			conn := harness.Dial(t, c.Flight)
			harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE reachable AND meta_role IN ('leader', 'voter')", "3")
			harness.MustExec(t, conn, "CREATE TABLE t (id BIGINT PRIMARY KEY, v INT); INSERT INTO t VALUES (1, 1)")
			for _, w := range c.Workers[1:] {
				harness.NoError(t, w.Cmd.Process.Signal(signal))
				t.Cleanup(w.Kill)
			}
			harness.Eventually(t, "the loss is known", func(ctx context.Context) error { return refused(ctx, conn, "CREATE SCHEMA s") })
			var all sync.WaitGroup
			for _, statement := range []string{
				"INSERT INTO t VALUES (2, 2)", "INSERT INTO t SELECT i, 0 FROM generate_series(10, 200000) i", "UPDATE t SET v = 3",
				"DELETE FROM t WHERE id = 1", "SELECT * FROM t", "TRUNCATE t", "CREATE TABLE u (id INT)",
			} {
				own := harness.Dial(t, c.Flight)
				all.Go(func() {
					if err := refused(harness.Context(t), own, statement); err != nil {
						t.Errorf("%s: %v", statement, err)
					}
				})
			}
			all.Wait()
			harness.AwaitReady(t, c.Healths[harness.Workers]) // Tables on the last worker alone could be served.
		})
	}
}
