//go:build unix

package cold

import (
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// cluster is a set of workers behind a proxy, and a gateway. It sweeps its bucket as often as the settings allow.
type cluster struct {
	*harness.Cluster
	proxy *proxy
	keys  func() []string // lists the bucket, past the proxy
	admin *client.Client
	ended []*harness.Process // the workers' former processes
}

// startCluster takes the endpoint of an S3 server with the bucket and the credentials of package s3test.
func startCluster(t *testing.T, workers int, endpoint string, keys func() []string) *cluster {
	c := &cluster{Cluster: &harness.Cluster{T: t, Program: harness.Binary, Workers: make([]*harness.Process, workers)}, proxy: newProxy(t, endpoint), keys: keys}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("SKEIN_S3_ACCESS_KEY_ID", s3test.AccessKeyID)
	t.Setenv("SKEIN_S3_SECRET_ACCESS_KEY", s3test.SecretAccessKey)
	raft, flight := harness.PortPattern(t), harness.PortPattern(t)
	ports := harness.FreePorts(t, workers+1)
	c.Healths, c.Flight = ports[:workers], ports[workers]
	for i := range workers {
		c.Data = append(c.Data, t.TempDir())
		c.WorkerFlights = append(c.WorkerFlights, strings.ReplaceAll(flight, "{ordinal}", fmt.Sprint(i)))
		c.WorkerArgs = append(c.WorkerArgs, []string{
			"worker", "--cluster", "cold", "--ordinal", fmt.Sprint(i), "--set-size", fmt.Sprint(workers), "--init-if-empty", "--data", c.Data[i],
			"--raft", raft, "--advertise", flight, "--http", c.Healths[i], "--log-level", "warn",
			"--bucket", "s3://" + s3test.Bucket + "/" + prefix, "--s3-endpoint", c.proxy.listen(i), "--bucket-cache", []string{"none", "64MiB"}[i%2],
		})
	}
	c.StartAll()
	harness.Start(t, "gateway", "--workers", strings.Join(c.WorkerFlights, ","), "--flight", c.Flight, "--http", "", "--log-level", "warn")
	c.admin = harness.Dial(t, c.Flight)
	c.awaitWorkers()
	c.set("bucket_sweep_interval", "1s")
	c.set("bucket_sweep_delay", "1s")
	c.set("bucket_scrub_interval", "0") // Its reads would spoil expectNoGarbage.
	return c
}

// exec repeats a statement until it succeeds.
func (c *cluster) exec(statement string) {
	c.T.Helper()
	harness.Eventually(c.T, statement, func(ctx context.Context) error {
		_, err := c.admin.Exec(ctx, statement)
		if isFatal(err) {
			c.T.Fatalf("%s: %v", statement, err)
		}
		return err
	})
}

func (c *cluster) query(statement string) (rows []string) {
	c.T.Helper()
	harness.Eventually(c.T, statement, func(ctx context.Context) (err error) {
		rows, err = harness.Query(ctx, c.admin, statement)
		return err
	})
	return rows
}

func (c *cluster) set(setting, value string) {
	c.T.Helper()
	c.exec(fmt.Sprintf("CALL skein.set_setting('%s', '%s')", setting, value))
}

func (c *cluster) awaitWorkers() {
	c.T.Helper()
	c.AwaitAll()
	harness.AwaitAnswer(c.T, c.admin, "SELECT count(*), count(*) FILTER (WHERE reachable AND state = 'active') FROM skein.nodes WHERE state <> 'removed'",
		fmt.Sprintf("%d,%[1]d", len(c.Workers)))
}

func (c *cluster) kill(worker int) {
	c.Workers[worker].Kill()
	c.ended = append(c.ended, c.Workers[worker])
}

// dumpStacks ends the workers with the stacks of their goroutines in their logs.
func (c *cluster) dumpStacks() {
	for _, p := range c.Workers {
		_ = p.Cmd.Process.Signal(syscall.SIGQUIT) // It may have ended.
	}
}

// erase empties the volume of a worker that was killed. It will join as a new node.
func (c *cluster) erase(worker int) {
	harness.NoError(c.T, os.RemoveAll(c.Data[worker]))
}

func (c *cluster) awaitHealth(check, start string) {
	c.T.Helper()
	harness.Eventually(c.T, "the check "+check, func(ctx context.Context) error {
		text, err := c.admin.Ask(ctx, "SELECT status || ': ' || summary FROM skein.health WHERE name = '"+check+"'")
		if err == nil && !strings.HasPrefix(text, start) {
			err = fmt.Errorf("%s, want %s", text, start)
		}
		return err
	})
}

// damage matches the log lines of a replica that is damaged or differs, and those of an object that is lost.
var damage = regexp.MustCompile(`(?m)^.*(is damaged|are damaged|replicas of a group differ|missing or damaged).*$`)

// expectIntact compares the replicas, and reads each object that a tablet names. It also searches the logs, because
// the cluster rebuilds a damaged replica by itself.
func (c *cluster) expectIntact() {
	c.T.Helper()
	harness.AwaitConsistent(c.T, c.admin)
	for _, p := range slices.Concat(c.ended, c.Workers) {
		if line := damage.FindString(p.Stderr.String()); line != "" {
			c.T.Fatalf("a worker has logged: %s", line)
		}
	}
}

func (c *cluster) objects() []string {
	return slices.DeleteFunc(c.keys(), func(key string) bool { return !isObject(key) })
}

// expectNoGarbage waits until the bucket has just the objects that a check reads. No client may work meanwhile.
func (c *cluster) expectNoGarbage() (objects []string) {
	c.T.Helper()
	harness.Eventually(c.T, "the sweep", func(context.Context) error {
		c.proxy.takeReads()
		c.expectIntact()
		named := slices.Sorted(maps.Keys(c.proxy.takeReads()))
		if objects = c.objects(); !slices.Equal(objects, named) {
			return fmt.Errorf("the bucket has %v, and the tablets name %v", objects, named)
		}
		return nil
	})
	c.awaitHealth("bucket", "ok: ") // No replica is left with a move that it cannot finish.
	c.awaitHealth("bucket_objects", "ok: ")
	c.awaitHealth("bucket_sweep", "ok: ")
	return objects
}

// isFatal reports whether no fault explains an error: an internal one, damage, or a mistake in the statement.
func isFatal(err error) bool {
	code := harness.SQLState(err)
	return strings.HasPrefix(code, "XX") || strings.HasPrefix(code, "23") || code == "42601" || code == "42883"
}
