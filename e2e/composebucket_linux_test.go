package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
)

// TestComposeClusterWithBucket gives the compose cluster a bucket, through the variables that install.md names.
// It always runs in namespaces, because Docker's containers cannot reach a server on the loopback interface.
func TestComposeClusterWithBucket(t *testing.T) {
	if *composeImage == "" {
		t.Skip("run it with `make test-compose`")
	}
	if !containers.Isolated() {
		containers.Rerun(t, "-compose.image", *composeImage)
		return
	}
	cluster := newNamespaceRunner(t)
	store := s3test.Start(t)
	cluster.shell = map[string]string{
		"SKEIN_BUCKET":               "s3://" + s3test.Bucket + "/cold",
		"SKEIN_S3_ENDPOINT":          cluster.forward(store.URL),
		"SKEIN_S3_ACCESS_KEY_ID":     s3test.AccessKeyID,
		"SKEIN_S3_SECRET_ACCESS_KEY": s3test.SecretAccessKey,
	}
	const intactRows = "SELECT count(*), sum(id) FROM sightings WHERE note = md5(id::text)"

	cluster.up()
	c := harness.Dial(t, cluster.address("gateway-1"))
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustExec(t, c, "CREATE TABLE sightings (id bigint PRIMARY KEY, note text) WITH (tablets = 3, cold_after = '0')")
	harness.MustExec(t, c, "INSERT INTO sightings SELECT i, md5(i::text) FROM generate_series(1, 30000) g (i)")
	harness.MustExec(t, c, "VACUUM sightings")
	harness.AwaitAnswer(t, c, "SELECT cold_bytes > local_bytes FROM skein.tables WHERE table_name = 'sightings'", "true")
	harness.ExpectRows(t, c, intactRows, "30000,450015000")

	// New containers without their disk caches can get the notes only from the bucket.
	cluster.down()
	for _, volume := range []string{"worker-1", "worker-2", "worker-3"} {
		harness.NoError(t, os.RemoveAll(filepath.Join(cluster.volumes, volume, "bucket-cache")))
	}
	store.Inject(func(*http.Request) s3test.Fault {
		return s3test.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}
	})
	cluster.up()
	c = harness.Dial(t, cluster.address("gateway-2"))
	harness.ExpectAnswer(t, c, "SELECT count(*) FROM sightings", "30000")
	harness.Refused(t, c, intactRows, "58030")

	// All replicas share the one copy, so the cold rows outlast the worker that uploaded them.
	store.Inject(nil)
	cluster.kill("worker-1")
	harness.ExpectAnswer(t, c, intactRows, "30000,450015000")
	harness.MustExec(t, c, "UPDATE sightings SET note = 'seen' WHERE id <= 100")
	harness.ExpectRows(t, c, intactRows, "29900,450009950")
}

// forward returns a URL at which the containers reach an HTTP server on the test's loopback interface.
func (n *namespaceRunner) forward(server string) string {
	const address = "10.233.0.1"
	target, err := url.Parse(server)
	harness.NoError(n.t, err)
	harness.NoError(n.t, n.machine.AddAddress(address))
	proxy := &httptest.Server{
		Listener: harness.ListenAt(n.t, address+":9000"),
		Config:   &http.Server{Handler: httputil.NewSingleHostReverseProxy(target)},
	}
	proxy.Start()
	n.t.Cleanup(proxy.Close)
	return proxy.URL
}
