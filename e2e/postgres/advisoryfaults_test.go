package postgres

import (
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func TestAdvisoryLocksUnderFaults(t *testing.T) {
	testtier.Long(t)
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 2)
	var gateways []*server
	for i, address := range harness.FreePorts(t, 2) {
		gateways, c.GatewayArgs[i] = append(gateways, serverOf(&harness.DevServer{Postgres: address})), append(c.GatewayArgs[i], "--postgres", address)
	}
	c.StartAll()
	c.AwaitAll()
	harness.MustCreate(t, harness.Dial(t, c.Flight), "CREATE TABLE work (a INT) WITH (replicas = 3)")
	const take = "SELECT pg_advisory_lock(1)"
	holder, waiter, observer := gateways[0].connect(t), gateways[1].connect(t), gateways[1].connect(t)

	// One of the workers leads the meta group.
	mustExec(t, holder, take)
	for i := range c.Workers {
		done := blockOn(t, observer, waiter, take)
		c.Workers[i].Kill()
		expectRows(t, observer, "SELECT pg_try_advisory_lock(1)", "f")
		c.StartWorker(i)
		c.AwaitWorker(i)
		expectRows(t, holder, "SELECT pg_advisory_unlock(1)", "t")
		harness.NoError(t, <-done)
		holder, waiter = waiter, holder
	}
	mustExec(t, holder, "SELECT pg_advisory_unlock(1)")
	holder, waiter = waiter, holder

	// A paused gateway finds these statements in its sockets when it resumes.
	definer, bystander := gateways[0].connect(t), gateways[0].connect(t)
	mustExec(t, holder, take, "INSERT INTO work VALUES (1)", "BEGIN; INSERT INTO work VALUES (2)")
	mustExec(t, definer, "SELECT pg_advisory_lock(2)", "CREATE TABLE early (a int)")
	// These holders are in the middle of their commits.
	stopped := make(chan error, 8)
	for range cap(stopped) {
		writer := gateways[0].connect(t)
		mustExec(t, writer, "SELECT pg_advisory_lock_shared(3)")
		go func() {
			var err error
			for err == nil {
				err = errorOf(t, writer, "INSERT INTO early VALUES (1)")
			}
			stopped <- err
		}()
	}
	awaitRows(t, observer, "SELECT count(*) > 20 FROM early", "t")
	harness.NoError(t, c.Gateways[0].Cmd.Process.Signal(syscall.SIGSTOP))
	mustExec(t, waiter, take)
	written, err := query(t, waiter, "SELECT count(*) FROM early")
	harness.NoError(t, err)
	commit, create := holder.PgConn().Exec(harness.Context(t), "COMMIT"), definer.PgConn().Exec(harness.Context(t), "CREATE TABLE late (a int)")
	harness.NoError(t, c.Gateways[0].Cmd.Process.Signal(syscall.SIGCONT))
	expectCode(t, commit.Close(), "57P01")
	expectCode(t, create.Close(), "57P01")
	for range cap(stopped) {
		<-stopped
	}
	expectRows(t, waiter, "SELECT count(*) FROM early", written...)
	expectRows(t, waiter, "SELECT a, to_regclass('late') FROM work", "1|NULL")
	expectRows(t, bystander, "SELECT pg_try_advisory_lock(1), pg_try_advisory_lock(2)", "f|t")

	c.Gateways[0].Kill()
	mustExec(t, waiter, "SELECT pg_advisory_lock(2)")

	// A gateway that reaches no worker ends its holders by itself.
	for _, w := range c.Workers {
		w.Kill()
	}
	_, err = waiter.PgConn().ReceiveMessage(harness.Context(t))
	expectCode(t, err, "57P01")
	for i := range c.Workers {
		c.StartWorker(i)
	}
	c.AwaitWorkers()
	awaitRows(t, observer, "SELECT pg_try_advisory_lock(1)", "t")
}
