package kubernetes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const setup = `
apiVersion: v1
kind: Namespace
metadata:
  name: data
  labels: {pod-security.kubernetes.io/enforce: restricted, pod-security.kubernetes.io/warn: restricted}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

// cluster is a release of the chart, and its clients.
type cluster struct {
	t       *testing.T
	api     *controlPlane
	nodes   *nodes
	address string
	access  client.Access
	writers *writers
	// inBackup has the writes that were acknowledged before the backup began.
	inBackup []int64
}

// startCluster starts a Kubernetes cluster that has the image skein:current. It needs the namespaces of containers.Rerun.
func startCluster(t *testing.T) *cluster {
	if !containers.HasUsers() {
		t.Fatal("the pods run as another user, so the test needs root")
	}
	machine := containers.NewMachine(t)
	machine.AddImage("skein:current", imageOf(t, harness.Binary))
	c := &cluster{t: t, api: startControlPlane(t), address: flightAddress}
	c.api.create(setup)
	c.nodes = startNodes(t, c.api, machine)
	return c
}

// imageOf returns a folder with a binary, and with the C libraries that it needs, as in the Dockerfile's target "release".
func imageOf(t *testing.T, binary string) string {
	dir := t.TempDir()
	libraries, _ := exec.Command("ldd", binary).Output() // It fails for a static binary.
	files := map[string]string{"skein": binary}
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1) {
		files[library] = library
	}
	for target, source := range files {
		data, err := os.ReadFile(source)
		harness.NoError(t, err)
		harness.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, target)), 0o755))
		harness.NoError(t, os.WriteFile(filepath.Join(dir, target), data, 0o755))
	}
	return dir
}

var (
	waitFlags    = []string{"--wait", fmt.Sprint("--timeout=", timeout)}
	installFlags = []string{"install", "skein", chart, "--set=image.tag=current,backup.claim=backups,backup.suspend=true,gateway.console=true"}
	upgradeFlags = []string{"upgrade", "skein", chart, "--reuse-values"}
)

func (c *cluster) helm(command []string, flags ...string) string {
	c.t.Helper()
	return c.api.run("helm", slices.Concat(command, flags, waitFlags)...)
}

func (c *cluster) refused(command []string, values string, texts ...string) {
	c.t.Helper()
	out, err := c.api.try("", "helm", slices.Concat(command, waitFlags, []string{"--set=" + values})...)
	if missing := harness.ContainsAll(out, texts...); err == nil || missing != nil {
		c.t.Fatalf("helm with %s: %v, %v", values, err, missing)
	}
}

// query waits for an answer, which accept checks.
func (c *cluster) query(statement string, accept func(rows []string) error) {
	c.t.Helper()
	await(c.t, statement, func(ctx context.Context) error {
		conn, err := client.DialAs(c.address, c.access)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }() // The gateway may be gone.
		rows, err := harness.Query(ctx, conn, statement)
		if err != nil {
			return err
		}
		return accept(rows)
	})
}

// until waits for rows, which are joined by spaces.
func (c *cluster) until(statement, want string) {
	c.t.Helper()
	c.query(statement, func(rows []string) error {
		if got := strings.Join(rows, " "); got != want {
			return fmt.Errorf("got %s, want %s", got, want)
		}
		return nil
	})
}

func (c *cluster) exec(statement string) {
	c.t.Helper()
	harness.MustExec(c.t, harness.DialAs(c.t, c.address, c.access), statement)
}

// check compares the first answers with the rows that must exist.
func (c *cluster) check(acknowledged []int64) {
	c.t.Helper()
	c.query("SELECT n, count(*) FROM writes GROUP BY n", func(rows []string) error { checkWrites(c.t, rows, acknowledged); return nil })
	c.query("SELECT count(*), sum(id) FROM birds", func(rows []string) error {
		equal(c.t, "the rows from before the load", rows, []string{"20000,200010000"})
		return nil
	})
}

// settled waits until the cluster has a number of workers and no other node, and all tablets have their replicas.
func (c *cluster) settled(workers int) {
	c.t.Helper()
	c.until("SELECT state, reachable, count(*) FROM skein.nodes WHERE state <> 'removed' GROUP BY ALL", fmt.Sprint("active,true,", workers))
	c.until("SELECT DISTINCT health FROM skein.ranges", "healthy")
	c.until("SELECT DISTINCT replicas FROM skein.tablets", "3")
	c.until("SELECT status FROM skein.health WHERE name = 'meta_quorum'", "ok")
}

// servers returns the pods of the workers and the gateways, each as its name and its UID.
func (c *cluster) servers() []string {
	return strings.Fields(c.api.run("kubectl", "get", "pods", "--selector=app.kubernetes.io/component in (worker,gateway)",
		"--output=jsonpath={range .items[*]}{.metadata.name}={.metadata.uid} {end}"))
}

// keepsPods checks that a change replaces none of the pods that it leaves.
func (c *cluster) keepsPods(change func()) {
	c.t.Helper()
	fewer := c.servers()
	change()
	more := c.servers()
	if len(fewer) > len(more) {
		fewer, more = more, fewer
	}
	for _, p := range fewer {
		if !slices.Contains(more, p) {
			c.t.Errorf("pod %s is not among %v", p, more)
		}
	}
}

// runJob runs a CronJob's template once.
func (c *cluster) runJob(name string) {
	c.t.Helper()
	c.api.run("kubectl", "create", "job", name, "--from=cronjob/skein-"+name)
	await(c.t, "the end of the "+name, func(context.Context) error {
		var job struct {
			Status struct{ Succeeded, Failed int }
		}
		if harness.NoError(c.t, c.api.call("GET", "/apis/batch/v1/namespaces/"+namespace+"/jobs/"+name, nil, &job)); job.Status.Failed > 0 {
			c.t.Fatalf("the %s has failed", name)
		} else if job.Status.Succeeded == 0 {
			return fmt.Errorf("%+v", job.Status)
		}
		return nil
	})
}

// step runs a change under the load, and checks the writes.
func (c *cluster) step(name string, change func(), mayFail func(error) bool) {
	began := time.Now()
	change()
	acknowledged, failures := c.writers.progress(c.t)
	for _, err := range failures {
		if !mayFail(err) {
			c.t.Errorf("%s: %v", name, err)
		}
	}
	c.check(acknowledged)
	c.t.Logf("%s: %v", name, time.Since(began).Round(time.Second))
}

// startLoad creates the tables, and starts the writers.
func (c *cluster) startLoad() {
	c.exec("CREATE TABLE writes (id BIGINT PRIMARY KEY, n BIGINT NOT NULL) WITH (tablets = 5)")
	c.exec("CREATE TABLE birds (id BIGINT PRIMARY KEY, name TEXT) WITH (tablets = 2)")
	c.exec("INSERT INTO birds SELECT i, 'bird ' || i FROM generate_series(1, 20000) AS s(i)")
	c.writers = startWriters(c.t, c.access)
	c.writers.progress(c.t)
}

// Which writes may fail in a step.
var (
	noFailure   = func(error) bool { return false }
	anyFailure  = func(error) bool { return true }
	gatewayLeft = func(err error) bool { return slices.Contains([]string{"", "57P01", "57P03"}, harness.SQLState(err)) }
)
