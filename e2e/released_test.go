package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/internal/cli/client"
	"skein/internal/testtier"
)

// releasedDirectory unpacks a data directory that release 5dc2c47 wrote under
// another host name and path. See testdata/released/write.sh.
func releasedDirectory(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", "testdata/released/5dc2c47.tar.gz", "-C", dir, name).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, name)
}

// expectAnswer waits for an answer to a query. The first one must be right.
func expectAnswer(t *testing.T, c *client.Client, statement, want string) {
	t.Helper()
	var rows []string
	eventually(t, statement, func(ctx context.Context) (err error) {
		rows, err = query(ctx, c, statement)
		return err
	})
	if got := strings.Join(rows, " "); got != want {
		t.Fatalf("%s: got %s, want %s", statement, got, want)
	}
}

func useReleasedTables(t *testing.T, c *client.Client) {
	t.Helper()
	expectAnswer(t, c, "SELECT count(*), sum(id), sum(price), sum(added) FROM keyless WHERE name = 'name ' || id", "1800,1800000,89987.50,12600")
	expectAnswer(t, c, "SELECT count(*), sum(k) FROM other.keyed WHERE v = 'v' || k", "300,45150")
	expectAnswer(t, c, "SELECT a FROM truncated", "3")
	mustExec(t, c, "CREATE TABLE dropped (a INTEGER)")
	mustExec(t, c, "UPDATE other.keyed SET v = 'new' WHERE k <= 10")
	mustExec(t, c, "DELETE FROM keyless WHERE id > 1000")
	expectAnswer(t, c, "SELECT (SELECT count(*) FROM other.keyed WHERE v = 'new'), count(*) FROM keyless", "10,900")
}

func TestReleasedDevDirectory(t *testing.T) {
	t.Parallel()
	dir := releasedDirectory(t, "dev")
	server := startDev(t, dir)
	useReleasedTables(t, dial(t, server.flight))
	server.kill()
	if out, stderr, code := command(t, "", "admin", "check", dir); code != 0 {
		t.Fatal(out, stderr)
	}
	expectAnswer(t, dial(t, startDev(t, dir).flight), "SELECT count(*) FROM keyless", "900")
}

func TestReleasedDirectoryWithOversizedDelete(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := dial(t, startDev(t, releasedDirectory(t, "stuck")).flight)
	expectAnswer(t, c, "SELECT doomed, count(*) FROM v GROUP BY doomed", "false,100624579")
}

func TestReleasedClusterDirectories(t *testing.T) {
	t.Parallel()
	var nodes []nodePorts
	for ports := range slices.Chunk(freePorts(t, 2*fleetWorkers), 2) {
		nodes = append(nodes, nodePorts{raft: ports[0], flight: ports[1]})
	}
	f := planFleet(t, nodes, 1)
	for i, args := range f.workerArgs {
		args[slices.Index(args, "--data")+1] = releasedDirectory(t, fmt.Sprint("worker", i+1))
	}
	f.startAll()
	f.awaitAll()
	useReleasedTables(t, dial(t, f.flights[0]))
}
