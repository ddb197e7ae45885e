package kubernetes

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const followerValues = `
workers: 1
gateways: 1
image: {tag: current}
auth: {existingSecret: auth}
tls: {existingSecret: server}
networkPolicy: {enabled: true}
backup: {claim: backups, suspend: true, follow: {enabled: true}, encryptTo: [%s], identitySecret: backup-key}
`

// TestClusterFromItsArchive loses a cluster, and brings it back by the manual's steps.
func TestClusterFromItsArchive(t *testing.T) {
	needPrograms(t, "test-kubernetes")
	if !containers.Isolated() {
		containers.Rerun(t, "-kubernetes.programs", *programs)
		return
	}
	c, certs, key := startCluster(t), t.TempDir(), filepath.Join(t.TempDir(), "key")
	c.access = client.Access{CA: filepath.Join(certs, "ca", "ca.crt"), User: "admin", Password: rand.Text()}
	c.issue(certs, "--cluster=skein", "--host="+serviceHost)
	c.api.run("kubectl", "create", "secret", "generic", "auth",
		"--from-literal=password="+c.access.Password, "--from-literal=backup-password="+rand.Text(), "--from-literal=cluster-secret="+rand.Text())
	recipient, problem, code := harness.Command(t, "", "admin", "backup-key", key)
	if code != 0 {
		t.Fatal(problem)
	}
	install := func() {
		c.helm([]string{"install", "skein", chart, "--values=" + c.api.write("values.yaml", fmt.Sprintf(followerValues, strings.TrimSpace(recipient)))})
		c.until("SELECT count(*) FROM skein.users WHERE user_name = 'skein_backup'", "1")
		c.until("SELECT count(*) FROM pg_tables WHERE tablename = 'birds'", "0")
	}
	follow := func() (pod string) {
		c.keepsPods(func() { c.helm(upgradeFlags, "--set=backup.suspend=false") })
		pod = c.api.run("kubectl", "get", "pods", "--selector=app.kubernetes.io/component=follower", "--output=jsonpath={.items[0].metadata.name}")
		await(t, "the base backup", func(context.Context) error { return harness.ContainsAll(c.nodes.output(pod), "following from") })
		return pod
	}

	install()
	pod := follow()
	c.until("SELECT status FROM skein.health WHERE name = 'backup'", "ok")
	c.exec("CREATE TABLE birds AS SELECT i FROM generate_series(1, 100) AS s(i)")
	c.exec("DELETE FROM birds WHERE i > 10")
	c.helm(upgradeFlags, "--set=backup.suspend=true")
	c.api.run("kubectl", "wait", "--for=delete", "pod/"+pod, fmt.Sprint("--timeout=", timeout))
	c.helm([]string{"uninstall", "skein", "--cascade=foreground"})
	c.api.run("kubectl", "delete", "pvc,secret,configmap", "--selector=app.kubernetes.io/instance=skein")

	install()
	c.api.run("kubectl", "create", "secret", "generic", "backup-key", "--from-file=identity="+key)
	c.runJob("restore")
	c.until("SELECT count(*), sum(i) FROM birds", "10,55")
	follow()
}
