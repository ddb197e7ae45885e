package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// hangLoad is a script that one session runs several times. In its statements, @ stands for a table of
// its own with the columns id and v, and # for the number of the run. Each run adds to the sum of v.
type hangLoad struct {
	name string
	rows int // that the table has at first
	// before runs while all workers answer, and script once one may have stopped.
	before, script string
	adds           int
}

const largeWrite = 40_000 // rows, which a gateway streams

var hangLoads = []hangLoad{
	{name: "one_tablet", script: "INSERT INTO @ VALUES (#, 1); INSERT INTO @ VALUES (10 + #, 1); INSERT INTO @ VALUES (20 + #, 1)", adds: 3},
	{name: "inserts", script: "INSERT INTO @ VALUES (#, 1), (10 + #, 1), (20 + #, 1), (30 + #, 1), (40 + #, 1), (50 + #, 1)", adds: 6},
	{name: "updates", rows: 30, script: "UPDATE @ SET v = v + 1", adds: 30},
	{name: "upserts", rows: 30, script: "INSERT INTO @ SELECT g, 1 FROM generate_series(1, 30) g ON CONFLICT (id) DO UPDATE SET v = @.v + 1", adds: 30},
	{name: "locks", rows: 30, before: "BEGIN", script: "SELECT * FROM @ FOR UPDATE; UPDATE @ SET v = v + 1; COMMIT", adds: 30},
	{name: "table_locks", rows: 30, before: "BEGIN", script: "LOCK TABLE @; UPDATE @ SET v = v + 1; COMMIT", adds: 30},
	{name: "commits", rows: 30, before: "BEGIN; UPDATE @ SET v = v + 1", script: "COMMIT", adds: 30},
	{name: "rollbacks", rows: 30, before: "BEGIN; SAVEPOINT s; UPDATE @ SET v = v + 1", script: "ROLLBACK TO s; ROLLBACK"},
	{name: "keys", script: "INSERT INTO @ VALUES (#, 1); INSERT INTO child (parent) VALUES (#)", adds: 1},
	{name: "joins", rows: 1000, script: "SELECT count(*) FROM @ a JOIN @ b ON a.id = b.v"},
	{name: "definitions", rows: 30, script: "ALTER TABLE @ ADD c# int; CREATE UNIQUE INDEX ON @ (c#); CREATE OR REPLACE TABLE copied AS SELECT * FROM @"},
	{name: "between_workers", script: "INSERT INTO @ SELECT 1000 * # + id, 1 FROM joins", adds: 1000},
	{name: "large_commits", rows: largeWrite, before: "BEGIN; UPDATE @ SET v = v + 1", script: "COMMIT", adds: largeWrite},
}

func (l hangLoad) run(ctx context.Context, conn *client.Client, script string, run int) error {
	for statement := range strings.SplitSeq(strings.NewReplacer("@", l.name, "#", fmt.Sprint(run)).Replace(script), "; ") {
		if statement == "" {
			continue
		}
		if _, err := harness.Query(ctx, conn, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// ingestInTwo ingests two large batches with v = 1, and calls between in between.
func ingestInTwo(ctx context.Context, conn *client.Client, table string, between func()) error {
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "v", Type: arrow.PrimitiveTypes.Int64}}, nil)
	rows := array.ReaderFromIter(schema, func(yield func(arrow.RecordBatch, error) bool) {
		b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
		defer b.Release()
		for id := range int64(2 * largeWrite) {
			b.Field(0).(*array.Int64Builder).Append(id)
			b.Field(1).(*array.Int64Builder).Append(1)
			if (id+1)%largeWrite == 0 && !yield(b.NewRecordBatch(), nil) {
				return
			}
			if id+1 == largeWrite {
				between()
			}
		}
	})
	defer rows.Release()
	_, err := conn.Ingest(ctx, client.Table{Name: table}, client.Append, rows)
	return err
}

func TestStatementsGoOnBesideAFrozenWorker(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	c := harness.StartCluster(t)
	runBesideAHungWorker(t, c, func(worker int, hangs bool) {
		signal := syscall.SIGCONT
		if hangs {
			signal = syscall.SIGSTOP
		}
		harness.NoError(t, c.Workers[worker].Cmd.Process.Signal(signal))
	})
}

func TestStatementsGoOnBesideACutOffWorker(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	workers, gateway := []string{workerName(0), workerName(1), workerName(2)}, []string{gatewayName(0)}
	for name, peers := range map[string][]string{"from all": slices.Concat(workers, gateway), "from the gateway": gateway, "from the workers": workers} {
		t.Run(name, func(t *testing.T) {
			f := newChaosFleet(t, harness.Workers)
			runBesideAHungWorker(t, f.Cluster, func(worker int, hangs bool) {
				change := f.links.Mend
				if hangs {
					change = f.links.Cut
				}
				for _, peer := range peers {
					change(workerName(worker), peer)
					change(peer, workerName(worker))
				}
			})
		})
	}
}

// runBesideAHungWorker checks that every statement succeeds while a worker hangs. The worker then returns
// and reads the calls that were given up, and each write is still there exactly once.
func runBesideAHungWorker(t *testing.T, c *harness.Cluster, set func(worker int, hangs bool)) {
	c.AwaitAll()
	admin := harness.Dial(t, c.Flight)
	harness.AwaitNodes(t, admin, harness.Workers)
	for _, l := range append([]hangLoad{{name: "ingests"}}, hangLoads...) {
		harness.MustExec(t, admin, fmt.Sprintf("CREATE TABLE %s (id bigint PRIMARY KEY, v bigint) WITH (tablets = 3)", l.name))
		harness.MustExec(t, admin, fmt.Sprintf("INSERT INTO %s SELECT g, 0 FROM generate_series(1, %d) g", l.name, l.rows))
	}
	harness.MustExec(t, admin, "CREATE TABLE child (id bigserial PRIMARY KEY, parent bigint UNIQUE REFERENCES keys) WITH (tablets = 3)")

	const runs = 2 // one while the worker is frozen, and one after
	var ready, avoided, all sync.WaitGroup
	frozen, woken := make(chan struct{}), make(chan struct{})
	ready.Add(len(hangLoads))
	avoided.Add(len(hangLoads) + 1)
	for _, l := range hangLoads {
		conn, ctx := harness.Dial(t, c.Flight), harness.Context(t)
		all.Go(func() {
			err := l.run(ctx, conn, l.before, 1)
			ready.Done()
			<-frozen
			began := time.Now()
			err = errors.Join(err, l.run(ctx, conn, l.script, 1))
			t.Logf("%s took %.1f s", l.name, time.Since(began).Seconds())
			avoided.Done()
			<-woken
			if err = errors.Join(err, l.run(ctx, conn, l.before, 2), l.run(ctx, conn, l.script, 2)); err != nil {
				t.Errorf("%s: %v", l.name, err)
			}
		})
	}
	ready.Wait()
	loader, loading := harness.Dial(t, c.Flight), harness.Context(t)
	all.Go(func() {
		defer avoided.Done()
		if err := ingestInTwo(loading, loader, "ingests", func() { <-frozen }); err != nil {
			t.Errorf("the ingest: %v", err)
		}
	})
	victim := awaitUpload(t, c)
	set(victim, true)
	close(frozen)
	avoided.Wait()
	set(victim, false)
	close(woken)
	all.Wait()

	harness.Until(t, admin, "SELECT count(*) FROM skein.nodes WHERE reachable", fmt.Sprint(harness.Workers))
	for _, l := range hangLoads {
		harness.ExpectRows(t, admin, "SELECT sum(v)::bigint FROM "+l.name, fmt.Sprint(runs*l.adds))
	}
	harness.ExpectRows(t, admin, "SELECT count(*) FROM ingests", fmt.Sprint(2*largeWrite))
	harness.ExpectRows(t, admin, "SELECT count(*) FROM child", fmt.Sprint(runs))
}

// awaitUpload returns a worker that has a write open.
func awaitUpload(t *testing.T, c *harness.Cluster) (worker int) {
	watcher := harness.Watch(t, c)
	harness.Eventually(t, "a worker receives rows", func(ctx context.Context) error {
		envelope, err := watcher.Sign(flightproto.Claims{Subject: flightproto.SubjectStatus, Expires: time.Now().Add(time.Minute)})
		if err != nil {
			return err
		}
		for i, conn := range watcher.Conns {
			if status, err := conn.Status(ctx, envelope); err == nil && status.Writes > 0 {
				worker = i
				return nil
			}
		}
		return errors.New("no write is open")
	})
	return worker
}
