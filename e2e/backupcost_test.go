package e2e

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

// backupRig backs a server up again and again, and restores each backup into another.
type backupRig struct {
	t              *testing.T
	from, to       *harness.DevServer
	source, target *client.Client
	address, place string // of the source, and of the backups
	// encrypt and decrypt are flags of the two commands.
	encrypt, decrypt []string
}

func newBackupRig(t *testing.T, data string) *backupRig {
	r := &backupRig{t: t, from: harness.StartDev(t, data), to: harness.StartDev(t, ":memory:"), place: t.TempDir()}
	r.address = r.from.Flight
	r.source, r.target = harness.Dial(t, r.address), harness.Dial(t, r.to.Flight)
	return r
}

func (r *backupRig) encrypted() {
	key := filepath.Join(r.t.TempDir(), "key")
	recipient, _, _ := harness.Command(r.t, "", "admin", "backup-key", key)
	r.encrypt, r.decrypt = []string{"--encrypt-to", strings.TrimSpace(recipient)}, []string{"--identity", key}
}

// restart stops the source, calls meanwhile, and starts a program on a directory.
func (r *backupRig) restart(program, data string, meanwhile func()) {
	r.from.Stop()
	meanwhile()
	r.from = harness.StartDevProgram(r.t, program, data)
	r.address = r.from.Flight
	r.source = harness.Dial(r.t, r.address)
}

func (r *backupRig) exec(format string, args ...any) {
	r.t.Helper()
	harness.MustExec(r.t, r.source, fmt.Sprintf(format, args...))
}

func (r *backupRig) query(c *client.Client, statement string) []string {
	r.t.Helper()
	rows, err := harness.Query(harness.Context(r.t), c, statement)
	harness.NoError(r.t, err)
	return rows
}

// tablets returns the ids of a table's tablets, in their order.
func (r *backupRig) tablets(table string) (ids []string) {
	for _, t := range dumpOf(r.t, r.source).Tables {
		for i := 0; t.Name == table && i < len(t.Tablets); i++ {
			ids = append(ids, fmt.Sprint(t.Tablets[i].ID))
		}
	}
	return ids
}

// backupCost is what the workers have read for a backup, and by how much its folder has grown.
type backupCost struct {
	rows, ids, bytes int
	output           string
}

var readByBackup = regexp.MustCompile(`read (\d+) rows? and (\d+) row ids?`)

func (r *backupRig) backup(flags ...string) (cost backupCost) {
	r.t.Helper()
	before := r.dataBytes()
	stdout, stderr, code := harness.Command(r.t, "", slices.Concat([]string{"backup", r.place, "--addr", r.address}, r.encrypt, flags)...)
	read := readByBackup.FindStringSubmatch(stdout)
	if code != 0 || read == nil {
		r.t.Fatalf("the backup exits with %d:\n%s%s", code, stdout, stderr)
	}
	cost.rows, _ = strconv.Atoi(read[1])
	cost.ids, _ = strconv.Atoi(read[2])
	cost.bytes, cost.output = r.dataBytes()-before, stdout+stderr
	return cost
}

// dataBytes is the size of the data files, or 0 for a bucket.
func (r *backupRig) dataBytes() (total int) {
	_ = filepath.Walk(filepath.Join(r.place, "data"), func(_ string, info fs.FileInfo, err error) error { // It may not exist yet.
		if err == nil && !info.IsDir() {
			total += int(info.Size())
		}
		return nil
	})
	return total
}

// expectRestores restores the last backup, and compares the result of a query.
func (r *backupRig) expectRestores(query string) {
	r.t.Helper()
	succeeds(r.t, "restored", append([]string{"restore", r.place, "--addr", r.to.Flight, "--replace", "--without-ttl"}, r.decrypt...)...)
	r.expectSame(query, func([]string) {})
}

// expectSame compares the result of a query on both servers, after arrange has ordered it.
func (r *backupRig) expectSame(query string, arrange func([]string)) {
	r.t.Helper()
	want, got := r.query(r.source, query), r.query(r.target, query)
	arrange(want)
	arrange(got)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			r.t.Fatalf("%s: restored row %d is %s, and not %s", query, i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		r.t.Fatalf("%s: %d rows are restored, of %d", query, len(got), len(want))
	}
}

// tableKinds has what follows the columns of a table whose first column is id.
var tableKinds = map[string]string{
	"keyless": ") WITH (",
	"ranged":  ", PRIMARY KEY (id)) PARTITION BY RANGE (id) WITH (",
	"hashed":  ", PRIMARY KEY (id)) PARTITION BY HASH (id) WITH (tablets = 2, ",
	"sorted":  ") WITH (sort_key = 'visitor', ",
}

// createVisits makes a table without history, so that VACUUM leaves what a night or a week would.
func (r *backupRig) createVisits(kind string, rows int) {
	r.exec("CREATE TABLE t (id bigint, visitor int, at timestamptz, page text %s history_retention = '0s', auto_split = false)", tableKinds[kind])
	r.addVisits(0, rows)
	r.exec("VACUUM t")
}

func (r *backupRig) addVisits(from, to int) {
	r.exec("INSERT INTO t SELECT i, (i * 7919) %% 1009, now() - interval '1 day' * (i < 3000)::int, md5(i::text) FROM range(%d, %d) r(i)", from, to)
}

const visitsSum = "SELECT count(*), sum(skein_hash(id, visitor, at, page)::decimal(19, 0))::text FROM t"

func TestBackupCostFollowsTheChanges(t *testing.T) {
	t.Parallel()
	for kind := range tableKinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			const rows = 100_000
			r := newBackupRig(t, ":memory:")
			if kind == "hashed" || kind == "sorted" {
				r.encrypted()
			}
			r.createVisits(kind, rows)
			full := r.backup()
			if full.rows != rows {
				t.Errorf("the first backup reads %d rows", full.rows)
			}
			// after checks the next backup, which may read so many rows.
			after := func(change string, mayRead int) backupCost {
				t.Helper()
				r.exec("VACUUM t")
				cost := r.backup()
				if cost.rows > mayRead || cost.bytes > 2*mayRead*full.bytes/rows+full.bytes/200 || strings.Contains(cost.output, "note") {
					t.Errorf("after %s, the backup adds %d bytes to %d: %s", change, cost.bytes, full.bytes, cost.output)
				}
				return cost
			}
			idle := func() {
				t.Helper()
				if cost := after("no change", 0); cost.ids != 0 || cost.bytes != 0 {
					t.Errorf("without a change, the backup adds %d bytes: %s", cost.bytes, cost.output)
				}
			}
			idle()
			r.exec("CALL skein.split_tablet(%s)", r.tablets("t")[0])
			after("a split", 0)
			idle()
			r.exec("DELETE FROM t WHERE visitor IN (3, 500, 1000)")
			after("the deletion of visitors", 0)
			r.exec("CALL skein.split_tablet(%s)", r.tablets("t")[1])
			r.exec("DELETE FROM t WHERE id %% 997 = 0")
			r.exec("CALL skein.split_tablet(%s)", r.tablets("t")[1])
			after("two splits and deletions", 0)
			r.expectRestores(visitsSum)
			r.exec("UPDATE t SET page = 'new' WHERE id %% 1000 = 1")
			after("scattered updates", 100)
			r.addVisits(rows, rows+5000)
			after("an append", 5100)
			tablets := r.tablets("t")
			r.exec("CALL skein.merge_tablets(%s, %s)", tablets[0], tablets[1])
			after("a merge", 0)
			r.exec("ALTER TABLE t SET (ttl = '12 hours')")
			harness.AwaitAnswer(t, r.source, "SELECT count(*) FROM t WHERE id < 3000", "0")
			after("an expiry", 5100) // Small files are copied again, and so may those of the last two changes.
			idle()
			r.expectRestores(visitsSum)
		})
	}
}

// Only the ids of the written tablet are read.
func TestBackupSkipsUnchangedTablets(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, ":memory:")
	r.exec("CREATE TABLE t (id bigint PRIMARY KEY) PARTITION BY RANGE (id) WITH (splits = '10000'); INSERT INTO t SELECT * FROM range(30000)")
	r.backup()
	r.exec("DELETE FROM t WHERE id = 5000")
	if cost := r.backup(); cost.rows != 0 || cost.ids != 9999 {
		t.Error(cost.output)
	}
	r.expectRestores("SELECT count(*), sum(id) FROM t")
}

func TestBackupAfterChangesOfTypes(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, ":memory:")
	r.exec("CREATE TYPE mood AS ENUM ('sad', 'so so')")
	r.exec("CREATE TABLE t (id int, m mood, l mood[])")
	r.exec("INSERT INTO t SELECT i, 'so so', '{sad}' FROM range(10000) r(i)")
	r.backup()
	for _, step := range []struct {
		change string
		rows   int
	}{
		{"ALTER TYPE mood ADD VALUE 'glad' BEFORE 'sad'", 0},
		{"INSERT INTO t VALUES (-1, 'glad', '{glad}')", 1},
		{"ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'", 10_001},
		{"ALTER TYPE mood ADD VALUE 'sad'", 0},
		{"ALTER TABLE t ALTER id TYPE bigint", 10_001},
	} {
		r.exec("%s", step.change)
		if cost := r.backup(); cost.rows != step.rows {
			t.Errorf("after %s: %s", step.change, cost.output)
		}
		r.expectRestores("SELECT m::text, l::text, count(*), sum(id) FROM t GROUP BY m, l ORDER BY m")
	}
}

func TestBackupCostInACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.StartCluster(t)
	r := &backupRig{t: t, to: harness.StartDev(t, ":memory:"), address: c.Flight, place: t.TempDir()}
	r.source, r.target = harness.Dial(t, r.address), harness.Dial(t, r.to.Flight)
	harness.AwaitNodes(t, r.source, harness.Workers)
	r.createVisits("hashed", 60_000)
	r.exec("ALTER TABLE t SET (sort_key = 'visitor')")
	r.backup()
	r.exec("CALL skein.split_tablet(%s)", r.tablets("t")[0])
	r.exec("DELETE FROM t WHERE visitor IN (3, 500)")
	r.exec("VACUUM t")
	if cost := r.backup(); cost.rows != 0 {
		t.Error(cost.output)
	}
	harness.AwaitConsistent(t, r.source)
	if cost := r.backup(); cost.rows != 0 || cost.ids != 0 {
		t.Error(cost.output)
	}
	r.expectRestores(visitsSum)
}

// The split copies the rows in their sorted order, which interleaves those of two chunks.
func TestBackupKeepsTheOrderOfInterleavedChunks(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, ":memory:")
	r.createVisits("sorted", 0)
	r.exec("INSERT INTO t (id) SELECT 0 FROM range(514000)")
	r.exec("TRUNCATE t")
	r.addVisits(0, 20_000)
	r.exec("VACUUM t")
	r.exec("ALTER TABLE t RESET (sort_key)")
	r.backup()
	r.exec("CALL skein.split_tablet(%s)", r.tablets("t")[0])
	if cost := r.backup(); !strings.Contains(cost.output, "has changed the order of its rows") {
		t.Error(cost.output)
	}
	r.exec("DELETE FROM t WHERE visitor = 7")
	if cost := r.backup(); cost.rows != 0 || strings.Contains(cost.output, "note") {
		t.Error(cost.output)
	}
	r.expectRestores("SELECT * FROM t")
}

func TestBackupsEraseDeletedRows(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, ":memory:")
	r.createVisits("sorted", 30_000)
	// lingers reports whether the location has deletions after a backup that prunes all others.
	lingers := func(flags ...string) bool {
		r.backup(append(flags, "--keep", "1")...)
		manifest, err := os.ReadFile(glob(t, r.place, "manifest-*")[0])
		harness.NoError(t, err)
		has := strings.Contains(string(manifest), `"unfiltered_path"`)
		if files := glob(t, r.place, "data", "*", "*.arrow"); has != (len(files) == 2) || len(glob(t, r.place, "data", "*", "*.ids")) != 1 {
			t.Errorf("the location has %q", glob(t, r.place, "data", "*", "*"))
		}
		return has
	}
	for _, erase := range []func() bool{
		func() bool { return lingers("--erase-after", "0") },
		func() bool { return lingers("--erase-after", "1ms") },
		func() bool { r.exec("DELETE FROM t WHERE id %% 2 = 0"); return lingers() },
	} {
		r.backup()
		r.exec("DELETE FROM t WHERE visitor = (SELECT min(visitor) FROM t)")
		for range 2 {
			if !lingers() {
				t.Fatal("deleted rows are erased too early")
			}
		}
		if erase() {
			t.Fatal("deleted rows are not erased")
		}
		r.expectRestores(visitsSum)
	}
	failsWith(t, "more than zero", "backup", r.place, "--erase-after", "-1h")
}

// The file of an interrupted backup, or of the last readable one, still has the rows that a later backup has erased.
func TestErasedRowsStayOutOfBackups(t *testing.T) {
	t.Parallel()
	for _, interrupted := range []bool{true, false} {
		r := newBackupRig(t, ":memory:")
		r.createVisits("keyless", 30_000)
		r.backup()
		first := glob(t, r.place, "manifest-*")[0]
		r.exec("DELETE FROM t WHERE visitor = 1")
		r.backup("--erase-after", "0")
		text, err := os.ReadFile(first)
		harness.NoError(t, err)
		var manifest struct {
			Backup struct {
				Tables []struct{ Files []json.RawMessage }
			}
		}
		harness.NoError(t, json.Unmarshal(text, &manifest))
		var old struct{ Path string }
		entry := manifest.Backup.Tables[0].Files[0]
		harness.NoError(t, json.Unmarshal(entry, &old))
		if interrupted {
			harness.NoError(t, os.Remove(first))
			harness.NoError(t, os.WriteFile(filepath.Join(r.place, old.Path+".done"), entry, 0o600))
			for _, path := range glob(t, r.place, "data", "*", "*.arrow") { // The old file is then the only one to choose.
				if !strings.HasSuffix(path, old.Path) {
					flipBit(t, path)
				}
			}
		} else {
			flipBit(t, slices.Max(glob(t, r.place, "manifest-*")))
		}
		// A damaged manifest fails the pruning, which follows the backup.
		stdout, stderr, _ := harness.Command(t, "", "backup", r.place, "--addr", r.address, "--erase-after", "30 days")
		text, err = os.ReadFile(slices.Max(glob(t, r.place, "manifest-*")))
		harness.NoError(t, err)
		if !strings.Contains(stdout, "wrote") || strings.Contains(string(text), old.Path) {
			t.Errorf("interrupted = %t: the new backup lists the erased rows: %s%s", interrupted, stdout, stderr)
		}
		r.expectRestores(visitsSum)
	}
}

func TestDamageBesideDeletions(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, ":memory:")
	r.createVisits("sorted", 30_000)
	r.backup()
	rows, ids := glob(t, r.place, "data", "*", "*.arrow")[0], glob(t, r.place, "data", "*", "*.ids")[0]
	r.exec("DELETE FROM t WHERE visitor = 1")
	r.backup()
	flags := slices.DeleteFunc(glob(t, r.place, "data", "*", "*.arrow"), func(path string) bool { return path == rows })[0]
	flipBit(t, flags)
	failsWith(t, flags, "backup", r.place, "--verify")
	failsWith(t, flags, "restore", r.place, "--addr", r.to.Flight)
	if cost := r.backup(); cost.rows != 0 || !strings.Contains(cost.output, flags) {
		t.Errorf("after damage to the deletions: %s", cost.output)
	}
	flipBit(t, ids)
	r.expectRestores(visitsSum) // A restore needs no ids.
	r.exec("DELETE FROM t WHERE visitor = 2")
	if cost := r.backup(); cost.rows == 0 || !strings.Contains(cost.output, ids) {
		t.Errorf("after damage to the ids: %s", cost.output)
	}
	r.expectRestores(visitsSum)
}

// The cluster gives the same ids to other rows. Their number and the tablet's set of ids are as in the last backup.
func TestBackupAfterAResetCopiesAllRows(t *testing.T) {
	t.Parallel()
	data, older := t.TempDir(), t.TempDir()
	r := newBackupRig(t, data)
	r.createVisits("keyless", 10_000)
	r.backup()
	r.restart(harness.Binary, data, func() { copyDirectory(t, data, older) })
	r.addVisits(10_000, 14_500)
	if cost := r.backup(); cost.rows != 4500 || strings.Contains(cost.output, "note") {
		t.Errorf("after a restart: %s", cost.output)
	}
	r.restart(harness.Binary, older, func() {})
	r.addVisits(20_000, 24_500)
	if cost := r.backup(); cost.rows != 14_500 || !strings.Contains(cost.output, "does not remember the last backup") {
		t.Errorf("after a reset: %s", cost.output)
	}
	r.expectRestores(visitsSum)
}

// A tablet loses its latest rows, and gives their ids to others. The meta group still has the marks of all backups.
func TestBackupAfterTheRollbackOfATablet(t *testing.T) {
	t.Parallel()
	for name, afterwards := range map[string]func(r *backupRig){
		"written": func(*backupRig) {},
		"split":   func(r *backupRig) { r.exec("CALL skein.split_tablet(%s)", r.tablets("t")[1]) },
		"merged":  func(r *backupRig) { r.exec("CALL skein.merge_tablets(%s)", strings.Join(r.tablets("t"), ", ")) },
		"backed up elsewhere": func(r *backupRig) {
			succeeds(r.t, "wrote", "backup", r.t.TempDir(), "--addr", r.address)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data, older := t.TempDir(), t.TempDir()
			r := newBackupRig(t, data)
			r.exec("CREATE TABLE t (id bigint PRIMARY KEY, v text) PARTITION BY RANGE (id) WITH (splits = '10000', auto_split = false)")
			r.exec("INSERT INTO t SELECT i, 'old' FROM range(20000) r(i)")
			r.backup()
			r.restart(harness.Binary, data, func() { copyDirectory(t, data, older) })
			r.exec("INSERT INTO t SELECT i, 'lost' FROM range(20000, 24500) r(i)")
			r.backup()
			r.restartWithOlderTablets(older)
			r.exec("INSERT INTO t SELECT i, 'new' FROM range(20000, 24500) r(i)")
			afterwards(r)
			if cost := r.backup(); cost.rows != 14_500 || !strings.Contains(cost.output, "their tablet does not remember") {
				t.Errorf("after the rollback: %s", cost.output)
			}
			r.expectRestores("SELECT v, count(*), sum(id) FROM t GROUP BY v ORDER BY v")
			if cost := r.backup(); cost.rows != 0 || cost.ids != 0 {
				t.Errorf("without a change: %s", cost.output)
			}
		})
	}
}

// A tablet that has lost a deletion and an insertion has no recent commit, and as many rows as at the last backup.
func TestBackupAfterTheRollbackOfAnIdleTablet(t *testing.T) {
	t.Parallel()
	data, older := t.TempDir(), t.TempDir()
	r := newBackupRig(t, data)
	r.createVisits("keyless", 10_000)
	r.restart(harness.Binary, data, func() { copyDirectory(t, data, older) })
	r.exec("UPDATE t SET page = 'lost' WHERE id = 7")
	r.backup()
	r.restartWithOlderTablets(older)
	r.backup()
	r.expectRestores(visitsSum)
}

// restartWithOlderTablets starts the source on an older directory, and gives its meta group the mark of the last backup again.
func (r *backupRig) restartWithOlderTablets(older string) {
	r.restart(harness.Binary, older, func() {})
	text, err := os.ReadFile(slices.Max(glob(r.t, r.place, "manifest-*")))
	harness.NoError(r.t, err)
	var manifest struct {
		Backup struct {
			Tables []struct {
				Inventory struct{ Mark metastore.BackupMark }
			}
		}
	}
	harness.NoError(r.t, json.Unmarshal(text, &manifest))
	mark := manifest.Backup.Tables[0].Inventory.Mark
	for step := range mark.Step {
		_, err := r.source.ActionWith(r.t.Context(), "skein.mark_backup", fmt.Appendf(nil, `{"from": {"id": %q, "step": %d}}`, mark.ID, step))
		harness.NoError(r.t, err)
	}
}

// copyDirectory copies the directory of a stopped server.
func copyDirectory(t *testing.T, from, to string) {
	harness.NoError(t, os.RemoveAll(to))
	harness.NoError(t, os.CopyFS(to, os.DirFS(from)))
}

func TestBackupReadsLittleOfABucket(t *testing.T) {
	s3, r := useS3(t), newBackupRig(t, ":memory:")
	r.place = "s3://" + s3test.Bucket + "/large"
	r.exec(`CREATE TABLE t AS SELECT i AS id, sha512(i::text::bytea) || sha512((-i)::text::bytea) AS noise FROM range(150000) r(i)`)
	r.exec("CREATE TABLE u AS SELECT * FROM t")
	r.backup()
	large, other := s3.Keys()[0], s3.Keys()[1] // Each is a little larger than a sample.
	var downloads atomic.Int64
	s3.Inject(func(request *http.Request) s3test.Fault {
		isLarge := strings.HasSuffix(request.URL.Path, large) || strings.HasSuffix(request.URL.Path, other)
		if request.Method == http.MethodGet && isLarge && request.Header.Get("Range") != "bytes=0-0" {
			downloads.Add(1)
		}
		return s3test.Fault{}
	})
	r.exec("DELETE FROM t WHERE id %% 1000 = 0")
	for backups := 1; downloads.Load() == 0; backups++ {
		if cost := r.backup(); cost.rows != 0 || downloads.Load() > 1 || backups > 30 {
			t.Fatalf("%d backups have downloaded %d large files: %s", backups, downloads.Load(), cost.output)
		}
	}
	if r.backup("--check-all"); downloads.Load() != 3 {
		t.Errorf("--check-all has downloaded %d large files", downloads.Load()-1)
	}
	s3.Put(large, s3.Get(large)[1:])
	if cost := r.backup(); !strings.Contains(cost.output, large+" has") {
		t.Errorf("after the loss of a byte: %s", cost.output)
	}
	r.expectRestores("SELECT count(*), sum(skein_hash(id, noise)::decimal(19, 0))::text FROM t")
}

// Both releases use one location, before, during and after an upgrade.
func TestBackupsThroughAnUpgrade(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old, data := harness.BuildRelease(t, harness.LastRelease), t.TempDir()
	r := newBackupRig(t, ":memory:")
	r.restart(old, data, func() {})
	r.createVisits("sorted", 30_000)
	byOld := func(args ...string) []string { return append(args, r.place, "--addr", r.address) }
	mustRun(t, old, byOld("backup")...)
	for _, program := range []string{old, harness.Binary} {
		r.restart(program, data, func() {})
		if cost := r.backup(); cost.bytes != 0 || cost.rows != 30_000 || !strings.Contains(cost.output, "the workers read all rows") {
			t.Errorf("before the finalization: %s", cost.output)
		}
	}
	r.exec("CALL skein.split_tablet(%s)", r.tablets("t")[0])
	r.exec("DELETE FROM t WHERE visitor = 1")
	r.backup()
	r.restart(old, data, func() {}) // the way back
	mustRun(t, old, byOld("restore", "--replace")...)
	r.restart(harness.Binary, data, func() {})
	r.backup()
	r.exec("CALL skein.finalize_upgrade()")
	if cost := r.backup(); !strings.Contains(cost.output, "the last backup has no row ids") {
		t.Errorf("after the finalization: %s", cost.output)
	}
	mustRun(t, old, "restore", r.place, "--addr", r.to.Flight) // It has no deletions.

	r.exec("DELETE FROM t WHERE visitor = 3")
	if cost := r.backup(); !strings.Contains(cost.output, "keeps the layout of release 0.6") {
		t.Errorf("without --erase-after: %s", cost.output)
	}
	mustRun(t, old, "restore", r.place, "--addr", r.to.Flight, "--replace")

	r.exec("DELETE FROM t WHERE visitor = 2")
	if cost := r.backup("--erase-after", "30 days"); cost.rows != 0 {
		t.Errorf("after a deletion: %s", cost.output)
	}
	latest := slices.Max(glob(t, r.place, "manifest-*"))
	harness.StartProgram(t, old, "restore", r.place, "--addr", r.to.Flight, "--replace").AwaitRefusal("use a newer release")
	harness.StartProgram(t, old, byOld("backup", "--keep", "1")...).AwaitRefusal("were not removed")
	succeeds(t, "is intact", "backup", r.place, "--verify", "--manifest", filepath.Base(latest))
	r.expectRestores(visitsSum) // the backup of the last release
	r.backup("--keep", "1")
	r.expectRestores(visitsSum)
}

func TestActionsOfBackupsCheckTheirCallerAndInput(t *testing.T) {
	g := startGuarded(t)
	for _, tc := range []struct {
		caller              *client.Client
		action, body, state string
	}{
		{g.bob, "skein.mark_backup", `{"from": {"id": "a"}}`, "42501"},
		{g.bob, "skein.unchanged_tablets", `{"table": 1}`, "42501"},
		{g.bob, "skein.mark_tablets", `{"table": 1}`, "42501"},
		{g.ann, "skein.mark_tablets", `{"table": 999}`, "42P01"},
		{g.ann, "skein.mark_backup", `[]`, "08P01"},
		{g.ann, "skein.mark_backup", `{"from": {"id": ""}}`, "22023"},
		{g.ann, "skein.mark_backup", `{"from": {"id": "a"}, "ask": ["` + strings.Repeat("b", 65) + `"]}`, "22023"},
		{g.ann, "skein.mark_backup", `{"from": {"id": "a"}, "ask": ["b"` + strings.Repeat(`, "b"`, metastore.MaxBackupMarks) + `]}`, "22023"},
		{g.ann, "skein.mark_backup", `{"from": {"id": "unknown", "step": 1}}`, "40001"},
		{g.ann, "skein.unchanged_tablets", `{"table": 1, "after": 2, "up_to": 1}`, "22023"},
		{g.ann, "skein.unchanged_tablets", `{"table": 999}`, ""},
	} {
		if _, err := tc.caller.ActionWith(t.Context(), tc.action, []byte(tc.body)); harness.SQLState(err) != tc.state {
			t.Errorf("%s %s: %v, and not SQLSTATE %q", tc.action, tc.body, err, tc.state)
		}
	}
	harness.Refused(t, g.bob, "SELECT * FROM skein.backup_rows(1)", "42501")
}
