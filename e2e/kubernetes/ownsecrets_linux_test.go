package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/oidctest"
)

// mocks is the address of the identity provider and the S3 store. It exists only in the test's network namespace.
const mocks = "10.233.0.1"

const ownValues = `
workers: 1
gateways: 1
cluster: prod
image: {tag: current}
auth: {user: ann, existingSecret: auth}
tls: {existingSecret: server}
nodeTLS: {workerSecret: worker, gatewaySecret: gateway}
oidc: {issuer: "https://%[1]s:8443", clientID: %[2]s, caSecret: server, createUsers: true, superuserGroups: [dba]}
spread: {readNodeZone: false}
networkPolicy: {enabled: true, clients: [{podSelector: {}}]} # The API server checks it, and nothing enforces it.
backup:
  url: s3://backups/prod
  schedule: "* * * * *"
  suspend: true
  s3: {endpoint: "http://%[1]s:9000", existingSecret: s3}
  restoreArgs: [--replace]
`

// TestClusterWithOwnSecrets follows the manual's other procedures, beginning with one worker.
func TestClusterWithOwnSecrets(t *testing.T) {
	needPrograms(t, "test-kubernetes")
	if !containers.Isolated() {
		containers.Rerun(t, "-kubernetes.programs", *programs)
		return
	}
	c, certs := startCluster(t), t.TempDir()
	c.access = client.Access{CA: filepath.Join(certs, "ca", "ca.crt"), User: "ann", Password: rand.Text()}
	c.issue(certs, "--cluster=prod", "--host="+serviceHost+","+mocks)
	c.api.run("kubectl", "create", "secret", "generic", "auth",
		"--from-literal=password="+c.access.Password, "--from-literal=backup-password="+rand.Text(), "--from-literal=cluster-secret="+rand.Text())
	c.api.run("kubectl", "create", "secret", "generic", "s3", "--from-literal=access-key-id=skein", "--from-literal=secret-access-key="+rand.Text())
	provider := c.startMocks(certs)

	install := []string{"install", "skein", chart, "--values=" + c.api.write("values.yaml", fmt.Sprintf(ownValues, mocks, oidctest.ClientID))}
	c.helm(install)
	equal(t, "the generated Secrets", c.secrets(), "")
	c.until("SELECT count(*) FROM skein.nodes", "1")
	c.until("SELECT status FROM skein.health WHERE name = 'privileges'", "ok")
	token := client.Access{CA: c.access.CA, User: "bo@example.com", Password: provider.Sign("bo@example.com", oidctest.Claims{"groups": []string{"dba"}})}
	harness.ExpectRows(t, harness.DialAs(t, flightAddress, token), "SELECT current_user, current_setting('is_superuser')", "bo@example.com,on")
	c.startLoad()

	c.step("repair a cluster that is down", func() {
		c.breakWorker("skein-worker-0")
		c.helm(upgradeFlags, "--set=worker.settings.cache=256MiB,worker.podAnnotations."+crashes+"=")
	}, anyFailure)
	c.inBackup, _ = c.writers.progress(t)
	c.step("grow from 1 to 3", func() {
		c.keepsPods(func() { c.helm(upgradeFlags, "--set=workers=3,backup.suspend=false") })
		c.exec("ALTER TABLE writes SET (replicas = 3)")
		c.exec("ALTER TABLE birds SET (replicas = 3)")
		c.settled(3)
	}, noFailure)
	c.step("renew the certificates", func() { c.keepsPods(func() { c.renew(certs) }) }, noFailure)
	c.step("roll a bad setting back", func() {
		c.breakWorker("skein-worker-2")
		_, failures := c.writers.progress(t) // The rollout stops there, so the other workers go on.
		equal(t, "the failed writes", len(failures), 0)
		c.helm([]string{"rollback", "skein"})
		c.settled(3)
	}, noFailure)
	c.step("change the size of new volumes", func() {
		c.keepsPods(func() {
			c.api.run("kubectl", "delete", "statefulset", "skein-worker", "--cascade=orphan")
			c.helm(upgradeFlags, "--set=worker.storage.size=80Gi")
		})
	}, noFailure)

	c.writers.stop()
	c.until("SELECT status FROM skein.health WHERE name = 'backup'", "ok") // The CronJob has run by itself.

	// The same volumes, without TLS and with another cluster secret.
	c.helm([]string{"uninstall", "skein", "--cascade=foreground"})
	c.api.run("kubectl", "patch", "secret", "auth", fmt.Sprintf(`--patch={"stringData": {"cluster-secret": %q}}`, rand.Text()))
	c.helm(install, "--set=workers=3,tls.enabled=false,nodeTLS.enabled=false")
	c.address, c.access.CA, c.access.Insecure = serviceHost+":8815", "", true
	c.check(c.inBackup)
	c.exec("DELETE FROM birds")
	c.runJob("restore")
	c.check(c.inBackup)
}

// issue runs `skein admin certs`, and puts its folders into Secrets of the same names.
func (c *cluster) issue(dir string, flags ...string) {
	if out, problem, code := harness.Command(c.t, "", append([]string{"admin", "certs", dir}, flags...)...); code != 0 {
		c.t.Fatal(out, problem)
	}
	for _, name := range []string{"server", "worker", "gateway"} {
		secret := c.api.run("kubectl", "create", "secret", "generic", name, "--from-file="+filepath.Join(dir, name), "--dry-run=client", "--output=yaml")
		c.api.run("kubectl", "apply", "--filename="+c.api.write("secret.yaml", secret))
	}
}

// startMocks starts the S3 store, and the provider with the gateways' certificate.
func (c *cluster) startMocks(certs string) *oidctest.Provider {
	harness.NoError(c.t, c.nodes.machine.AddAddress(mocks))
	serve := func(port string, handler http.Handler) *httptest.Server {
		server := &httptest.Server{Listener: harness.ListenAt(c.t, mocks+port), Config: &http.Server{Handler: handler}}
		c.t.Cleanup(server.Close)
		return server
	}
	store := s3mem.New()
	harness.NoError(c.t, store.CreateBucket("backups"))
	serve(":9000", gofakes3.New(store).Server()).Start()

	certificate, err := tls.LoadX509KeyPair(filepath.Join(certs, "server", "tls.crt"), filepath.Join(certs, "server", "tls.key"))
	harness.NoError(c.t, err)
	provider := oidctest.New(c.t)
	provider.URL = "https://" + mocks + ":8443"
	server := serve(":8443", provider.Mux)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	return provider
}

// breakWorker rolls out a setting that the workers refuse, and waits until a pod has failed with it.
func (c *cluster) breakWorker(name string) {
	c.api.run("helm", append(upgradeFlags, "--set=worker.settings.cache=plenty,worker.podAnnotations."+crashes+"=yes")...)
	await(c.t, "the refusal of the setting", func(context.Context) error {
		return harness.ContainsAll(c.nodes.output(name), `"plenty" is not a number`)
	})
}

// renew waits until the gateway shows a certificate that lasts longer.
func (c *cluster) renew(certs string) {
	c.issue(certs, "--renew", "--days=800")
	for _, p := range c.servers() {
		name, _, _ := strings.Cut(p, "=")
		harness.NoError(c.t, c.nodes.running(name).refreshSecrets())
	}
	settings, err := c.access.TLS()
	harness.NoError(c.t, err)
	settings.NextProtos = []string{"h2"}
	await(c.t, "the new certificate", func(context.Context) error {
		conn, err := tls.Dial("tcp", serviceHost+":8815", settings)
		if err != nil {
			return err
		}
		if end := conn.ConnectionState().PeerCertificates[0].NotAfter; time.Until(end) < 700*24*time.Hour {
			err = fmt.Errorf("the certificate ends on %v", end)
		}
		return errors.Join(err, conn.Close())
	})
}
