package archive

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// awaitVerified waits for a verification that begins after the call.
func (f *follower) awaitVerified() {
	for range 2 {
		f.awaitMore("verified_timestamp_seconds", 0.001)
	}
}

func (f *follower) awaitHealth(want ...string) {
	f.source.t.Helper()
	f.await("the health of the backup", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, f.source.sql, "SELECT status, summary FROM skein.health WHERE name = 'backup'")
		return harness.ContainsAll(fmt.Sprint(rows, err), want...)
	})
}

// freeze moves some objects to cold storage, and retrieves all others.
func freeze(server *s3test.Server, keys []string) {
	server.Inject(func(r *http.Request) (fault s3test.Fault) {
		if r.Method == http.MethodGet && slices.Contains(keys, strings.TrimPrefix(r.URL.Path, "/"+s3test.Bucket+"/")) {
			fault.Status, fault.Code = http.StatusForbidden, "InvalidObjectState"
		}
		return fault
	})
}

func TestOldFilesAreNotReused(t *testing.T) {
	t.Parallel()
	src, loc := startNode(t), newFolder(t)
	src.exec("INSERT INTO ticks VALUES (1)")
	loc.backup("--addr", src.address)
	for flags, copied := range map[string]int{"": 0, "--keep-for 8d": 0, "--keep-for 6d": 1, "--keep-for 8d --reuse-for 6d": 1} {
		files, err := filepath.Glob(filepath.Join(loc.path, "data/*/*"))
		harness.NoError(t, err)
		for _, path := range files {
			harness.NoError(t, os.Chtimes(path, time.Time{}, time.Now().AddDate(0, 0, -7)))
		}
		output := loc.backup(strings.Fields(flags + " --addr " + src.address)...)
		harness.NoError(t, harness.ContainsAll(output, fmt.Sprintf("copied %d file", copied)))
	}
}

func TestFollowerFindsLostFiles(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startFlock(t), newFolder(t).encrypted()
	f := loc.follow(src, "--verify-every", "200ms")
	harness.NoError(t, os.RemoveAll(filepath.Join(loc.path, "data")))
	f.AwaitLog("WARNING: verifying the kept files", "is missing", "intact again") // The next base has copied the same rows.

	f.awaitCovered(changeFlock(src).at)
	lost := filesIn(t, loc.path, "archive", "rows")[0]
	harness.NoError(t, os.Rename(lost, lost+".away"))
	f.awaitHealth("critical", "1 missing or damaged file")
	if f.metric("damaged_files") != 1 {
		t.Error("the metric lacks the file")
	}
	f.await("a base after the damage", func(context.Context) error {
		_, err := loc.run("restore", append(loc.readFlags, "--verify", "--to", "latest")...)
		return err
	})
	harness.NoError(t, os.Rename(lost+".away", lost))
	f.awaitHealth("[ok")
}

func TestRefusedRecordIsDamageButAnOutageIsNot(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, server := startNode(t), s3test.Start(t)
	f := newBucket(t, server.URL).follow(src, "--verify-every", "200ms")
	for range 4 {
		f.awaitCovered(src.now())
	}
	refuse := func(part string) {
		server.Inject(func(r *http.Request) (fault s3test.Fault) {
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, part) {
				fault.Status = http.StatusForbidden
			}
			return fault
		})
	}
	refuse("/archive/")
	f.AwaitLog("verifying the archive has failed")
	f.expectLogged("WARNING", 0)
	refuse("/log/000000000003")
	f.AwaitLog("WARNING: verifying the kept files", "a new base is due")
}

func TestColdObjects(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for name, part := range map[string]string{"all": "", "rows": ".arrow", "manifests": "backups/manifest-", "records": "/log/"} {
		t.Run(name, func(t *testing.T) {
			src, server := startFlock(t), s3test.Start(t)
			loc := newBucket(t, server.URL)
			f := loc.follow(src)
			first := changeFlock(src)
			f.Stop()
			server.Put("backups/successor.json", []byte("{}"))
			freeze(server, keysWith(server, part))
			verify := restoreCommand{loc, []string{"--verify", "--to"}}
			verify.with("latest").fails("cold storage")
			loc.backupFails("another cluster", "--addr", startTarget(t).address)

			f = loc.follow(src, "--verify-every", "200ms")
			f.AwaitLog("base backup manifest-")
			last := changeFlock(src)
			if f.awaitVerified(); f.metric("damaged_files") != 0 {
				t.Error("cold objects count as damage")
			}
			f.Stop()
			f.expectLogged("has failed", 0)
			verify.with("latest").succeeds()
			verify.with(first.at.String()).fails("cold storage")
			loc.backup("--list")
			harness.NoError(t, harness.ContainsAll(loc.backup("--verify"), "cold storage"))
			loc.backup("--addr", src.address, "--keep", "1")
			loc.expectRestores(last)

			old := slices.Min(keysWith(server, "backups/manifest-"))
			if loc.backup("--addr", src.address, "--keep-for", "1us"); slices.Contains(server.Keys(), old) {
				t.Errorf("pruning has left %s", old)
			}
		})
	}
}

func TestColdOrdinaryBackupsKeepTheirOwner(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	first, second, server := startNode(t), startNode(t), s3test.Start(t)
	loc := newBucket(t, server.URL)
	first.exec("INSERT INTO ticks VALUES (1)")
	loc.backup("--addr", first.address)
	unmarked := server.Keys()
	freeze(server, unmarked)
	loc.backup("--addr", second.address)
	freeze(server, nil)
	harness.NoError(t, harness.ContainsAll(loc.backup("--addr", second.address, "--keep", "1"), "spares 1 backup"))
	harness.NoError(t, harness.ContainsAll(strings.Join(server.Keys(), " "), unmarked...))

	freeze(server, server.Keys())
	output, err := loc.run("backup", "--addr", startTarget(t).address)
	if err == nil || !strings.Contains(output, "another cluster") || strings.Count(output, "SQLSTATE") != 1 {
		t.Errorf("the backup of another cluster prints %s", output)
	}
	loc.backup("--addr", second.address)
}

func TestFollowerNeedsNoDelete(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, server := startNode(t), s3test.Start(t)
	var uploads atomic.Int64
	server.Inject(func(r *http.Request) (fault s3test.Fault) {
		secondFile := r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/rows/") && uploads.Add(1) == 2
		if r.Method == http.MethodDelete || secondFile {
			fault.Status = http.StatusForbidden
		}
		return fault
	})
	src.exec("INSERT INTO ticks VALUES (1)")
	loc := newBucket(t, server.URL)
	f := loc.follow(src)
	f.AwaitLog("pruning has failed")
	src.exec("CREATE TABLE big AS SELECT 1 AS n FROM generate_series(1, 900000)")
	f.AwaitLog("retrying", "copied table public.big")
	server.Inject(nil)
	f.await("the removal of the failed attempt's file", func(context.Context) error {
		if rows := keysWith(server, "/rows/"); len(rows) != 2 {
			return fmt.Errorf("the rows are in %q", rows)
		}
		return nil
	})
	restoreCommand{loc, []string{"--verify", "--to", "latest"}}.succeeds("900001 rows")
}
