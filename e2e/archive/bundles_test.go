package archive

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// eachTable runs a statement for the tables t0, t1 and so on.
func (db *database) eachTable(tables int, format string) {
	db.t.Helper()
	for i := range tables {
		db.exec(fmt.Sprintf(format, i))
	}
}

func (l *location) bundles() []string {
	paths, err := filepath.Glob(filepath.Join(l.path, "archive/rows/*.bundle*"))
	harness.NoError(l.t, err)
	return paths
}

func keysWith(server *s3test.Server, part string) []string {
	return slices.DeleteFunc(server.Keys(), func(key string) bool { return !strings.Contains(key, part) })
}

func TestBusyTablesShareAnObject(t *testing.T) {
	t.Parallel()
	src, server, tables := startNode(t), s3test.Start(t), 50
	if testtier.Reduced(t) {
		tables = 3
	}
	loc := newBucket(t, server.URL).encrypted()
	loc.follow(src).Stop()
	src.eachTable(tables, "CREATE TABLE t%d WITH (tablets = 1) AS SELECT %[1]d AS n")
	src.eachTable(tables, "UPDATE t%d SET n = n + 100")
	s := src.snapshot()
	rivals := []*follower{loc.startFollower(src), loc.startFollower(src)}
	for _, f := range rivals {
		f.AwaitLog("following from")
		f.Stop()
	}
	prune := slices.Concat([]string{"--addr", src.address}, loc.writeFlags)
	loc.backup(prune...) // This removes the bundle of the follower that has lost.
	if rows := keysWith(server, "/rows/"); len(rows) >= len(keysWith(server, "/log/")) || len(keysWith(server, ".bundle.age")) == 0 {
		t.Fatalf("the rows are in %q", rows)
	}
	loc.backup("--verify")
	loc.expectRestores(s)
	harness.ExpectRows(t, loc.restore(s.at, "--table", "t1").sql, "TABLE t1", "101")

	f := loc.follow(src, "--new-base")
	f.AwaitLog("base backup manifest-")
	f.Stop()
	if loc.backup(append(prune, "--keep-for", "1us")...); len(keysWith(server, ".bundle")) > 0 {
		t.Errorf("pruning has left %q", keysWith(server, ".bundle"))
	}
}

func TestBundlesAreBoundedAndCheckedByFile(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startNode(t), newFolder(t)
	src.eachTable(9, "CREATE TABLE t%d (x float8) WITH (tablets = 1)")
	f := loc.follow(src, "--jobs", "1")
	src.exec("BEGIN", "INSERT INTO t8 SELECT random() FROM range(200000)")
	src.eachTable(8, "INSERT INTO t%d SELECT random() FROM range(80000)")
	src.exec("COMMIT")
	at := src.now()
	f.Stop()
	if rows := filesIn(t, loc.path, "archive", "rows"); len(rows) != 3 || len(loc.bundles()) == 0 {
		t.Fatalf("want a full bundle, the rest and a large file, but the rows are in %q", rows)
	}
	harness.ExpectRows(t, loc.restore(at).sql, "SELECT count(*) FROM (TABLE t1 UNION ALL TABLE t7 UNION ALL TABLE t8)", "360000")

	verify := restoreCommand{loc, []string{"--verify", "--to", "latest", "--table"}}
	for _, path := range loc.bundles() {
		data, err := os.ReadFile(path)
		harness.NoError(t, err)
		data[100] ^= 1
		harness.NoError(t, os.WriteFile(path, data, 0o600))
	}
	loc.backupFails(".bundle does not match its checksum", "--verify")
	verify.with("t0").fails(".bundle does not match its checksum")
	verify.with("t1").succeeds()
	for _, path := range loc.bundles() {
		harness.NoError(t, os.Truncate(path, 9))
	}
	verify.with("t1").fails(".bundle has 9 bytes")
}
