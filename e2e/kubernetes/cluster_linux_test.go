package kubernetes

import (
	"context"
	"flag"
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
	"skein/internal/base/compat"
	"skein/internal/client"
)

var nextBinary = flag.String("kubernetes.next", "", "a build with the next compatibility version, which TestCluster otherwise links")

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
	access  client.Access
	writers *writers
	// inBackup has the writes that were acknowledged before the backup began.
	inBackup []int64
}

// Which writes may fail in a step.
var (
	noFailure   = func(error) bool { return false }
	anyFailure  = func(error) bool { return true }
	gatewayLeft = func(err error) bool { return slices.Contains([]string{"", "57P01", "57P03"}, harness.SQLState(err)) }
)

func TestCluster(t *testing.T) {
	needPrograms(t, "test-kubernetes")
	if !containers.HasUsers() {
		t.Fatal("the pods run as another user, so the test needs root")
	}
	if !containers.Isolated() {
		next := *nextBinary
		if next == "" {
			next = filepath.Join(t.TempDir(), "skein")
			harness.NoError(t, harness.Build(next, fmt.Sprintf("-X skein/internal/base/compat.version=%d", compat.Version+1)))
		}
		containers.Rerun(t, "-kubernetes.programs", *programs, "-kubernetes.next", next)
		return
	}
	machine := containers.NewMachine(t)
	machine.AddImage("skein:current", imageOf(t, harness.Binary))
	machine.AddImage("skein:next", imageOf(t, *nextBinary))
	c := &cluster{t: t, api: startControlPlane(t)}
	c.api.create(setup)
	c.nodes = startNodes(t, c.api, machine)

	c.admitOtherValues()
	c.install()
	for _, step := range []struct {
		name    string
		run     func()
		mayFail func(error) bool
	}{
		{"grow from 3 to 5", c.grow, noFailure},
		{"evict a worker", c.evict, noFailure},
		{"cut a worker's power", c.cutPower, anyFailure},
		{"give the first worker an empty volume", c.emptyVolume, noFailure},
		{"refuse upgrades that would do harm", c.refuse, noFailure},
		{"shrink to 3", c.shrink, noFailure},
		{"grow onto a kept volume, and roll that back", c.rollBack, noFailure},
		{"back up", c.backUp, noFailure},
		{"upgrade to the next version", c.upgrade, gatewayLeft},
	} {
		began := time.Now()
		step.run()
		acknowledged, failures := c.writers.progress(t)
		for _, err := range failures {
			if !step.mayFail(err) {
				t.Errorf("%s: %v", step.name, err)
			}
		}
		c.check(acknowledged)
		t.Logf("%s: %v", step.name, time.Since(began).Round(time.Second))
	}
	acknowledged, _ := c.writers.progress(t)
	c.writers.stop()
	c.reinstall()
	c.check(acknowledged)
	c.restore()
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

// admitOtherValues has the API server check what the other values render, without running it.
func (c *cluster) admitOtherValues() {
	await(c.t, "the refusal of a pod that is not restricted", func(context.Context) error {
		out, _ := c.api.try("", "kubectl", "run", "plain", "--image=skein", "--dry-run=server")
		return harness.ContainsAll(out, "forbidden", "violates PodSecurity")
	})
	for _, values := range []string{"everything", "plaintext"} {
		manifests := c.api.run("helm", "template", longRelease, chart, "--values=testdata/"+values+".yaml")
		c.api.run("kubectl", "create", "--dry-run=server", "--validate=strict", "--filename="+c.api.write(values+".yaml", manifests))
	}
}

var (
	waitFlags    = []string{"--wait", fmt.Sprint("--timeout=", patience)}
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
		conn, err := client.DialAs(flightAddress, c.access)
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
	harness.MustExec(c.t, harness.DialAs(c.t, flightAddress, c.access), statement)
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

func (c *cluster) secrets() string {
	return c.api.run("kubectl", "get", "secrets", "--selector=app.kubernetes.io/instance=skein", "--output=jsonpath={.items[*].data}")
}

func (c *cluster) install() {
	notes := c.helm(installFlags)
	harness.NoError(c.t, harness.ContainsAll(notes, flightAddress, "get secret skein-auth", "get secret skein-tls"))
	auth, err := c.api.data("secret", "skein-auth")
	harness.NoError(c.t, err)
	certificates, err := c.api.data("secret", "skein-tls")
	harness.NoError(c.t, err)
	c.access = client.Access{CA: c.api.write("ca.crt", certificates["ca.crt"]), User: "admin", Password: auth["password"]}
	c.until("SELECT zone FROM skein.nodes ORDER BY zone", strings.Join(zones, " "))
	harness.Refused(c.t, harness.DialAs(c.t, flightAddress, client.Access{CA: c.access.CA}), "SELECT 1", "28000")

	c.exec("CREATE TABLE writes (id BIGINT PRIMARY KEY, n BIGINT NOT NULL) WITH (tablets = 5)")
	c.exec("CREATE TABLE birds (id BIGINT PRIMARY KEY, name TEXT) WITH (tablets = 2)")
	c.exec("INSERT INTO birds SELECT i, 'bird ' || i FROM generate_series(1, 20000) AS s(i)")
	c.settled(3)
	c.writers = startWriters(c.t, c.access)
	c.writers.progress(c.t)
}

// withReplicas counts the workers that hold replicas.
const withReplicas = "SELECT count(DISTINCT node_id) FROM skein.replicas"

func (c *cluster) grow() {
	secrets := c.secrets()
	c.keepsPods(func() { c.helm(upgradeFlags, "--set=workers=5") })
	if c.secrets() != secrets {
		c.t.Error("the upgrade has changed a Secret")
	}
	c.until(withReplicas, "5")
	c.settled(5)
}

// replace waits until a worker's pod, which remove ends, is back at another address.
func (c *cluster) replace(name string, remove func(*runningPod)) {
	c.t.Helper()
	former := c.nodes.running(name)
	remove(former)
	await(c.t, "the return of "+name, func(context.Context) error {
		var p pod
		if err := c.api.call("GET", inNamespace+"/pods/"+name, nil, &p); err != nil || p.Metadata.UID == former.Metadata.UID || !p.ready() {
			return fmt.Errorf("%v, %+v", err, p.Status)
		}
		return nil
	})
	c.settled(5)
}

const removedNodes = "SELECT count(*) FROM skein.nodes WHERE state = 'removed'"

func (c *cluster) evict() {
	evict := func(name string) error {
		return c.api.call("POST", inNamespace+"/pods/"+name+"/eviction", object{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": object{"name": name}}, nil)
	}
	c.replace("skein-worker-1", func(*runningPod) {
		await(c.t, "the first eviction", func(context.Context) error { return evict("skein-worker-1") })
		harness.NoError(c.t, harness.ContainsAll(fmt.Sprint(evict("skein-worker-2")), "disruption budget"))
	})
}

func (c *cluster) cutPower() {
	c.replace("skein-worker-2", func(p *runningPod) { harness.NoError(c.t, p.cutPower()) })
	c.until(removedNodes, "0")
}

func (c *cluster) emptyVolume() {
	c.replace("skein-worker-0", func(*runningPod) {
		c.api.run("kubectl", "delete", "--wait=false", "persistentvolumeclaim/data-skein-worker-0", "pod/skein-worker-0")
	})
	c.until(removedNodes, "1")
}

func (c *cluster) refuse() {
	c.keepsPods(func() {
		c.refused(upgradeFlags, "cluster=other", "cannot change")
		c.refused(upgradeFlags, "nodeTLS.enabled=false", "cannot change")
		c.refused(upgradeFlags, "worker.storage.size=1Ti", "--cascade=orphan")
		c.refused(upgradeFlags, "workers=1", "pre-upgrade hooks failed")
	})
	c.settled(5)
}

// shrinksTo checks that the hook of a change has removed the nodes before their pods were deleted.
func (c *cluster) shrinksTo(workers int, change func()) {
	c.t.Helper()
	c.keepsPods(change)
	c.query("SELECT count(*) FROM skein.nodes WHERE state <> 'removed'", func(rows []string) error {
		equal(c.t, "the nodes after the hook", rows, []string{fmt.Sprint(workers)})
		return nil
	})
	c.api.run("kubectl", "wait", "--for=delete", fmt.Sprint("pod/skein-worker-", workers), fmt.Sprint("--timeout=", patience))
	c.settled(workers)
}

func (c *cluster) shrink() { c.shrinksTo(3, func() { c.helm(upgradeFlags, "--set=workers=3") }) }

func (c *cluster) rollBack() {
	c.helm(upgradeFlags, "--set=workers=4")
	c.until(withReplicas, "4")
	c.shrinksTo(3, func() { c.helm([]string{"rollback", "skein"}) })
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

func (c *cluster) backUp() {
	c.inBackup, _ = c.writers.progress(c.t)
	c.runJob("backup")
	c.until("SELECT status FROM skein.health WHERE name = 'backup'", "ok")
}

func (c *cluster) upgrade() {
	before := c.servers()
	c.helm(upgradeFlags, "--set=image.tag=next")
	await(c.t, "the end of the former pods", func(context.Context) error {
		if left := slices.DeleteFunc(c.servers(), func(p string) bool { return !slices.Contains(before, p) }); len(left) > 0 {
			return fmt.Errorf("%v remain", left)
		}
		return nil
	})
	const versions = "SELECT DISTINCT version, active_version FROM skein.versions"
	c.until(versions, fmt.Sprint(compat.Version+1, ",", compat.Version))
	c.exec("CALL skein.finalize_upgrade()")
	c.until(versions, fmt.Sprint(compat.Version+1, ",", compat.Version+1))
	c.settled(3)
}

// reinstall restarts all workers at once and at new addresses, with the volumes and the Secrets that an uninstall keeps.
func (c *cluster) reinstall() {
	c.helm([]string{"uninstall", "skein", "--cascade=foreground"})
	c.refused(installFlags, "workers=5", "belong to 3 workers")
	c.helm(installFlags, "--set=image.tag=next,bootstrap=false")
	c.settled(3)
}

func (c *cluster) restore() {
	c.exec("DROP TABLE writes, birds")
	c.runJob("restore")
	c.check(c.inBackup)
}
