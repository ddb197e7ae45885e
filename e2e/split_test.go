package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// tabletsOf lists the tablets of a table in its order.
func tabletsOf(t *testing.T, c *client.Client, table string) []string {
	t.Helper()
	lines, err := harness.Query(harness.Context(t), c, "SELECT tablet_id FROM skein.tablets WHERE table_name = '"+table+"' ORDER BY bucket_low, key_low NULLS FIRST")
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

// splitLoad runs statements of all kinds on a table until it is stopped; none may
// fail.
type splitLoad struct {
	t       *testing.T
	running sync.WaitGroup
	stop    atomic.Bool
	rows    atomic.Int64 // inserted and not deleted
	done    atomic.Int64 // statements
	longest atomic.Int64 // of a write
}

func (f *splitLoad) loop(address string, body func(ctx context.Context, c *client.Client, n int64) error) {
	c := harness.Dial(f.t, address)
	f.running.Go(func() {
		for n := int64(0); !f.stop.Load(); n++ {
			began := time.Now()
			if err := body(context.Background(), c, n); err != nil {
				f.t.Errorf("statement %d: %v", n, err)
				return
			}
			f.done.Add(1)
			if took := int64(time.Since(began)); took > f.longest.Load() {
				f.longest.Store(took)
			}
		}
	})
}

func (f *splitLoad) exec(ctx context.Context, c *client.Client, want int64, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	n, err := c.Exec(ctx, text)
	if err == nil && n != want {
		err = fmt.Errorf("%d rows, not %d", n, want)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", text, err)
	}
	return nil
}

// start begins statements on a table of keys from 0 to rows that hold 1 each.
func (f *splitLoad) start(address, table string, rows int64) {
	f.rows.Store(rows)
	f.loop(address, func(ctx context.Context, c *client.Client, n int64) error {
		f.rows.Add(1)
		return f.exec(ctx, c, 1, "INSERT INTO %s VALUES (%d, 1)", table, 1_000_000+n)
	})
	f.loop(address, func(ctx context.Context, c *client.Client, n int64) error {
		return f.exec(ctx, c, 2, "UPDATE %s SET v = 1 WHERE k IN (%d, %d)", table, n%rows, (n+rows/2)%rows)
	})
	f.loop(address, func(ctx context.Context, c *client.Client, n int64) error {
		rows := int64(50_000)
		if n >= 40 { // else a fast machine has more of them than count(DISTINCT k) may hold
			rows = 500
		}
		return f.exec(ctx, c, rows, "INSERT INTO %s SELECT g + %d, 1 FROM generate_series(0, %d) AS s (g)", table, 10_000_000+n*50_000, rows-1)
	})
	f.loop(address, func(ctx context.Context, c *client.Client, n int64) error {
		// One snapshot: whatever the tablets are, every row of it is there once.
		lines, err := harness.Query(ctx, c, fmt.Sprintf("SELECT count(*) = sum(v) AND count(*) = count(DISTINCT k) AND count(*) FILTER (WHERE k < %d) = %d FROM %s", rows, rows, table))
		if err == nil && strings.Join(lines, "") != "t" && strings.Join(lines, "") != "true" {
			err = fmt.Errorf("a snapshot is torn: %v", lines)
		}
		return err
	})
}

func (f *splitLoad) end() {
	f.stop.Store(true)
	f.running.Wait()
}

// Tablets are split, at keys and in the middle, and merged under statements of all
// kinds, of which none fails, waits for long or sees half of anything.
func TestSplitAndMergeUnderStatements(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	for _, tc := range []struct{ table, with, key string }{
		{"hashed", "PARTITION BY HASH (k) WITH (tablets = 1, buckets = 64)", "20"},
		{"ranged", "PARTITION BY RANGE (k) WITH (splits = '5000')", "7000"},
	} {
		harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE %s (k BIGINT PRIMARY KEY, v BIGINT) %s", tc.table, tc.with))
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO %s SELECT g, 1 FROM generate_series(0, 9999) AS s (g)", tc.table))
		before := tabletsOf(t, c, tc.table)
		f := &splitLoad{t: t}
		f.start(server.Flight, tc.table, 10_000)
		harness.MustExec(t, c, fmt.Sprintf("CALL skein.split_tablet(%s, '%s')", before[len(before)-1], tc.key))
		harness.MustExec(t, c, fmt.Sprintf("CALL skein.split_tablet(%s)", tabletsOf(t, c, tc.table)[0]))
		now := tabletsOf(t, c, tc.table)
		if len(now) != len(before)+2 {
			t.Fatalf("%s: tablets %v became %v", tc.table, before, now)
		}
		if _, stderr, code := harness.Command(t, "", "admin", "merge", "--addr", server.Flight, now[1], now[0]); code != 0 {
			t.Fatalf("admin merge: %s", stderr)
		}
		f.end()
		t.Logf("%s: %d statements, the longest took %v", tc.table, f.done.Load(), time.Duration(f.longest.Load()))
		if got := tabletsOf(t, c, tc.table); len(got) != len(before)+1 {
			t.Fatalf("%s: after the merge there are %v", tc.table, got)
		}
		lines, err := harness.Query(harness.Context(t), c, "SELECT kind, state FROM skein.jobs WHERE table_name = '"+tc.table+"' ORDER BY job_id")
		if err != nil || strings.Join(lines, " ") != "split,done split,done merge,done" {
			t.Fatalf("jobs %v, %v", lines, err)
		}
		singles, err := harness.Query(harness.Context(t), c, fmt.Sprintf("SELECT count(*) FROM %s WHERE k >= 1000000 AND k < 10000000", tc.table))
		if err != nil || singles[0] != fmt.Sprint(f.rows.Load()-10_000) {
			t.Fatalf("%d rows were inserted one by one, %v are there, %v", f.rows.Load()-10_000, singles, err)
		}
		if t.Failed() {
			return
		}
	}
	// A table without partitions but with a key comes to be divided by its ranges.
	runScript(t, server.Flight, []scriptStep{
		{"CREATE TABLE keyless (v BIGINT)", ""},
		{"CALL skein.split_tablet(99999999)", "42704"},
		{"CALL skein.split_tablet(NULL)", "22023"},
		{"CALL skein.merge_tablets(" + tabletsOf(t, c, "ranged")[0] + ", " + tabletsOf(t, c, "hashed")[0] + ")", "42704"},
		{"CALL skein.split_tablet(" + tabletsOf(t, c, "hashed")[0] + ", 'x')", "22P02"},
		{"CALL skein.split_tablet(" + tabletsOf(t, c, "ranged")[0] + ", '900000')", "22023"},
	})
	harness.MustExec(t, c, "INSERT INTO keyless VALUES (1)")
	if _, stderr, code := harness.Command(t, "", "admin", "split", "--addr", server.Flight, tabletsOf(t, c, "keyless")[0]); code == 0 || !strings.Contains(stderr, "0A000") {
		t.Fatalf("admin split: %d, %s", code, stderr)
	}
	harness.MustExec(t, c, "INSERT INTO keyless VALUES (2)")
	harness.MustExec(t, c, "CALL skein.split_tablet("+tabletsOf(t, c, "keyless")[0]+")")
	harness.Until(t, c, "SELECT row_count FROM skein.tablets WHERE table_name = 'keyless'", "1", "1")
	harness.MustExec(t, c, "CALL skein.merge_tablets("+strings.Join(tabletsOf(t, c, "keyless"), ", ")+")")
	harness.Until(t, c, "SELECT v FROM keyless ORDER BY v", "1", "2")
}

// The same in a cluster with three replicas of each tablet, of whose workers one
// dies while it may be driving the split, and comes back.
func TestSplitInACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	cluster.AwaitWorkers()
	c := harness.Dial(t, cluster.Flight)
	harness.Eventually(t, "creating a table", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "CREATE TABLE IF NOT EXISTS s (k BIGINT PRIMARY KEY, v BIGINT) WITH (tablets = 1, replicas = 3)")
		return err
	})
	harness.MustExec(t, c, "INSERT INTO s SELECT g, 1 FROM generate_series(0, 9999) AS s (g)")
	f := &splitLoad{t: t}
	f.rows.Store(10_000)
	f.loop(cluster.Flight, func(ctx context.Context, c *client.Client, n int64) error {
		f.rows.Add(1)
		return f.exec(ctx, c, 1, "INSERT INTO s VALUES (%d, 1)", 1_000_000+n)
	})
	f.loop(cluster.Flight, func(ctx context.Context, c *client.Client, n int64) error {
		lines, err := harness.Query(ctx, c, "SELECT count(*) FROM s WHERE k < 10000")
		if err == nil && lines[0] != "10000" {
			err = fmt.Errorf("a snapshot is torn: %v", lines)
		}
		return err
	})
	harness.MustExec(t, c, fmt.Sprintf("CALL skein.split_tablet(%s)", tabletsOf(t, c, "s")[0]))
	f.end()
	t.Logf("%d statements, the longest took %v", f.done.Load(), time.Duration(f.longest.Load()))
	var leaders []string
	harness.Eventually(t, "knowing the leader", func(ctx context.Context) (err error) {
		leaders, err = harness.Query(ctx, c, "SELECT leader_node FROM skein.tablets ORDER BY tablet_id LIMIT 1")
		if err == nil && (len(leaders) != 1 || leaders[0] == "") {
			err = fmt.Errorf("the leader is %q", leaders)
		}
		return err
	})
	node := int(leaders[0][0] - '1')
	split, call := make(chan error, 1), fmt.Sprintf("CALL skein.split_tablet(%s)", tabletsOf(t, c, "s")[0])
	other := harness.Dial(t, cluster.Flight)
	go func() {
		_, err := other.Exec(context.Background(), call)
		split <- err
	}()
	harness.Eventually(t, "seeing the job", func(ctx context.Context) error {
		lines, err := harness.Query(ctx, c, "SELECT 1 FROM skein.jobs WHERE state = 'running'")
		if err == nil && len(lines) == 0 {
			err = fmt.Errorf("no job runs")
		}
		return err
	})
	cluster.Workers[node].Kill()
	if err := <-split; err != nil {
		t.Fatal(err)
	}
	cluster.StartWorker(node)
	harness.Eventually(t, "reading all rows", func(ctx context.Context) error {
		lines, err := harness.Query(ctx, c, "SELECT count(*), count(DISTINCT k) FROM s")
		if want := fmt.Sprintf("%d,%d", f.rows.Load(), f.rows.Load()); err == nil && lines[0] != want {
			t.Fatalf("there are %v, not %s", lines, want)
		}
		return err
	})
	if got := tabletsOf(t, c, "s"); len(got) != 3 {
		t.Fatalf("tablets %v", got)
	}
}

// heldReader is record batches of which those after the first some come when
// release is closed. held, if not nil, is closed as soon as they are read.
type heldReader struct {
	array.RecordReader
	first   int
	held    chan<- struct{}
	release <-chan struct{}
}

func (r *heldReader) Next() bool {
	if r.first--; r.first < 0 {
		if r.held != nil {
			close(r.held)
			r.held = nil
		}
		<-r.release
	}
	return r.RecordReader.Next()
}

// A split that waits for a write is given up by its number, and the write goes on.
func TestCancelledSplit(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE single (tag TEXT, n BIGINT, PRIMARY KEY (tag, n))")
	harness.MustExec(t, c, "INSERT INTO single VALUES ('a', 0), ('b', 0)")
	tablet := tabletsOf(t, c, "single")[0]
	b := batch{tag: "c", table: "single", rows: 100_000}
	rows, err := b.reader()
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Release()
	held, release, written := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := harness.Dial(t, server.Flight).Ingest(harness.Context(t), client.Table{Name: b.table}, client.Append, &heldReader{rows, 20, held, release})
		written <- err
	}()
	<-held
	split := make(chan error, 1)
	go func() {
		_, err := harness.Dial(t, server.Flight).Exec(harness.Context(t), "CALL skein.split_tablet("+tablet+")")
		split <- err
	}()
	var job string
	harness.Eventually(t, "the split waits for the write", func(ctx context.Context) error {
		jobs, err := harness.Query(ctx, c, "SELECT job_id FROM skein.jobs WHERE note LIKE 'waits for transaction%'")
		if err == nil && len(jobs) != 1 {
			return fmt.Errorf("jobs that wait: %v", jobs)
		}
		if err == nil {
			job = jobs[0]
		}
		return err
	})
	if _, stderr, code := harness.Command(t, "", "admin", "cancel-job", "--addr", server.Flight, job); code != 0 {
		t.Fatalf("admin cancel-job: %s", stderr)
	}
	if err := <-split; err == nil || harness.SQLState(err) != "55000" {
		t.Errorf("the split that was given up answers %v", err)
	}
	close(release)
	if err := <-written; err != nil {
		t.Errorf("the write: %v", err)
	}
	runScript(t, server.Flight, []scriptStep{
		{"CALL skein.cancel_job(" + job + ")", "55000"},
		{"CALL skein.cancel_job(4711)", "42704"},
		{"CALL skein.cancel_job(0)", "22023"},
		{"INSERT INTO single VALUES ('d', 1)", ""},
	})
	counts, err := harness.Query(harness.Context(t), c, "SELECT count(*) FROM single")
	if err != nil || counts[0] != "100003" || len(tabletsOf(t, c, "single")) != 1 {
		t.Errorf("%v rows in tablets %v, %v", counts, tabletsOf(t, c, "single"), err)
	}
}
