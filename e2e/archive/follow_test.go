package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/proto/archiveproto"
	"skein/internal/testing/testtier"
)

const createFlock = `CREATE TABLE birds (id serial PRIMARY KEY, name text); INSERT INTO birds (name) VALUES ('Ada'), ('Bo'), ('Cy');
	CREATE TABLE nests (twigs int); INSERT INTO nests VALUES (1), (1), (2)`

// changeFlock writes to both tables of createFlock, and returns the state after that.
func changeFlock(db *database) *snapshot {
	db.t.Helper()
	db.exec("UPDATE birds SET name = name || '+'", "INSERT INTO birds (name) VALUES ('Di')", "INSERT INTO nests VALUES (3)")
	return db.snapshot()
}

func startFlock(t *testing.T) *database {
	t.Helper()
	db := startNode(t)
	db.exec(createFlock)
	return db
}

// expectCopies checks which tables the follower has copied outside base backups, in the order of their names.
func (f *follower) expectCopies(want ...string) {
	f.source.t.Helper()
	var got []string
	for _, match := range regexp.MustCompile(`copied table public\.(\w+)`).FindAllStringSubmatch(f.Stderr.String(), -1) {
		got = append(got, match[1])
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		f.source.t.Fatalf("the follower has copied %q, and not %q", got, want)
	}
}

func (f *follower) expectLogged(text string, times int) {
	f.source.t.Helper()
	if n := strings.Count(f.Stderr.String(), text); n != times {
		f.source.t.Fatalf("the log has %q %d times, and not %d", text, n, times)
	}
}

// awaitMore waits until a counter has grown by n.
func (f *follower) awaitMore(name string, n float64) {
	f.source.t.Helper()
	want := f.metric(name) + n
	f.await(name, func(context.Context) error {
		if got := f.metric(name); got < want {
			return fmt.Errorf("it is %v, below %v", got, want)
		}
		return nil
	})
}

func (l *location) expectUncovered(at moment) {
	l.t.Helper()
	if output, err := l.run("restore", "--verify", "--to", at.String()); err == nil || !strings.Contains(output, "cover") {
		l.t.Fatalf("%s is not refused as uncovered: %s", at, output)
	}
}

// filesIn returns the paths of all files under a folder, in order.
func filesIn(t *testing.T, folder ...string) (paths []string) {
	t.Helper()
	harness.NoError(t, filepath.WalkDir(filepath.Join(folder...), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

// lastChain returns the id of the chain of a folder's last record.
func (l *location) lastChain() string {
	l.t.Helper()
	text, err := os.ReadFile(slices.Max(filesIn(l.t, l.path, "archive", "log")))
	harness.NoError(l.t, err)
	return chainOf(text)
}

func chainOf(record []byte) string {
	return string(regexp.MustCompile(`"chain": ?"(\w+)"`).FindSubmatch(record)[1])
}

// expireHold ends the hold of a stopped follower on history, which otherwise takes ten minutes.
func (l *location) expireHold(source *database) {
	l.t.Helper()
	body, err := json.Marshal(archiveproto.Request{Follower: l.lastChain(), Hold: -1})
	harness.NoError(l.t, err)
	_, err = source.sql.ActionWith(harness.Context(l.t), archiveproto.ActionPoll, body)
	harness.NoError(l.t, err)
}

// Only the signal causes a round here, so one record has all the changes.
func TestFollowerCopiesOnlyWhereTheFeedEnds(t *testing.T) {
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	src.exec("CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE moods (m mood); INSERT INTO moods VALUES ('sad')",
		"CREATE TABLE rings (code char(4)); INSERT INTO rings VALUES ('a'), ('b')")
	f := loc.follow(src, "--interval", "5m")
	src.exec("ALTER TABLE birds ADD COLUMN age int DEFAULT 2", "ALTER TYPE mood ADD VALUE 'glad'", "INSERT INTO moods VALUES ('glad')")
	altered := changeFlock(src)
	src.exec("ALTER TABLE birds DROP COLUMN name", "ALTER TABLE birds RENAME age TO years", "ALTER TABLE birds RENAME TO fowl", "DELETE FROM fowl WHERE id = 1",
		"ALTER TABLE rings ALTER code TYPE text", "DELETE FROM rings WHERE code = 'a'",
		"ALTER TABLE nests ALTER twigs TYPE text", "ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'", "DELETE FROM moods WHERE m = 'glad'")
	last := src.snapshot()
	f.Stop()
	f.expectLogged("stopped; archived up to", 1)
	f.expectCopies("moods", "nests")
	loc.expectRestores(altered, last)
}

func TestFollowerBehindHistoryRecordsAGap(t *testing.T) {
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	f := loc.follow(src)
	before := changeFlock(src)
	f.Stop()
	loc.expireHold(src)
	within := changeFlock(src)
	src.exec("VACUUM birds")
	f = loc.follow(src)
	f.AwaitLog("gap from")
	after := changeFlock(src)
	f.Stop()
	f.expectLogged("gap from", 1)
	f.expectLogged("base backup", 0)
	f.expectCopies("birds")
	loc.expectUncovered(within.at)
	loc.expectRestores(before, after)
}

func TestFollowerHoldsHistory(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	src.exec("CALL skein.set_setting('history_retention', '0')")
	f := loc.follow(src, "--interval", "1s")
	src.exec("DELETE FROM birds WHERE id = 1", "INSERT INTO nests VALUES (9)")
	at := src.now()
	src.exec("DROP TABLE nests", "DELETE FROM birds", "VACUUM")
	// Idle rounds write no record, so the next follower resumes before this VACUUM.
	f.awaitMore("rounds_total", 2)
	src.exec("VACUUM")
	f.Kill()
	f.expectLogged("gap from", 0)
	src.exec("INSERT INTO birds (name) VALUES ('Ed')")
	f = loc.follow(src)
	f.Stop()
	f.expectLogged("gap from", 0)
	harness.ExpectRows(t, loc.restore(at).sql, "SELECT count(*) FROM birds, nests", "8")
}

func TestFollowerExcludes(t *testing.T) {
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	flags := []string{"--exclude", "hush*", "--exclude", "nests"}
	f := loc.follow(src, flags...)
	src.exec("CREATE TABLE hush_a (hush_id serial); INSERT INTO hush_a DEFAULT VALUES; CREATE VIEW reader AS SELECT * FROM hush_a",
		"CREATE TABLE hush_b AS SELECT 7 AS n", "ALTER TABLE hush_b RENAME TO eggs", "INSERT INTO eggs VALUES (8)",
		"ALTER TABLE birds RENAME TO hush_c", "DROP TABLE nests")
	at := src.now()
	f.Stop()
	f.expectCopies("eggs")
	for _, path := range filesIn(t, loc.path) {
		if text, err := os.ReadFile(path); err != nil || regexp.MustCompile(`hush_|twigs|"reader"`).Match(text) {
			t.Fatalf("%s has an excluded definition (%v):\n%s", path, err, text)
		}
	}
	target := loc.restore(at)
	harness.ExpectRows(t, target.sql, "SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' ORDER BY 1", "eggs", "ticks")
	harness.ExpectRows(t, target.sql, "SELECT sum(n) FROM eggs", "15")

	f = loc.follow(src, flags...) // The table nests no longer exists.
	f.expectLogged("new chain", 0)
	loc.startFollower(src, "--exclude", "typo").AwaitRefusal("--exclude typo names no table")
	f.awaitCovered(src.now())
	whole := loc.startFollower(src)
	whole.AwaitLog("this one starts when that has stopped")
	f.Stop()
	whole.AwaitLog("new chain: --encrypt-to or --exclude has changed", "following from")
}

func TestFollowerTakesBasesAndPrunesAcrossRestarts(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	f := loc.follow(src)
	first := changeFlock(src)
	f.Stop()
	harness.Eventually(t, "the cluster's record of the base", func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+src.node.HTTP+"/metrics", nil)
		harness.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		harness.NoError(t, err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		harness.NoError(t, err)
		return harness.ContainsAll(string(page), "\nskein_cluster_last_backup_age_seconds")
	})
	// No run waits for its period, so only the location can say that something is due.
	harness.Eventually(t, "pruning the first base", func(context.Context) error {
		f = loc.follow(src, "--base-every", "3 seconds", "--keep-for", "3 seconds")
		f.awaitMore("rounds_total", 8)
		f.Stop()
		if _, err := loc.run("restore", "--verify", "--to", first.at.String()); err == nil {
			return fmt.Errorf("%s is still covered", first.at)
		}
		return nil
	})
	loc.expectUncovered(first.at)
	f = loc.follow(src, "--base-every", "100ms", "--keep-for", "1s")
	src.exec("SELECT setval('birds_id_seq', 5000)")
	f.awaitMore("bases_total", 3)
	f.AwaitLog("pruned: the archive began at")
	f.Stop()
	f = loc.follow(src)
	last := src.snapshot()
	f.Stop()
	loc.backup("--verify")
	loc.expectRestores(last)
}

func TestFollowerOfAnIdleCluster(t *testing.T) {
	t.Parallel()
	src, loc, tables := startNode(t), newFolder(t), 1000
	if testtier.Reduced(t) {
		tables = 3
	}
	for i := range tables {
		src.exec(fmt.Sprintf("CREATE TABLE t%d (id serial) WITH (tablets = 1)", i))
	}
	f := loc.follow(src)
	began, objects := time.Now(), len(filesIn(t, loc.path, "archive", "log"))
	f.awaitMore("rounds_total", 10)
	if added := len(filesIn(t, loc.path, "archive", "log")) - objects; added > 1+int(time.Since(began).Minutes()) || f.metric("bytes_total") > 0 {
		t.Errorf("%d records and %v bytes of rows were added in %s", added, f.metric("bytes_total"), time.Since(began))
	}
}

func TestFollowerSplitsLargeReads(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startNode(t), newFolder(t)
	f := loc.follow(src)
	src.exec("CREATE TABLE big AS SELECT n FROM generate_series(1, 1400000) g(n)", "DELETE FROM big WHERE n % 2 = 0")
	at := src.now()
	f.Stop()
	if files := filesIn(t, loc.path, "archive", "rows"); len(files) < 4 {
		t.Errorf("the rows are in %q", files)
	}
	harness.ExpectRows(t, loc.restore(at).sql, "SELECT sum(n) FROM big", "490000000000")
}

func TestFollowerRefusesFlags(t *testing.T) {
	t.Parallel()
	loc, closed := newFolder(t), harness.FreePorts(t, 1)[0]
	for flags, want := range map[string]string{
		"--interval 1s":                   "--interval needs --follow",
		"--follow --keep 2":               "use --keep-for",
		"--follow --keep-for 1M":          "1M is ambiguous",
		"--follow --list":                 "cannot be combined with --list",
		"--follow --interval 0":           "--interval must be between",
		"--follow --base-every 0":         "more than zero",
		"--follow --metrics nowhere":      "--metrics",
		"--follow --addr " + closed + ",": "empty address",
		"--follow --retry 0":              "no Flight SQL server answers",
	} {
		if output, err := loc.run("backup", strings.Fields("--addr "+closed+" "+flags)...); err == nil || !strings.Contains(output, want) {
			t.Errorf("%s gives %q, and not %q", flags, output, want)
		}
	}
}
