package e2e

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/internal/cli/client"
)

var release = flag.String("release", "", "the released commit that TestUpgrade builds and upgrades from")

// releasedBinary builds the released commit from the history, unless .cache has that build.
func releasedBinary(t *testing.T) string {
	t.Helper()
	if *release == "" {
		t.Skip("run it with `make test-upgrade`")
	}
	program, err := filepath.Abs(filepath.Join("..", ".cache", "skein-"+*release))
	noError(t, err)
	if _, err := os.Stat(program); err == nil {
		return program
	}
	run := func(dir string, in []byte, name string, args ...string) []byte {
		cmd := exec.Command(name, args...)
		var stderr bytes.Buffer
		cmd.Dir, cmd.Stdin, cmd.Stderr = dir, bytes.NewReader(in), &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, &stderr)
		}
		return out
	}
	err = exec.Command("git", "cat-file", "-e", *release+"^{commit}").Run()
	if errors.As(err, new(*exec.ExitError)) {
		t.Skipf("the history of this checkout lacks the released commit %s; fetch the full history", *release)
	}
	noError(t, err)
	noError(t, os.MkdirAll(filepath.Dir(program), 0o755))
	source, err := os.MkdirTemp(filepath.Dir(program), "source-")
	noError(t, err)
	defer func() { noError(t, os.RemoveAll(source)) }()
	began := time.Now()
	run(source, run("..", nil, "git", "archive", *release), "tar", "-x")
	run(source, nil, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", "built", "./cmd/skein")
	noError(t, os.Rename(filepath.Join(source, "built"), program))
	t.Logf("built %s in %v", *release, time.Since(began).Round(time.Second))
	return program
}

// upgrade is a fleet that the release has founded and filled. Its two gateways want passwords.
type upgrade struct {
	*fleet
	released string
}

const upgradePassword = "ann's secret"

func startReleasedFleet(t *testing.T, released string) *upgrade {
	var nodes []nodePorts
	for ports := range slices.Chunk(freePorts(t, 2*fleetWorkers), 2) {
		nodes = append(nodes, nodePorts{raft: ports[0], flight: ports[1]})
	}
	u := &upgrade{planFleet(t, nodes, 2, "--cluster-secret", "the secret of the upgraded cluster"), released}
	u.runWorkers(released, 0, 1, 2)
	u.runGateway(released, 0)
	anybody := dial(t, u.flights[0])
	until(t, anybody, "SELECT count(*) FROM skein.nodes WHERE reachable AND state = 'active'", "3")
	mustExec(t, anybody, "CREATE USER ann PASSWORD 'ann''s secret' SUPERUSER")
	mustExec(t, anybody, "CREATE USER bob PASSWORD 'the word of bob'")
	if out, err := exec.Command(released, "sql", "--addr", u.flights[0], "-f", "testdata/released/tables.sql").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	mustExec(t, anybody, "CREATE TABLE steps (step BIGINT PRIMARY KEY) WITH (tablets = 3, replicas = 3)")
	mustExec(t, anybody, "INSERT INTO steps VALUES (1), (2), (3)")
	u.gateways[0].stop()
	return u
}

// runWorkers starts workers of a build.
func (u *upgrade) runWorkers(program string, workers ...int) {
	u.program = program
	for _, i := range workers {
		u.startWorker(i)
	}
}

// runGateway starts a gateway of a build, and returns once it listens.
func (u *upgrade) runGateway(program string, i int, settings ...string) {
	u.gateways[i] = startProgram(u.t, program, slices.Concat(u.gateArgs[i], settings)...)
	eventually(u.t, "the gateway listens", func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", u.flights[i])
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func (u *upgrade) login(i int, user, password string) *client.Client {
	return dialAs(u.t, u.flights[i], client.Access{User: user, Password: password})
}

// refusal is what every refusal says, besides the given names.
func refusal(names ...string) []string {
	return append(names, "has compatibility version 2", "has version 1 (release 5dc2c47)", "Finish the upgrade")
}

func (p *process) awaitLog(texts ...string) {
	p.t.Helper()
	eventually(p.t, "the log", func(context.Context) error { return containsAll(p.stderr.String(), texts...) })
}

// awaitUnready waits until /readyz fails with some texts.
func (u *upgrade) awaitUnready(address string, texts ...string) {
	u.t.Helper()
	eventually(u.t, "/readyz of "+address, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(response.Body)
		return errors.Join(err, response.Body.Close(), containsAll(response.Status+string(body), append(texts, "503")...))
	})
}

func (u *upgrade) expectError(c *client.Client, statement string, texts ...string) {
	u.t.Helper()
	_, err := c.Exec(testContext(u.t), statement)
	noError(u.t, containsAll(fmt.Sprint(err), texts...))
}

// step writes a row, and repeats that while leaders change.
func (u *upgrade) step(c *client.Client, step int) {
	u.t.Helper()
	eventually(u.t, fmt.Sprint("step ", step), func(ctx context.Context) error {
		_, err := c.Exec(ctx, fmt.Sprintf("INSERT INTO steps VALUES (%d) ON CONFLICT DO NOTHING", step))
		return err
	})
}

// useNewFeatures runs statements that write formats which the release cannot read.
func (u *upgrade) useNewFeatures(c *client.Client) {
	u.t.Helper()
	mustExec(u.t, c, "CREATE TABLE child (id SERIAL PRIMARY KEY, step BIGINT REFERENCES steps, name TEXT UNIQUE) WITH (replicas = 3)")
	mustExec(u.t, c, "INSERT INTO child (step, name) VALUES (1, 'a'), (2, 'b')")
	mustExec(u.t, c, "CREATE VIEW named AS SELECT name FROM child JOIN steps USING (step)")
	refused(u.t, c, "INSERT INTO child (step, name) VALUES (99, 'c')", "23503")
	refused(u.t, c, "INSERT INTO child (step, name) VALUES (3, 'a')", "23505")
}

// verify checks the upgraded cluster through its first gateway, then stops it and checks its files.
func (u *upgrade) verify(steps string) {
	t := u.t
	for i := range u.workers {
		u.awaitWorker(i)
	}
	u.awaitGateway(0)
	ann := u.login(0, "ann", upgradePassword)
	expectAnswer(t, ann, "SELECT step FROM steps ORDER BY step", steps)
	expectAnswer(t, ann, "SELECT name FROM named ORDER BY name", "a b")
	useReleasedTables(t, ann)
	expectAnswer(t, u.login(0, "bob", "the word of bob"), "SELECT 1", "1")
	refused(t, u.login(0, "bob", upgradePassword), "SELECT 1", "28P01")
	until(t, ann, "SELECT count(*), sum(row_count) FROM "+tableReplicas+" WHERE table_name = 'child' AND node_id = 1", "1,2")
	u.gateways[0].stop()
	for i, worker := range u.workers {
		worker.stop()
		if out, stderr, code := command(t, "", "admin", "check", u.workerArgs[i][slices.Index(u.workerArgs[i], "--data")+1]); code != 0 {
			t.Error(out, stderr)
		}
	}
}

func TestUpgrade(t *testing.T) {
	released := releasedBinary(t)
	users := []string{"--auth", "users"}

	// The documented steps, with the gateway first and the workers one at a time.
	t.Run("all at once", func(t *testing.T) {
		t.Parallel()
		u := startReleasedFleet(t, released)
		for _, worker := range u.workers {
			worker.stop()
		}
		u.runGateway(binary, 0, users...)
		u.runWorkers(binary, 2)
		u.awaitUnready(u.healths[2], "has not reached a majority")
		u.runWorkers(binary, 0)
		u.awaitWorker(2)
		u.runWorkers(binary, 1)
		u.awaitGateway(0)
		u.useNewFeatures(u.login(0, "ann", upgradePassword))
		u.verify("1 2 3")
		for _, p := range append(u.workers, u.gateways[0]) {
			if log := p.stderr.String(); strings.Contains(log, "incompatible") {
				t.Errorf("a node has refused another: %s", log)
			}
		}
	})

	// One node after the other, which passes through every mix.
	t.Run("mixed", func(t *testing.T) {
		t.Parallel()
		u := startReleasedFleet(t, released)
		flights := strings.Split(u.gateArgs[0][slices.Index(u.gateArgs[0], "--workers")+1], ",")

		t.Log("a new gateway with old workers")
		u.runGateway(binary, 0, users...)
		u.awaitUnready(u.healths[3], refusal(flights...)...)
		u.gateways[0].awaitLog(refusal(flights...)...)
		u.expectError(u.login(0, "ann", upgradePassword), "INSERT INTO steps VALUES (-1)", refusal(flights[0], "57P03")...)
		u.runGateway(binary, 1)
		u.awaitUnready(u.healths[4], refusal(flights...)...)
		u.expectError(dial(t, u.flights[1]), "CREATE VIEW v AS SELECT 1", refusal(flights[0], "57P03")...)
		u.gateways[1].stop()

		t.Log("a new worker among old ones")
		u.runGateway(released, 1)
		u.awaitGateway(1)
		old := dial(t, u.flights[1])
		u.workers[2].stop()
		u.runWorkers(binary, 2)
		u.awaitUnready(u.healths[2], refusal("worker 3 has", "worker 1 at", "worker 2 at")...)
		u.workers[2].awaitLog(refusal("worker 1 at", "worker 2 at")...)
		u.step(old, 4) // The old majority goes on.

		t.Log("an old worker that rejoins upgraded ones")
		u.workers[1].stop()
		u.workers[0].stop()
		u.runWorkers(binary, 1)
		u.awaitWorker(1)
		u.awaitWorker(2)
		u.awaitGateway(0)
		ann := u.login(0, "ann", upgradePassword)
		u.step(ann, 5)
		u.useNewFeatures(ann)
		u.runWorkers(released, 0)
		u.step(ann, 6)
		u.workers[0].awaitRefusal(refusal("worker 1 at")...)
		u.workers[1].awaitLog(refusal("worker 1 at")...)
		if log := u.workers[0].stderr.String(); strings.Contains(log, "replica stops") {
			t.Errorf("the old worker was sent entries that it cannot read: %s", log)
		}

		t.Log("an old gateway with new workers")
		u.runWorkers(binary, 0)
		u.awaitWorker(0)
		u.expectError(old, "INSERT INTO steps VALUES (-2)", refusal()...)
		u.expectError(old, "SELECT count(*) FROM steps", refusal()...)
		u.awaitUnready(u.healths[4])
		u.gateways[1].stop()
		u.runGateway(released, 1)
		u.awaitUnready(u.healths[4])
		u.expectError(dial(t, u.flights[1]), "INSERT INTO steps VALUES (-3)", refusal("57P03")...)
		u.workers[0].awaitLog(refusal("that calls from 127.0.0.1")...)
		u.gateways[1].stop()

		u.verify("1 2 3 4 5 6")
	})
}
