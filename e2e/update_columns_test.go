package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

const updatedRows = 20000

// twins runs statements on a table t, whose UPDATEs send their changed columns, and on a table whose
// UPDATEs send whole rows because they also assign the key.
type twins struct {
	t *testing.T
	c *client.Client
}

func (w twins) both(statement string) {
	w.t.Helper()
	harness.MustExec(w.t, w.c, strings.ReplaceAll(statement, "@", "t"))
	harness.MustExec(w.t, w.c, strings.Replace(strings.ReplaceAll(statement, "@", "whole"), " SET ", " SET id = whole.id, ", 1))
}

func (w twins) one(query string) string {
	w.t.Helper()
	rows, err := harness.Query(harness.Context(w.t), w.c, query)
	harness.NoError(w.t, err)
	return strings.Join(rows, "\n")
}

func (w twins) expectPath(statement, path string) {
	w.t.Helper()
	harness.NoError(w.t, harness.ContainsAll(w.one("EXPLAIN "+statement), "Write Path: "+path))
}

func (w twins) expectSame() {
	w.t.Helper()
	harness.ExpectRows(w.t, w.c, "SELECT count(*) FROM ((TABLE t EXCEPT ALL TABLE whole) UNION ALL (TABLE whole EXCEPT ALL TABLE t)) d", "0")
}

func (w twins) update(statement string) {
	w.t.Helper()
	w.expectPath(strings.ReplaceAll(statement, "@", "t"), "changed columns only")
	w.both(statement)
	w.expectSame()
}

func (w twins) load(key string) {
	w.t.Helper()
	harness.MustExec(w.t, w.c, "CREATE TABLE parent (p INT PRIMARY KEY)")
	harness.MustExec(w.t, w.c, "INSERT INTO parent SELECT i FROM generate_series(0, 9) g(i)")
	const columns = "n BIGINT NOT NULL, lo BIGINT NOT NULL, u BIGINT UNIQUE, p INT REFERENCES parent, " +
		"note VARCHAR(12) NOT NULL, tags INT[], total BIGINT GENERATED ALWAYS AS (n + p) STORED, CHECK (n >= lo)"
	harness.MustExec(w.t, w.c, "CREATE TABLE t (id BIGINT "+key+", "+columns+")")
	harness.MustExec(w.t, w.c, "CREATE TABLE whole (id BIGINT PRIMARY KEY, "+columns+")")
	w.both(fmt.Sprintf("INSERT INTO @ (id, n, lo, u, p, note, tags) SELECT i, i, i - 5, i, i %% 10, 'note ' || i, ARRAY[i %% 3] FROM generate_series(1, %d) g(i)", updatedRows))
}

func sharedRows(t *testing.T, addresses ...string) (shared, copied float64) {
	t.Helper()
	for _, address := range addresses {
		series, err := scrape(harness.Context(t), address)
		harness.NoError(t, err)
		shared, copied = shared+series["skein_worker_update_shared_rows_total"], copied+series["skein_worker_update_copied_rows_total"]
	}
	return shared, copied
}

func TestUpdateSharesColumns(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	w := twins{t, harness.Dial(t, server.Flight)}
	w.load("")
	before := w.one("SELECT now()::text")
	w.update("UPDATE @ SET n = n + 1")
	if shared, copied := sharedRows(t, server.HTTP); shared != updatedRows || copied != 0 {
		t.Errorf("%v rows were shared and %v copied", shared, copied)
	}
	harness.ExpectRows(t, w.c, "SELECT sum(n - id) FROM t AS OF SYSTEM TIME '"+before+"'", "0")
	if plan := w.one("EXPLAIN UPDATE t SET n = n + 1"); strings.Contains(plan, "note") {
		t.Errorf("the plan reads an unchanged column:\n%s", plan)
	}
	w.expectPath("UPDATE t SET n = 1 WHERE id = 1", "whole rows (few rows")

	w.both("DELETE FROM @ WHERE id % 9 = 0")
	w.update("UPDATE @ SET note = 'n' || n, tags = NULL WHERE id <> 77")
	w.update("UPDATE @ SET u = -u")
	w.update("UPDATE @ SET n = n + g.i FROM generate_series(1, 30000) g(i) WHERE g.i = @.id")
	w.update("UPDATE @ SET p = 9 - p WHERE id > 0 AND id % 3 <> 0")
	w.update("UPDATE @ SET lo = lo - 1 WHERE id % 50 / 49 <> 0")
	if _, copied := sharedRows(t, server.HTTP); copied == 0 {
		t.Error("the worker has completed no rows")
	}
	for statement, code := range map[string]string{
		"SET n = lo - 1": "23514", "SET note = NULL": "23502", "SET note = note || 'far too long'": "22001",
		"SET u = u / 2": "23505", "SET p = p + 1": "23503", "SET lo = lo - 1 / (id - 19000) - 1": "22012",
	} {
		harness.Refused(t, w.c, "UPDATE t "+statement, code)
	}
	returned := "UPDATE %s n = n + 1 RETURNING id, note, total"
	got, err := harness.Query(harness.Context(t), w.c, fmt.Sprintf(returned, "t SET"))
	harness.NoError(t, err)
	want, err := harness.Query(harness.Context(t), w.c, fmt.Sprintf(returned, "whole SET id = id,"))
	harness.NoError(t, err)
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("RETURNING has %d rows that differ from the %d of whole rows", len(got), len(want))
	}

	harness.MustExec(t, w.c, "BEGIN")
	w.both("ALTER TABLE @ ADD COLUMN kept TEXT DEFAULT 'kept', ADD COLUMN filled DOUBLE PRECISION")
	harness.MustExec(t, w.c, "SAVEPOINT s")
	w.update("UPDATE @ SET filled = -1")
	harness.MustExec(t, w.c, "ROLLBACK TO s")
	w.update("UPDATE @ SET filled = id / 2.0 WHERE id <> 5")
	w.expectPath("ANALYZE UPDATE t SET n = n WHERE id <> 7", "whole rows (the transaction")
	w.both("UPDATE @ SET n = n + 1 WHERE id % 100 = 1")
	harness.MustExec(t, w.c, "COMMIT")
	w.both("ALTER TABLE @ DROP COLUMN tags")
	w.update("UPDATE @ SET n = n + 2")

	// A row has changed since the snapshot of the transaction.
	harness.MustExec(t, w.c, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	w.expectSame()
	twins{t, harness.Dial(t, server.Flight)}.both("UPDATE @ SET n = n + 1 WHERE id = 4")
	harness.Refused(t, w.c, "UPDATE t SET n = n + 100", "40001")
	harness.MustExec(t, w.c, "ROLLBACK")

	backups := t.TempDir()
	succeeds(t, "copied", "backup", backups, "--addr", server.Flight)
	harness.MustExec(t, w.c, "BEGIN")
	harness.MustExec(t, w.c, "UPDATE t SET n = n + 1000")
	server.Kill()
	server = harness.StartDev(t, data)
	w.c = harness.Dial(t, server.Flight)
	w.update("UPDATE @ SET n = n + 3 WHERE id <> 6")
	succeeds(t, "copied 2 files", "backup", backups, "--addr", server.Flight)
	harness.MustExec(t, w.c, "VACUUM t")
	w.expectSame()
	harness.MustExec(t, w.c, "DROP TABLE t")
	succeeds(t, "rows", "restore", backups, "--addr", server.Flight, "--table", "t")
	w.expectSame()
}

// scatter updates a ninth of the rows, which then lie in a sparse patch, and changes them again in every way.
func (w twins) scatter(metrics ...string) {
	w.t.Helper()
	const ninth, sum = "id % 9 / 8 <> 0", "SELECT count(*), sum(n), sum(total), max(note) FROM t"
	for i := range 3 {
		w.both(fmt.Sprintf("DELETE FROM @ WHERE id %% 250 = %d", i))
	}
	old, before := w.one(sum), w.one("SELECT now()::text")
	shared, _ := sharedRows(w.t, metrics...)
	w.update("UPDATE @ SET lo = lo - 1 WHERE " + ninth)
	if now, _ := sharedRows(w.t, metrics...); now-shared < updatedRows/20 {
		w.t.Errorf("%v rows of a ninth were shared", now-shared)
	}
	w.update("UPDATE @ SET n = n + 1")
	harness.ExpectRows(w.t, w.c, "SELECT count(*) FROM changes('t', '"+before+"')", w.one("SELECT 2 * (count(*) + count(*) FILTER (WHERE "+ninth+")) FROM t"))
	harness.ExpectRows(w.t, w.c, "SELECT count(*) FROM t WHERE u = 19 OR u = 20", "2")
	harness.Refused(w.t, w.c, "INSERT INTO t (id, n, lo, u, note) VALUES (-1, 0, 0, 19, '')", "23505")

	harness.MustExec(w.t, w.c, "BEGIN")
	harness.MustExec(w.t, w.c, "SAVEPOINT s")
	w.both("DELETE FROM @ WHERE id > 0")
	harness.MustExec(w.t, w.c, "ROLLBACK TO s")
	w.update("UPDATE @ SET lo = lo - 2 WHERE id % 10 <> 9")
	w.both("DELETE FROM @ WHERE id % 7 = 3 AND id > 20")
	harness.MustExec(w.t, w.c, "COMMIT")
	w.expectSame()
	if got := w.one(sum + " AS OF SYSTEM TIME '" + before + "'"); got != old {
		w.t.Errorf("the past is %s, and was %s", got, old)
	}
}

func TestScatteredUpdate(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	w := twins{t, harness.Dial(t, server.Flight)}
	w.load("")
	w.scatter(server.HTTP)
	server.Kill()
	server = harness.StartDev(t, data)
	w.c = harness.Dial(t, server.Flight)
	w.expectSame()
	harness.MustExec(t, w.c, "VACUUM t")
	w.update("UPDATE @ SET n = n + 1")

	harness.MustExec(t, w.c, "DROP TABLE t, whole, parent")
	harness.Eventually(t, "the dropped tables have left the cache", func(ctx context.Context) error {
		series, err := scrape(ctx, server.HTTP)
		if bytes, ok := series["skein_store_cache_bytes"]; err == nil && (!ok || bytes != 0) {
			return fmt.Errorf("%v bytes are cached", bytes)
		}
		return err
	})
}

func TestUpdateSharesColumnsOnReplicas(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	w := twins{t, harness.Dial(t, cluster.Flight)}
	harness.AwaitNodes(t, w.c, harness.Workers)
	w.load("PRIMARY KEY")
	w.expectPath("UPDATE t SET id = -id", "whole rows (the primary key")
	w.scatter(cluster.Healths[:harness.Workers]...)
	w.update("UPDATE @ SET n = n + 1 WHERE id <> 3")
	harness.Refused(t, w.c, "INSERT INTO t (id, n, lo, note) VALUES (4, 0, 0, '')", "23505")

	// No increment is lost between large and small writers.
	var writers sync.WaitGroup
	for statement, times := range map[string]int{"UPDATE t SET n = n + 1": 3, "UPDATE t SET n = n + 1 WHERE id = 8": 20} {
		c := harness.Dial(t, cluster.Flight)
		writers.Go(func() {
			for range times {
				if _, err := harness.Query(harness.Context(t), c, statement); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	harness.MustExec(t, w.c, "UPDATE whole SET id = id, n = n + CASE id WHEN 8 THEN 23 ELSE 3 END")
	w.expectSame()

	tablets := "FROM skein.tablets WHERE table_name = 't'"
	count := w.one("SELECT count(*) + 1 " + tablets)
	harness.MustExec(t, w.c, "CALL skein.split_tablet("+w.one("SELECT min(tablet_id) "+tablets)+")")
	harness.AwaitAnswer(t, w.c, "SELECT count(*) "+tablets, count)
	w.both("UPDATE @ SET note = 'split' WHERE id <> 9")
	harness.MustExec(t, w.c, "CALL skein.merge_tablets("+strings.Join(tabletsOf(t, w.c, "t")[:2], ", ")+")")
	if shared, _ := sharedRows(t, cluster.Healths[:harness.Workers]...); shared < 2*updatedRows {
		t.Errorf("%v rows were shared", shared)
	}
	cluster.Workers[0].Kill()
	harness.Eventually(t, "the other replicas answer", func(ctx context.Context) error {
		_, err := harness.Query(ctx, w.c, "SELECT count(*) FROM t, (SELECT count(*) FROM whole) w")
		return err
	})
	w.expectSame()
}
