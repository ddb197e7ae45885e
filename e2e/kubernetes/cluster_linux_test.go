package kubernetes

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/cli/client"
)

var nextBinary = flag.String("kubernetes.next", "", "a build with the next compatibility version, which TestCluster otherwise links")

// TestCluster runs the chart with the Secrets that it generates.
func TestCluster(t *testing.T) {
	needPrograms(t, "test-kubernetes")
	if !containers.Isolated() {
		next := *nextBinary
		if next == "" {
			next = filepath.Join(t.TempDir(), "skein")
			harness.NoError(t, harness.Build(next, fmt.Sprintf("-X skein/internal/base/compat.version=%d", compat.Version+1)))
		}
		containers.Rerun(t, "-kubernetes.programs", *programs, "-kubernetes.next", next)
		return
	}
	c := startCluster(t)
	c.nodes.machine.AddImage("skein:next", imageOf(t, *nextBinary))
	c.admitOtherValues()
	c.install()
	c.step("grow from 3 to 5", c.grow, noFailure)
	c.step("evict a worker", c.evict, noFailure)
	c.step("cut a worker's power", c.cutPower, anyFailure)
	c.step("give the first worker an empty volume", c.emptyVolume, noFailure)
	c.step("refuse upgrades that would do harm", c.refuse, noFailure)
	c.step("shrink to 3", c.shrink, noFailure)
	c.step("grow onto a kept volume, and roll that back", c.rollBack, noFailure)
	c.step("renew generated certificates", c.regenerate, noFailure)
	c.step("back up", c.backUp, noFailure)
	c.step("upgrade to the next version", c.upgrade, gatewayLeft)
	acknowledged, _ := c.writers.progress(t)
	c.writers.stop()
	c.reinstall()
	c.check(acknowledged)
	c.restore()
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
	c.startLoad()
	c.settled(3)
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
	c.api.run("kubectl", "wait", "--for=delete", fmt.Sprint("pod/skein-worker-", workers), fmt.Sprint("--timeout=", timeout))
	c.settled(workers)
}

func (c *cluster) shrink() { c.shrinksTo(3, func() { c.helm(upgradeFlags, "--set=workers=3") }) }

func (c *cluster) rollBack() {
	c.helm(upgradeFlags, "--set=workers=4")
	c.until(withReplicas, "4")
	c.shrinksTo(3, func() { c.helm([]string{"rollback", "skein"}) })
}

// regenerate replaces two certificates and keeps their authorities. The backup and the later steps use the new ones.
func (c *cluster) regenerate() {
	c.api.run("kubectl", "delete", "secret", "skein-gateway-tls", "skein-tls")
	c.keepsPods(func() { c.helm(upgradeFlags, "--no-hooks") })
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
