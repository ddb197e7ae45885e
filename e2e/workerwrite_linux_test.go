package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// bytesRead returns what a process has read from files and sockets.
func bytesRead(t *testing.T, p *harness.Process) (n int64) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.Cmd.Process.Pid))
	if err == nil {
		_, err = fmt.Sscanf(string(text), "rchar: %d", &n)
	}
	if err != nil {
		t.Skip("the kernel does not count the bytes that a process reads: ", err)
	}
	return n
}

// writingWorker returns a worker that is staging rows, or -1.
func writingWorker(ctx context.Context, f *harness.Cluster) int {
	for i := range f.Workers {
		if n, err := devMetric(ctx, f.Healths[i], "skein_worker_writes"); err == nil && n > 0 {
			return i
		}
	}
	return -1
}

// startWrite runs a statement until a worker stages its rows or it has ended.
func startWrite(t *testing.T, f *harness.Cluster, statement string) (worker int, done chan error) {
	t.Helper()
	c, ctx, done := harness.Dial(t, f.Flights[0]), harness.Context(t), make(chan error, 1)
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	running.Go(func() {
		_, err := c.Exec(ctx, statement)
		done <- err
	})
	harness.Eventually(t, "a worker stages rows", func(ctx context.Context) error {
		if worker = writingWorker(ctx, f); worker < 0 && len(done) == 0 {
			return errors.New("none does")
		}
		return nil
	})
	return max(worker, 0), done
}

func TestWorkersWriteToEachOther(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const rows = 120_000
	f := harness.StartCluster(t)
	f.AwaitAll()
	c := harness.Dial(t, f.Flights[0])
	harness.AwaitNodes(t, c, 3)
	harness.MustExec(t, c, "CALL skein.set_setting('spread_rows', '20000')")
	harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE src AS SELECT i::bigint AS id, md5(i::text) AS pad FROM generate_series(1, %d) s(i)", rows))
	awaitSpread(t, c, "src", rows)
	harness.MustExec(t, c, "CREATE TABLE keyed (id BIGINT PRIMARY KEY, pad TEXT)")
	// slow yields each id once, and takes a while.
	const slow = "SELECT id FROM src WHERE md5(repeat(pad, 60)) <> ''"

	t.Run("bytes at the gateway", func(t *testing.T) {
		for _, test := range []struct{ statement, path string }{
			{"CREATE TABLE sorted AS SELECT * FROM src ORDER BY pad", "worker to worker"},
			{"INSERT INTO keyed SELECT id, min(pad) FROM src GROUP BY id", "worker to worker"},
			{"INSERT INTO sorted SELECT * FROM src RETURNING 1", "through the gateway (RETURNING)"},
		} {
			plan, err := harness.Query(harness.Context(t), c, "EXPLAIN "+test.statement)
			if err != nil || plan[1] != "Write Path: "+test.path {
				t.Fatalf("%s: %v\n%s", test.statement, err, strings.Join(plan, "\n"))
			}
			before := bytesRead(t, f.Gateways[0])
			harness.MustExec(t, c, test.statement)
			read := bytesRead(t, f.Gateways[0]) - before
			t.Logf("%s: the gateway read %d bytes", test.statement, read)
			if passed := read > rows*32; passed != strings.Contains(test.path, "gateway") {
				t.Errorf("%s: the bytes do not match the path %q", test.statement, test.path)
			}
		}
		wantSeries(t, c, "sorted", 2, rows)
		wantSeries(t, c, "keyed", 1, rows)
		if got := tabletsOf(t, c, "keyed"); len(got) != 3 {
			t.Errorf("the keyed table has the tablets %v, want 3", got)
		}
	})
	t.Run("low estimate", func(t *testing.T) {
		harness.MustExec(t, c, "CREATE TABLE grown AS SELECT id FROM src WHERE length(pad) = 32 AND id % 1 = 0 AND sign(id) = 1")
		wantSeries(t, c, "grown", 1, rows)
		if got := tabletsOf(t, c, "grown"); len(got) != 3 {
			t.Errorf("the table has the tablets %v, want 3", got)
		}
	})
	t.Run("cancel", func(t *testing.T) {
		_, done := startWrite(t, f, "CREATE OR REPLACE TABLE grown WITH (auto_split = off) AS SELECT a.id + b.id AS id FROM src a, src b")
		ids, err := harness.Query(harness.Context(t), c, "SELECT query_id FROM skein.queries WHERE statement LIKE 'CREATE%'")
		if err != nil || len(ids) != 1 {
			t.Fatal(ids, err)
		}
		harness.MustExec(t, c, "CALL skein.cancel_query('"+ids[0]+"')")
		if err := <-done; err == nil || harness.SQLState(err) != "57014" {
			t.Fatalf("the cancelled statement ended with %v", err)
		}
		harness.Eventually(t, "the workers stop", func(ctx context.Context) error {
			if i := writingWorker(ctx, f); i >= 0 {
				return fmt.Errorf("worker %d still writes", i+1)
			}
			return nil
		})
		wantSeries(t, c, "grown", 1, rows)
	})
	t.Run("split", func(t *testing.T) {
		harness.MustExec(t, c, "CREATE TABLE halved (id BIGINT PRIMARY KEY) WITH (tablets = 2)")
		tablet := tabletsOf(t, c, "halved")[0]
		_, done := startWrite(t, f, "INSERT INTO halved "+slow)
		harness.MustExec(t, c, "CALL skein.split_tablet("+tablet+")")
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		wantSeries(t, c, "halved", 1, rows)
	})
	t.Run("rows move atomically", func(t *testing.T) {
		_, done := startWrite(t, f, "WITH moved AS (DELETE FROM sorted RETURNING id) INSERT INTO grown SELECT id FROM moved")
		for over := false; !over; {
			over = len(done) > 0
			got, err := harness.Query(harness.Context(t), c, "SELECT (SELECT count(*) FROM sorted) + count(*) FROM grown")
			if err != nil || got[0] != fmt.Sprint(3*rows) {
				t.Fatalf("a reader sees %v rows, %v", got, err)
			}
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		wantSeries(t, c, "grown", 3, rows)
	})
	t.Run("killed worker", func(t *testing.T) {
		harness.MustExec(t, c, "CREATE TABLE survivor (id BIGINT)")
		worker, done := startWrite(t, f, "INSERT INTO survivor "+slow)
		f.Workers[worker].Kill()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		wantSeries(t, c, "survivor", 1, rows)
	})
}
