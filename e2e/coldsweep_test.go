package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// sweptBucket is a folder, and a connection to a cluster that sweeps it every second.
type sweptBucket struct {
	t      *testing.T
	folder string
	conn   *client.Client
}

func newSweptBucket(t *testing.T, folder, address string) sweptBucket {
	b := sweptBucket{t, folder, harness.Dial(t, address)}
	harness.MustCreate(t, b.conn, "CREATE TABLE ready (n int)")
	b.exec("CALL skein.set_setting('bucket_sweep_interval', '1s'); CALL skein.set_setting('bucket_sweep_delay', '1s')")
	return b
}

func (b sweptBucket) at(address string) sweptBucket {
	return sweptBucket{b.t, b.folder, harness.Dial(b.t, address)}
}

func (b sweptBucket) exec(statement string) {
	b.t.Helper()
	harness.MustExec(b.t, b.conn, statement)
}

func (b sweptBucket) glob(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(b.folder, pattern))
	harness.NoError(b.t, err)
	return paths
}

func (b sweptBucket) objects() []string { return b.glob("*/[0-9]*/*/*") }

// cool creates a table with cold rows, and returns its objects.
func (b sweptBucket) cool(table string) []string {
	b.t.Helper()
	before := b.objects()
	b.exec("CREATE TABLE " + table + " (id bigint PRIMARY KEY, n bigint) WITH (cold_after = '0', history_retention = '0', tablets = 1)")
	b.exec("INSERT INTO " + table + " SELECT id, id FROM generate_series(1, 1000) g(id)")
	b.exec("VACUUM " + table)
	made := slices.DeleteFunc(b.objects(), func(path string) bool { return slices.Contains(before, path) })
	if len(made) == 0 {
		b.t.Fatalf("%s has no objects", table)
	}
	return made
}

func (b sweptBucket) expectRows(table string) {
	b.t.Helper()
	harness.AwaitAnswer(b.t, b.conn, "SELECT sum(n) FROM "+table, "500500")
}

func (b sweptBucket) awaitGone(paths []string) {
	b.t.Helper()
	harness.Eventually(b.t, "the sweep", func(context.Context) error {
		if left := slices.DeleteFunc(b.objects(), func(path string) bool { return !slices.Contains(paths, path) }); len(left) > 0 {
			return fmt.Errorf("%v remain", left)
		}
		return nil
	})
}

func (b sweptBucket) expectKept(paths []string) {
	b.t.Helper()
	for _, path := range paths {
		_, err := os.Stat(path)
		harness.NoError(b.t, err)
	}
}

func (b sweptBucket) awaitHealth(check string, texts ...string) {
	b.t.Helper()
	harness.Eventually(b.t, check, func(ctx context.Context) error {
		text, err := b.conn.Ask(ctx, "SELECT status || ': ' || summary FROM skein.health WHERE name = '"+check+"'")
		if err != nil {
			return err
		}
		return harness.ContainsAll(text, texts...)
	})
}

func TestSweepFreesObjects(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	b := newSweptBucket(t, folder, harness.StartDev(t, ":memory:", "--bucket", folder).Flight)
	pinned := b.cool("pinned")
	b.exec("CALL skein.pin_objects('copy')")
	kept, dropped, reset, split := b.cool("kept"), b.cool("dropped"), b.cool("reset"), b.cool("split")
	b.exec("DROP TABLE pinned; DROP TABLE dropped; ALTER TABLE reset RESET (cold_after)")
	b.exec("VACUUM reset")
	b.exec("CALL skein.split_tablet(" + firstText(t, b.conn, "SELECT tablet_id::text FROM skein.tablets WHERE table_name = 'split'") + ")")
	b.awaitGone(slices.Concat(dropped, reset, split))
	b.awaitHealth("bucket_sweep", "ok: ", "Pins: copy.")
	b.expectKept(slices.Concat(kept, pinned))
	harness.Refused(t, b.conn, "CALL skein.pin_objects('../x')", "22023")
	harness.Refused(t, b.conn, "CALL skein.unpin_objects('other')", "42704")
	b.exec("CALL skein.unpin_objects('copy')")
	b.awaitGone(pinned)
	for _, table := range []string{"kept", "reset", "split"} {
		b.expectRows(table)
	}
}

func TestSweepOfAnObjectStoreOutlastsAnOutage(t *testing.T) {
	s3 := s3test.Start(t)
	for _, variable := range s3.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	b := newSweptBucket(t, "", harness.StartDev(t, ":memory:", "--bucket", "s3://"+s3test.Bucket+"/cold").Flight)
	b.exec("CREATE TABLE t WITH (cold_after = '0', history_retention = '0', tablets = 1) AS SELECT n FROM generate_series(1, 1000) g(n)")
	b.exec("VACUUM t")
	b.awaitHealth("bucket_sweep", "ok: Stored: 1 object ")
	s3.Inject(func(*http.Request) s3test.Fault {
		return s3test.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}
	})
	b.exec("DROP TABLE t")
	b.awaitHealth("bucket_sweep", "warning: ", "AccessDenied")
	b.awaitHealth("bucket_objects", "ok: ")
	s3.Inject(nil)
	b.awaitHealth("bucket_sweep", "ok: Stored: 0 objects ")
	for _, key := range s3.Keys() {
		if !strings.Contains(key, "/markers/") && !strings.HasSuffix(key, "/notice") {
			t.Errorf("%s remains", key)
		}
	}
}

func TestScrubOfTheBucket(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	server := harness.StartDev(t, ":memory:", "--bucket", folder)
	b := newSweptBucket(t, folder, server.Flight)
	path := b.cool("t")[0]
	intact, err := os.ReadFile(path)
	harness.NoError(t, err)
	harness.NoError(t, os.Remove(path))
	b.awaitHealth("bucket_objects", "critical: ", filepath.Base(path), "of public.t")
	awaitMetricLine(t, server.HTTP, "skein_bucket_faulty_objects 1")
	harness.NoError(t, os.WriteFile(path, intact, 0o600))
	b.awaitHealth("bucket_objects", "ok: ")

	damaged := slices.Clone(intact)
	damaged[len(damaged)/2]++
	harness.NoError(t, os.WriteFile(path, damaged, 0o600))
	b.exec("CALL skein.set_setting('bucket_scrub_interval', '1s')")
	b.awaitHealth("bucket_objects", "critical: ")
	b.exec("CALL skein.set_setting('bucket_sweep_interval', '0')")
	out, stderr, code := harness.Command(t, "", "admin", "check-consistency", "t", "--addr", server.Flight)
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(out, stderr, "exit ", code), "corrupt", filepath.Base(path), fmt.Sprint("exit ", harness.ExitDamaged)))
	b.awaitHealth("corruption", "ok: ")
	harness.NoError(t, os.WriteFile(path, intact, 0o600))
	harness.AwaitConsistent(t, b.conn)
	b.awaitHealth("bucket_objects", "ok: ")
}

func TestOldCopyDeletesNoObject(t *testing.T) {
	t.Parallel()
	folder, data, copied := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "copy")
	server := harness.StartDev(t, data, "--bucket", folder)
	b := newSweptBucket(t, folder, server.Flight)
	shared := b.cool("shared")
	server.Stop()
	copyVolume(t, data, copied)
	b = b.at(harness.StartDev(t, data, "--bucket", folder).Flight)
	later := b.cool("later")

	old := harness.StartDev(t, copied, "--bucket", folder)
	b.at(old.Flight).exec("DROP TABLE shared")
	b.at(old.Flight).awaitHealth("bucket_sweep", "critical: ", "another cluster")
	b.awaitHealth("bucket_sweep", "critical: ", "another cluster")
	own := b.at(old.Flight).cool("own")
	b.expectKept(slices.Concat(shared, later, own))
	old.Stop()

	b.exec("CALL skein.resume_sweep()")
	b.exec("DROP TABLE later")
	b.awaitGone(later)
	b.awaitHealth("bucket_sweep", "ok: ")
	b.expectRows("shared")
}

func TestSalvageSuspendsTheSweep(t *testing.T) {
	t.Parallel()
	folder, data := t.TempDir(), t.TempDir()
	server := harness.StartDev(t, data, "--bucket", folder)
	b := newSweptBucket(t, folder, server.Flight)
	objects := b.cool("t")
	server.Stop()
	harness.NoError(t, os.WriteFile(filepath.Join(data, "worker", "store", "MANIFEST"), []byte("damaged"), 0o600))
	succeeds(t, "skein.resume_sweep", "admin", "salvage", data, "--confirm")
	b = b.at(harness.StartDev(t, data, "--bucket", folder).Flight)
	b.exec("DROP TABLE t")
	b.awaitHealth("bucket_sweep", "warning: Suspended after a salvage")
	b.expectKept(objects)
	b.exec("CALL skein.resume_sweep()")
	b.awaitGone(objects)
}

func TestForkKeepsItsObjects(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	folder := t.TempDir()
	original, fork := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1), harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1)
	for i := range original.WorkerArgs {
		original.WorkerArgs[i] = append(original.WorkerArgs[i], "--bucket", folder)
		fork.WorkerArgs[i] = append(fork.WorkerArgs[i], "--bucket", folder, "--fork", "staging")
	}
	original.StartAll()
	original.AwaitAll()
	a := newSweptBucket(t, folder, original.Flight)
	both, neither := a.cool("both_need"), a.cool("neither")
	original.StopAll()
	for i := range original.Data {
		copyVolume(t, original.Data[i], fork.Data[i])
	}
	for _, c := range []*harness.Cluster{fork, original} {
		c.StartAll()
		c.AwaitAll()
	}
	a, b := a.at(original.Flight), a.at(fork.Flight)
	a.awaitHealth("bucket_sweep", "ok: ", "Pins: fork.")
	own := b.cool("own")
	a.exec("DROP TABLE both_need; DROP TABLE neither")
	b.exec("DROP TABLE neither")
	a.awaitGone(neither)
	a.expectKept(slices.Concat(both, own))
	b.expectRows("both_need")
	b.exec("DROP TABLE both_need; DROP TABLE own")
	a.awaitGone(slices.Concat(both, own))
	if pins := a.glob("*/pins/*"); len(pins) > 0 {
		t.Errorf("%v remain", pins)
	}
}
