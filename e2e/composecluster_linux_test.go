package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

var composeImage = flag.String("compose.image", "", "the folder of `make image-root`, for the tests of the compose cluster")

// composeRunner runs the Skein services of docker-compose.yml.
type composeRunner interface {
	// up makes new containers on the volumes that exist, and returns when all are healthy.
	up()
	// down stops and removes the containers, and keeps the volumes.
	down()
	kill(service string)
	// address is where clients reach a gateway.
	address(service string) string
}

var composeServices = []string{"worker-1", "worker-2", "worker-3", "gateway-1", "gateway-2"}

func TestComposeCluster(t *testing.T) {
	if *composeImage == "" {
		t.Skip("run it with `make test-compose`")
	}
	var cluster composeRunner
	switch {
	case containers.Isolated():
		cluster = newNamespaceRunner(t)
	case exec.Command("docker", "info").Run() == nil:
		t.Log("The services run in Docker.")
		cluster = newDockerRunner(t)
	default:
		t.Log("There is no Docker engine. The services run in network namespaces, each in a copy of the image's files.")
		containers.Rerun(t, "-compose.image", *composeImage)
		return
	}
	const total = "SELECT count(*), sum(id), count(DISTINCT name) FROM birds"
	load := func(c *client.Client, first int) {
		t.Helper()
		rows := []string{"id,name"}
		for id := first; id < first+10_000; id++ {
			rows = append(rows, fmt.Sprintf("%d,bird %[1]d", id))
		}
		address := cluster.address("gateway-1")
		if out, errors, code := harness.Command(t, strings.Join(rows, "\n"), "load", "-", "--format", "csv", "--table", "birds", "--addr", address); code != 0 {
			t.Fatal(out, errors)
		}
		last := first + 9_999
		harness.ExpectRows(t, c, total, fmt.Sprintf("%d,%d,%[1]d", last, last*(last+1)/2))
	}
	harness.Binary = *composeImage + "/skein"

	cluster.up()
	other := harness.Dial(t, cluster.address("gateway-2"))
	harness.AwaitNodes(t, other, harness.Workers)
	harness.MustExec(t, other, "CREATE TABLE birds (id BIGINT PRIMARY KEY, name TEXT) WITH (tablets = 6)")
	harness.ExpectRows(t, other, "SELECT DISTINCT replicas FROM skein.tablets", "3")
	load(other, 1)
	cluster.kill("worker-1")
	harness.Eventually(t, "a write without the worker", func(ctx context.Context) error {
		_, err := other.Exec(ctx, "UPDATE birds SET name = upper(name) WHERE id <= 100")
		return err
	})
	load(other, 10_001)

	cluster.down()
	cluster.up()
	other = harness.Dial(t, cluster.address("gateway-2"))
	harness.ExpectAnswer(t, other, total+" WHERE name = 'bird ' || id OR id <= 100 AND name = 'BIRD ' || id", "20000,200010000,20000")
	harness.ExpectAnswer(t, other, "SELECT count(*) FROM birds WHERE name LIKE 'BIRD%'", "100")
	// The worker that was killed must now be part of each majority.
	cluster.kill("worker-2")
	harness.Eventually(t, "a write with the first worker", func(ctx context.Context) error {
		_, err := other.Exec(ctx, "UPDATE birds SET name = lower(name) WHERE id <= 100")
		return err
	})
	load(other, 20_001)
}

// dockerRunner uses a compose project of its own, and the published ports.
type dockerRunner struct{ t *testing.T }

func newDockerRunner(t *testing.T) dockerRunner {
	d := dockerRunner{t}
	t.Setenv("COMPOSE_PROJECT_NAME", fmt.Sprint("skein-test-", os.Getpid()))
	t.Setenv("SKEIN_IMAGE", "local")
	t.Cleanup(func() { d.compose("down", "--volumes") })
	d.compose("build", "worker-1")
	return d
}

func (d dockerRunner) compose(args ...string) string {
	d.t.Helper()
	cmd := exec.Command("docker", append([]string{"compose", "--file", "../docker-compose.yml"}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		d.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (d dockerRunner) up() {
	d.compose(append([]string{"up", "--detach", "--wait"}, composeServices...)...)
}
func (d dockerRunner) down()                         { d.compose("down") }
func (d dockerRunner) kill(service string)           { d.compose("kill", service) }
func (d dockerRunner) address(service string) string { return d.compose("port", service, "8815") }
