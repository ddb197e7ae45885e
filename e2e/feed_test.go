package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// tableCopy rebuilds a table from its stream of changes. It refuses a stream that breaks a promise.
type tableCopy struct {
	mu       sync.Mutex
	rows     map[string]int // how often each row exists
	resolved time.Time
	units    int // resolved times that had changes
}

// errBrokenFeed marks what no fault of the cluster excuses.
type errBrokenFeed struct{ error }

// apply reads up to the next resolved time. After an error of the stream, nothing has changed.
func (c *tableCopy) apply(r *client.Result) error {
	type change struct {
		row   string
		count int
	}
	var changes []change
	for last := c.resolved.Add(time.Microsecond); ; {
		b, err := r.Next()
		if err != nil {
			return err
		} else if b == nil {
			return errBrokenFeed{fmt.Errorf("the stream has ended")}
		}
		if at, ok := client.Resolved(b); ok {
			if at.Before(c.resolved) || changes != nil && at.Before(last) {
				return errBrokenFeed{fmt.Errorf("%s was resolved after %s", at, last)}
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			for _, x := range changes {
				if c.rows[x.row] += x.count; c.rows[x.row] < 0 {
					return errBrokenFeed{fmt.Errorf("row %s was deleted, but did not exist", x.row)}
				} else if c.rows[x.row] == 0 {
					delete(c.rows, x.row)
				}
			}
			c.resolved, c.units = at, c.units+min(len(changes), 1)
			return nil
		}
		for i := range int(b.NumRows()) {
			at := b.Column(1).(*array.Timestamp).Value(i).ToTime(arrow.Microsecond)
			if at.Before(last) {
				return errBrokenFeed{fmt.Errorf("a change of %s came after %s", at, last)}
			}
			var values []string
			for _, column := range b.Columns()[2:] {
				values = append(values, column.ValueStr(i))
			}
			last, changes = at, append(changes, change{strings.Join(values, ","), map[string]int{"insert": 1, "delete": -1}[b.Column(0).ValueStr(i)]})
		}
	}
}

// follow applies a table's changes until the stream fails.
func (c *tableCopy) follow(ctx context.Context, from *client.Client, table string) error {
	feed := client.Feed{Table: table, Copy: c.resolved.IsZero(), IntervalMS: 50}
	if !feed.Copy {
		feed.After = catalog.TimeText(c.resolved)
	}
	r, err := from.Follow(ctx, feed)
	if err != nil {
		return err
	}
	defer r.Close()
	for err == nil {
		err = c.apply(r)
	}
	return err
}

func (c *tableCopy) state() (rows []string, resolved time.Time, units int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for row, n := range c.rows {
		rows = append(rows, slices.Repeat([]string{row}, n)...)
	}
	slices.Sort(rows)
	return rows, c.resolved, c.units
}

// awaitEqual waits until the copy has passed the present, and compares it with the table of its time.
func (c *tableCopy) awaitEqual(t *testing.T, db *client.Client, table string) {
	t.Helper()
	var got, want []string
	now := time.Now()
	harness.Eventually(t, "the copy of "+table, func(ctx context.Context) (err error) {
		var at time.Time
		if got, at, _ = c.state(); at.Before(now) {
			return fmt.Errorf("it is at %s", at)
		}
		want, err = harness.Query(ctx, db, "SELECT * FROM "+table+asOfClause(catalog.TimeText(at)))
		return err
	})
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Fatalf("the copy of %s has %d rows, which differ from the table's %d", table, len(got), len(want))
	}
}

func mustFollow(t *testing.T, c *client.Client, feed client.Feed) (*tableCopy, *client.Result) {
	t.Helper()
	feed.IntervalMS = 10
	r, err := c.Follow(harness.Context(t), feed)
	harness.NoError(t, err)
	t.Cleanup(r.Close)
	copied := &tableCopy{rows: map[string]int{}}
	harness.NoError(t, copied.apply(r))
	return copied, r
}

// expectEnd reads a stream to its error.
func (c *tableCopy) expectEnd(t *testing.T, r *client.Result, parts ...string) {
	t.Helper()
	var err error
	for err == nil {
		err = c.apply(r)
	}
	harness.NoError(t, harness.ContainsAll(err.Error(), parts...))
}

func TestFeedEndsWithAClearError(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c, raw := harness.Dial(t, server.Flight), sqlClient(t, server.Flight)
	harness.MustExec(t, c, `CREATE TABLE "it's" (k INT PRIMARY KEY) WITH (tablets = 2); INSERT INTO "it's" VALUES (-1)`)
	const table = `"it's"`
	start := timeNow(t, c)
	for i := range 3 {
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO %s SELECT generate_series(%d, %d)", table, 5000*i, 5000*i+4999))
	}
	count := mustPrepare(t, raw, `SELECT count(*) FROM changes('"it''s"', $1, $2)`)
	if all, none := runPrepared(t, raw, count, start, "-0s"), runPrepared(t, raw, count, "-0s", "-0s"); all != "15000" || none != "0" {
		t.Errorf("with parameters there are %s and %s changes", all, none)
	}

	copied, r := mustFollow(t, c, client.Feed{Table: table, After: start})
	if len(copied.rows) != 5000 {
		t.Errorf("the first resolved time of a backlog follows %d rows", len(copied.rows))
	}
	harness.MustExec(t, c, "ALTER TABLE "+table+" ADD v INT DEFAULT 7")
	copied.expectEnd(t, r, "55000", "columns", "have changed")

	copied, r = mustFollow(t, c, client.Feed{Table: table, Copy: true})
	harness.MustExec(t, c, "DELETE FROM "+table+" WHERE k >= 0; CREATE OR REPLACE TABLE "+table+" (k INT, v INT)")
	copied.expectEnd(t, r, "55000", "was replaced", "Copy the table again")
	if rows, _, _ := copied.state(); !slices.Equal(rows, []string{"-1,7"}) {
		t.Errorf("the copy has %d rows when its table ends", len(rows))
	}

	refused := func(feed client.Feed, parts ...string) {
		t.Helper()
		_, err := c.Follow(harness.Context(t), feed)
		harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), parts...))
	}
	refused(client.Feed{Table: table, After: catalog.TimeText(copied.resolved)}, "55000", "was replaced")
	harness.MustExec(t, c, "INSERT INTO "+table+" VALUES (1, 1)")
	behind := timeNow(t, c)
	harness.MustExec(t, c, "DELETE FROM "+table+"; VACUUM "+table)
	refused(client.Feed{Table: table, After: behind}, "55000", "changes are not available", "oldest time available", "Copy the table")
	refused(client.Feed{Table: "nothing"}, "42P01")
	refused(client.Feed{Table: "a b"}, "22023")
	refused(client.Feed{Table: table, After: "') --"}, "22007")
	refused(client.Feed{Table: table, IntervalMS: -1}, "22023")
	harness.MustExec(t, c, "BEGIN")
	refused(client.Feed{Table: table}, "25001")
	harness.MustExec(t, c, "ROLLBACK")

	copied, r = mustFollow(t, c, client.Feed{Table: table})
	var stop sync.WaitGroup
	stop.Go(server.Stop)
	copied.expectEnd(t, r, "57P03", "the gateway is stopping")
	stop.Wait()
}

// A copy of one time and the changes since fit together only if that time always means the same table.
func TestPastReadsRepeatDuringReplacements(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, t.TempDir())
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT 0 AS v")
	var readers sync.WaitGroup
	var done atomic.Bool
	stop := func() { done.Store(true); readers.Wait() }
	defer stop()
	var seen [3][]string
	for i := range seen {
		reader := harness.Dial(t, server.Flight)
		readers.Go(func() {
			for !done.Load() {
				at := catalog.TimeText(time.Now())
				rows, err := harness.Query(t.Context(), reader, "SELECT '"+at+"=' || v FROM t"+asOfClause(at))
				if err != nil {
					t.Error(err)
					return
				}
				seen[i] = append(seen[i], rows...)
			}
		})
	}
	for i := 1; i <= 60; i++ {
		harness.MustExec(t, c, fmt.Sprintf("CREATE OR REPLACE TABLE t AS SELECT %d AS v", i))
	}
	stop()
	for _, row := range slices.Concat(seen[:]...) {
		at, v, _ := strings.Cut(row, "=")
		harness.ExpectRows(t, c, "SELECT v FROM t"+asOfClause(at), v)
	}
}

// A reader goes on from the now() of its statement, so that must be the time that the statement has read.
func TestNowIsTheEndOfAReadOfThePast(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE TABLE t (k INT)")
	stamp := regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)?`)
	for _, from := range []string{"t AS OF SYSTEM TIME now()", "(SELECT * FROM t AS OF SYSTEM TIME '-0s') s", "changes('t', '-0s')"} {
		plan, err := harness.Query(harness.Context(t), c, "EXPLAIN SELECT now() FROM "+from)
		harness.NoError(t, err)
		times := stamp.FindAllString(strings.Join(plan, "\n"), -1)
		for i := range times {
			times[i] = strings.TrimRight(times[i], "0")
		}
		if !strings.Contains(plan[1], "Project") || !stamp.MatchString(plan[1]) || len(slices.Compact(times)) != 1 {
			t.Errorf("now() is not the time of the scan:\n%s", strings.Join(plan, "\n"))
		}
	}
}

func TestFeedObeysGrants(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.Refused(t, g.bob, "SELECT count(*) FROM changes('s.t', '-0s')", "42501")
	harness.MustExec(t, g.ann, "GRANT USAGE ON SCHEMA s TO bob; ALTER ROLE bob SET max_concurrent_queries = 1")
	if _, err := g.bob.Follow(harness.Context(t), client.Feed{Table: "s.t", Copy: true}); !isDenied(err) {
		t.Errorf("without SELECT: %v", err)
	}
	harness.MustExec(t, g.ann, "GRANT SELECT ON s.t TO bob")
	copied, r := mustFollow(t, g.bob, client.Feed{Table: "s.t", Copy: true})
	harness.ExpectRows(t, g.bob, "SELECT count(*) FROM s.t", "50") // The stream leaves the only slot free.
	harness.MustExec(t, g.ann, "REVOKE SELECT ON s.t FROM bob; DELETE FROM s.t")
	if copied.expectEnd(t, r, "42501"); len(copied.rows) != 50 {
		t.Errorf("the copy has %d rows after the REVOKE", len(copied.rows))
	}

	harness.MustExec(t, g.ann, "ALTER ROLE bob SUPERUSER")
	copied, r = mustFollow(t, g.bob, client.Feed{Table: "s.t"})
	harness.MustExec(t, g.ann, "ALTER ROLE bob NOSUPERUSER; INSERT INTO s.t VALUES (1, 'secret')")
	if copied.expectEnd(t, r, "28000"); len(copied.rows) != 0 {
		t.Errorf("a former superuser has got %v", copied.rows)
	}
}

func TestShellFollowsATable(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, `CREATE TABLE "a b" (k INT, due TIMESTAMPTZ) WITH (ttl = '1 day')`)
	shell := harness.Start(t, "sql", "--addr", server.Flight, "--format", "csv", "-c", `\follow "a b" '`+timeNow(t, c)+`'`)
	harness.MustExec(t, c, `INSERT INTO "a b" VALUES (7, '2000-01-01')`) // The row expires.
	var kinds []string
	for !slices.Contains(kinds, "delete") {
		select {
		case line := <-shell.Lines:
			if kind, _, _ := strings.Cut(line, ","); kind != "resolved" {
				kinds = append(kinds, kind)
			}
		case <-time.After(harness.Timeout):
			t.Fatalf("the shell has printed %q, and %s", kinds, shell.Stderr.String())
		}
	}
	if !slices.Equal(kinds, []string{"_change", "insert", "delete"}) {
		t.Errorf("the shell has printed %q", kinds)
	}
	harness.NoError(t, shell.Cmd.Process.Signal(syscall.SIGINT))
	shell.AwaitLog(`to go on: \follow "a b" '2`)
}

// TestFollowerRebuildsTables follows a table with a key and one without, while transactions change
// both and the cluster splits, merges, moves, compacts and loses processes.
func TestFollowerRebuildsTables(t *testing.T) {
	testtier.LongSequential(t)
	cluster := harness.StartClusterOf(t, 4, 2)
	cluster.AwaitAll()
	gateways := []*client.Client{harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])}
	db := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, db, 4)
	harness.MustExec(t, db, `CREATE TABLE keyed (k BIGINT PRIMARY KEY, n BIGINT, pad TEXT) WITH (tablets = 2); CREATE TABLE bag (n BIGINT);
		INSERT INTO keyed SELECT i, 0, 'p' || i FROM generate_series(1, 30000) i; INSERT INTO bag SELECT i % 50 FROM generate_series(1, 3000) i`)

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	copies := map[string]*tableCopy{"keyed": {rows: map[string]int{}}, "bag": {rows: map[string]int{}}}
	var resumes atomic.Int64
	for table, copied := range copies {
		running.Go(func() {
			for i := 1; ctx.Err() == nil; i++ {
				err := copied.follow(ctx, gateways[i%2], table)
				if _, broken := err.(errBrokenFeed); broken || harness.SQLState(err) == "55000" || strings.HasPrefix(harness.SQLState(err), "XX") {
					t.Errorf("following %s: %v", table, err)
					return
				}
				resumes.Add(1)
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	var paused sync.RWMutex
	for seed := range uint64(2) {
		running.Go(func() {
			for rng := rand.New(rand.NewPCG(seed, 1)); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				k, n := rng.IntN(31000), rng.IntN(50)
				statement := []string{
					fmt.Sprintf("INSERT INTO keyed SELECT i, %d, 'new' FROM generate_series(%d, %[2]d + 20) i ON CONFLICT (k) DO UPDATE SET n = excluded.n", n, k),
					fmt.Sprintf("DELETE FROM keyed WHERE k BETWEEN %d AND %[1]d + 10", k),
					fmt.Sprintf("WITH moved AS (DELETE FROM keyed WHERE k %% 5000 = %d RETURNING k) INSERT INTO bag SELECT k %% 50 FROM moved", k%5000),
					fmt.Sprintf("UPDATE keyed SET n = n + 1 WHERE k %% 1000 = %d", k%1000),
					fmt.Sprintf("UPDATE bag SET n = %d WHERE n = %d", k%50, n),
					fmt.Sprintf("INSERT INTO bag VALUES (%d), (%[1]d)", n),
				}[rng.IntN(6)]
				paused.RLock()
				_, _ = gateways[seed].Exec(ctx, statement) // Any outcome will do, because the copy is compared with the table.
				paused.RUnlock()
			}
		})
	}
	// step lets the followers see more changes, and compares.
	step := func(what string) {
		t.Helper()
		for table, copied := range copies {
			_, _, before := copied.state()
			harness.Eventually(t, "changes of "+table+" after "+what, func(context.Context) error {
				if _, _, units := copied.state(); units < before+3 {
					return fmt.Errorf("%d resolved times had changes", units-before)
				}
				return nil
			})
			copied.awaitEqual(t, db, table)
		}
	}
	call := func(statement func() string) {
		t.Helper()
		harness.Eventually(t, "a change of the tablets", func(ctx context.Context) error {
			_, err := db.Exec(ctx, statement())
			return err
		})
	}
	step("the start")
	behind := &tableCopy{rows: map[string]int{}} // It reads all of the interval at the end, from other tablets and segments.
	rows, at, _ := copies["keyed"].state()
	for behind.resolved = at; len(rows) > 0; rows = rows[1:] {
		behind.rows[rows[0]]++
	}
	for table := range copies {
		call(func() string { return "CALL skein.split_tablet(" + tabletsOf(t, db, table)[0] + ")" })
	}
	step("the splits")
	call(func() string {
		tablet := tabletsOf(t, db, "keyed")[0]
		nodes := placement(t, db)[tablet]
		free := slices.DeleteFunc([]string{"1", "2", "3", "4"}, func(n string) bool { return slices.Contains(nodes, n) })
		return fmt.Sprintf("CALL skein.move_replica(%s, %s, %s)", tablet, nodes[0], append(free, nodes[0])[0])
	})
	step("the move")
	for i := range 2 {
		cluster.Workers[i].Kill()
		step("the kill of a worker")
		cluster.StartWorker(i)
		cluster.AwaitWorker(i)
		cluster.Gateways[1-i].Kill()
		cluster.StartGateway(1 - i)
		cluster.AwaitGateway(1 - i)
		db = harness.Dial(t, cluster.Flights[1-i])
		step("the kill of a gateway")
	}
	paused.Lock()
	resume := sync.OnceFunc(paused.Unlock)
	defer resume()
	call(func() string { return "UPDATE keyed SET n = n + 1 WHERE k % 4 <> 0" })
	harness.Eventually(t, "compaction of the idle tablets", func(ctx context.Context) error {
		var archived float64
		for _, address := range cluster.Healths[:4] {
			series, _ := scrape(ctx, address)
			archived += series["skein_store_history_bytes"]
		}
		if archived < 300_000 { // less than three replicas of the updated rows
			return fmt.Errorf("history segments have %v bytes", archived)
		}
		return nil
	})
	resume()
	call(func() string { // A merge needs tablets on the same nodes, as those of a split are at first.
		_, _ = db.Exec(ctx, "CALL skein.split_tablet("+tabletsOf(t, db, "keyed")[0]+")")
		return "CALL skein.merge_tablets(" + strings.Join(tabletsOf(t, db, "keyed")[:2], ", ") + ")"
	})
	step("compaction and a merge")
	if resumes.Load() < 4 {
		t.Errorf("the followers have resumed %d times", resumes.Load())
	}
	running.Go(func() {
		if err := behind.follow(ctx, db, "keyed"); ctx.Err() == nil {
			t.Errorf("catching up: %v", err)
		}
	})
	behind.awaitEqual(t, db, "keyed")
}
