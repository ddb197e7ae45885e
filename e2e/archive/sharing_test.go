package archive

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// backupFails runs a `skein backup` that must fail and print a text.
func (l *location) backupFails(want string, flags ...string) {
	l.t.Helper()
	if output, err := l.run("backup", flags...); err == nil || !strings.Contains(output, want) {
		l.t.Fatalf("backup %q must fail with %q, but prints:\n%s", flags, want, output)
	}
}

func TestOneLocationForBackupsAndASuccessor(t *testing.T) {
	t.Parallel()
	source, place := startNode(t), newFolder(t).encrypted()
	of := func(db *database, flags ...string) []string {
		return slices.Concat([]string{"--addr", db.address}, place.writeFlags, flags)
	}
	source.exec("CREATE TABLE t AS SELECT 1 AS n")
	f := place.follow(source)
	first := source.snapshot()
	for range 2 {
		source.exec("UPDATE t SET n = n + 1")
		place.backup(of(source, "--keep", "1")...)
	}
	f.awaitCovered(source.now())
	f.Kill()

	successor := place.restore(first.at, "--take-over")
	harness.NoError(t, first.compare(successor))
	f = place.follow(successor)
	place.backupFails("another cluster", of(source, "--follow")...)
	place.backupFails("another cluster", of(source)...)
	successor.exec("INSERT INTO t VALUES (7)")
	last := successor.snapshot()
	f.awaitCovered(last.at)
	harness.NoError(t, harness.ContainsAll(place.backup("--verify"), "\ngap ", "is intact: 2 spans, 2 base backups"))

	place.backup(of(successor, "--keep-for", "1us")...)
	harness.NoError(t, harness.ContainsAll(place.backup(append(place.readFlags, "--verify")...), "is intact: 1 span, 1 base backup"))
	place.expectRestores(last)
}

func TestFollowerGoesOnAfterLostRecords(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	source, place := startNode(t), newFolder(t)
	f := place.follow(source)
	for _, harm := range []func(newestFirst []string) error{
		func(records []string) error { return os.Remove(records[1]) },
		func(records []string) error { return os.Truncate(records[0], 9) },
	} {
		for range 3 {
			f.awaitCovered(source.now())
		}
		f.Kill()
		records, err := filepath.Glob(filepath.Join(place.path, "archive/log/*.json"))
		harness.NoError(t, err)
		slices.Reverse(records)
		harness.NoError(t, harm(records))
		place.backupFails("archive/log/", "--list")

		f = place.follow(source)
		f.awaitCovered(source.now())
		after := source.snapshot()
		f.awaitCovered(after.at)
		place.backupFails("\ngap ", "--verify")
		place.backup("--addr", source.address, "--keep-for", "1us")
		place.backup("--verify")
		place.expectRestores(after)
	}
}

func TestOnlyAFollowerNeedsConditionalWrites(t *testing.T) {
	t.Parallel()
	endpoint, err := url.Parse(s3test.Start(t).URL)
	harness.NoError(t, err)
	careless := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("If-None-Match")
		httputil.NewSingleHostReverseProxy(endpoint).ServeHTTP(w, r)
	}))
	defer careless.Close()
	source, place := startNode(t), newBucket(t, careless.URL)
	place.backupFails("ignores If-None-Match", "--follow", "--addr", source.address)
	place.backup("--addr", source.address, "--keep", "1")
}
