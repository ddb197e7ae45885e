package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// previousRelease links a program that announces the compatibility version of release 0.2.
// The releases themselves cannot be built, because the modules that they pin are not served.
func previousRelease(t *testing.T) string {
	t.Helper()
	return linkVersion(t, 2)
}

// upgrade is a cluster that release 0.1 has founded and filled. Its two gateways want passwords.
type upgrade struct {
	*harness.Cluster
}

const upgradePassword = "ann's secret"

func startReleasedCluster(t *testing.T, released string) *upgrade {
	u := &upgrade{harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2, "--cluster-secret", "the secret of the upgraded cluster")}
	release5dc2c47.useDirectories(u.Cluster)
	u.runWorkers(released, 0, 1, 2)
	u.runGateway(released, 0)
	anybody := harness.Dial(t, u.Flights[0])
	harness.Until(t, anybody, "SELECT count(*) FROM skein.nodes WHERE reachable AND state = 'active'", "3")
	harness.MustExec(t, anybody, "CREATE USER ann PASSWORD 'ann''s secret' SUPERUSER")
	harness.MustExec(t, anybody, "CREATE USER bob PASSWORD 'the word of bob'")
	harness.MustExec(t, anybody, "CREATE TABLE steps (step BIGINT PRIMARY KEY) WITH (tablets = 3, replicas = 3)")
	harness.MustExec(t, anybody, "INSERT INTO steps VALUES (1), (2), (3)")
	u.Gateways[0].Stop()
	return u
}

// runWorkers starts workers of a build.
func (u *upgrade) runWorkers(program string, workers ...int) {
	u.Program = program
	for _, i := range workers {
		u.StartWorker(i)
	}
}

// runGateway starts a gateway of a build, and returns once it listens.
func (u *upgrade) runGateway(program string, i int, settings ...string) {
	u.Gateways[i] = harness.StartProgram(u.T, program, slices.Concat(u.GatewayArgs[i], settings)...)
	harness.AwaitListener(u.T, u.Flights[i])
}

func (u *upgrade) login(i int, user, password string) *client.Client {
	return harness.DialAs(u.T, u.Flights[i], client.Access{User: user, Password: password})
}

// refusal is what every refusal says, besides the given names.
func refusal(names ...string) []string {
	return append(names, fmt.Sprint("has compatibility version ", compat.Version), "has version 2 (release 0.2)", "Finish the upgrade")
}

func (u *upgrade) expectError(c *client.Client, statement string, texts ...string) {
	u.T.Helper()
	_, err := c.Exec(harness.Context(u.T), statement)
	harness.NoError(u.T, harness.ContainsAll(fmt.Sprint(err), texts...))
}

// step writes a row, and repeats that while leaders change.
func (u *upgrade) step(c *client.Client, step int) {
	u.T.Helper()
	harness.Eventually(u.T, fmt.Sprint("step ", step), func(ctx context.Context) error {
		_, err := c.Exec(ctx, fmt.Sprintf("INSERT INTO steps VALUES (%d) ON CONFLICT DO NOTHING", step))
		return err
	})
}

// useNewFeatures runs statements that write formats which the release cannot read.
func (u *upgrade) useNewFeatures(c *client.Client) {
	u.T.Helper()
	harness.MustExec(u.T, c, "CREATE TABLE child (id SERIAL PRIMARY KEY, step BIGINT REFERENCES steps, name TEXT UNIQUE) WITH (replicas = 3)")
	harness.MustExec(u.T, c, "INSERT INTO child (step, name) VALUES (1, 'a'), (2, 'b')")
	harness.MustExec(u.T, c, "CREATE VIEW named AS SELECT name FROM child JOIN steps USING (step)")
	harness.Refused(u.T, c, "INSERT INTO child (step, name) VALUES (99, 'c')", "23503")
	harness.Refused(u.T, c, "INSERT INTO child (step, name) VALUES (3, 'a')", "23505")
}

// verify checks the upgraded cluster through its first gateway, then stops it and checks its files.
func (u *upgrade) verify(steps string) {
	t := u.T
	for i := range u.Workers {
		u.AwaitWorker(i)
	}
	u.AwaitGateway(0)
	ann := u.login(0, "ann", upgradePassword)
	harness.ExpectAnswer(t, ann, "SELECT step FROM steps ORDER BY step", steps)
	harness.ExpectAnswer(t, ann, "SELECT name FROM named ORDER BY name", "a b")
	useTablesOf5dc2c47(t, ann)
	harness.ExpectAnswer(t, u.login(0, "bob", "the word of bob"), "SELECT 1", "1")
	harness.Refused(t, u.login(0, "bob", upgradePassword), "SELECT 1", "28P01")
	harness.Until(t, ann, "SELECT count(*), sum(row_count) FROM "+tableReplicas+" WHERE table_name = 'child' AND node_id = 1", "1,2")
	u.Gateways[0].Stop()
	for i, worker := range u.Workers {
		worker.Stop()
		if out, stderr, code := harness.Command(t, "", "admin", "check", u.Data[i]); code != 0 {
			t.Error(out, stderr)
		}
	}
}

func TestUpgrade(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	released := previousRelease(t)
	users := []string{"--auth", "users"}

	// The documented steps, with the gateway first and the workers one at a time.
	t.Run("all at once", func(t *testing.T) {
		t.Parallel()
		u := startReleasedCluster(t, released)
		for _, worker := range u.Workers {
			worker.Stop()
		}
		u.runGateway(harness.Binary, 0, users...)
		u.runWorkers(harness.Binary, 2)
		harness.AwaitUnready(t, u.Healths[2], "has not reached a majority")
		u.runWorkers(harness.Binary, 0)
		u.AwaitWorker(2)
		u.runWorkers(harness.Binary, 1)
		u.AwaitGateway(0)
		u.useNewFeatures(u.login(0, "ann", upgradePassword))
		u.verify("1 2 3")
		for _, p := range append(u.Workers, u.Gateways[0]) {
			if log := p.Stderr.String(); strings.Contains(log, "incompatible") {
				t.Errorf("a node has refused another: %s", log)
			}
		}
	})

	// One node after the other, which passes through every mix.
	t.Run("mixed", func(t *testing.T) {
		t.Parallel()
		u := startReleasedCluster(t, released)
		flights := u.WorkerFlights

		t.Log("a new gateway with old workers")
		u.runGateway(harness.Binary, 0, users...)
		harness.AwaitUnready(t, u.Healths[3], refusal(flights...)...)
		u.Gateways[0].AwaitLog(refusal(flights...)...)
		u.expectError(u.login(0, "ann", upgradePassword), "INSERT INTO steps VALUES (-1)", refusal(flights[0], "57P03")...)
		u.runGateway(harness.Binary, 1)
		harness.AwaitUnready(t, u.Healths[4], refusal(flights...)...)
		u.expectError(harness.Dial(t, u.Flights[1]), "CREATE VIEW v AS SELECT 1", refusal(flights[0], "57P03")...)
		u.Gateways[1].Stop()

		t.Log("a new worker among old ones")
		u.runGateway(released, 1)
		u.AwaitGateway(1)
		old := harness.Dial(t, u.Flights[1])
		u.Workers[2].Stop()
		u.runWorkers(harness.Binary, 2)
		harness.AwaitUnready(t, u.Healths[2], refusal("worker 3 has", "worker 1 at", "worker 2 at")...)
		u.Workers[2].AwaitLog(refusal("worker 1 at", "worker 2 at")...)
		u.step(old, 4) // The old majority goes on.

		t.Log("an old worker that rejoins upgraded ones")
		u.Workers[1].Stop()
		u.Workers[0].Stop()
		u.runWorkers(harness.Binary, 1)
		u.AwaitWorker(1)
		u.AwaitWorker(2)
		u.AwaitGateway(0)
		ann := u.login(0, "ann", upgradePassword)
		u.step(ann, 5)
		u.useNewFeatures(ann)
		u.runWorkers(released, 0)
		u.step(ann, 6)
		harness.AwaitUnready(t, u.Healths[0], "worker 1 has compatibility version 2", fmt.Sprint("has version ", compat.Version))
		u.Workers[1].AwaitLog(refusal("worker 1 at")...)
		if log := u.Workers[0].Stderr.String(); strings.Contains(log, "replica stops") {
			t.Errorf("the old worker was sent entries that it cannot read: %s", log)
		}

		t.Log("an old gateway with new workers")
		u.Workers[0].Kill()
		u.runWorkers(harness.Binary, 0)
		u.AwaitWorker(0)
		ofOldGateway := []string{"has compatibility version 2", fmt.Sprint("has version ", compat.Version), "Finish the upgrade"}
		u.expectError(old, "INSERT INTO steps VALUES (-2)", ofOldGateway...)
		u.expectError(old, "SELECT count(*) FROM steps", ofOldGateway...)
		harness.AwaitUnready(t, u.Healths[4])
		u.Gateways[1].Stop()
		u.runGateway(released, 1)
		harness.AwaitUnready(t, u.Healths[4])
		u.expectError(harness.Dial(t, u.Flights[1]), "INSERT INTO steps VALUES (-3)", append(ofOldGateway, "57P03")...)
		u.Gateways[1].AwaitLog(ofOldGateway...)
		u.Gateways[1].Stop()

		u.verify("1 2 3 4 5 6")
	})
}
