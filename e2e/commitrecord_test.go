package e2e

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/retention"
	"skein/internal/cli/client"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

// halfCommit is a cluster with an acknowledged transaction that has inserted row 0 into the
// tables a and b. The worker of b was killed when the commit was on its way there.
type halfCommit struct {
	*harness.Cluster
	c       *client.Client
	workers *harness.Watcher
	away    int // the worker of b
}

// startHalfCommit runs statements at the start of that transaction.
func startHalfCommit(t *testing.T, statements ...string) *halfCommit {
	cluster, proxies := harness.StartFaultyCluster(t)
	cluster.AwaitAll()
	h := &halfCommit{Cluster: cluster, c: harness.Dial(t, cluster.Flight)}
	harness.AwaitNodes(t, h.c, harness.Workers)
	h.workers = harness.Watch(t, cluster)
	harness.MustExec(t, h.c, "CALL skein.set_setting('rebalance', 'false')") // The tests rely on where the tablets are.
	harness.MustExec(t, h.c, "CREATE TABLE a (id BIGINT PRIMARY KEY, v INTEGER) WITH (replicas = 1, history_retention = 0)")
	harness.MustExec(t, h.c, "CREATE TABLE b (id BIGINT PRIMARY KEY) WITH (replicas = 1)")
	if h.away = h.workerOf("b"); h.away == h.workerOf("a") {
		t.Fatal("both tables are on one worker")
	}
	worker := cluster.Workers[h.away]
	var killed atomic.Bool
	proxies[h.away].Arm(&faultproxy.Fault{Kind: faultproxy.Reset, Place: faultproxy.Request, AnyRequest: true, Match: func(method string, request []byte) bool {
		commits := isStep(pb.TransactRequest_COMMIT)(method, request)
		if commits {
			killed.Store(true)
			worker.Kill()
		}
		return commits
	}})
	harness.MustExec(t, h.c, "BEGIN; "+strings.Join(append(statements, "INSERT INTO a VALUES (0); INSERT INTO b VALUES (0); COMMIT"), "; "))
	if !killed.Load() {
		t.Fatal("no commit was sent to b")
	}
	h.awaitMetric("skein_worker_commit_records", 1)
	return h
}

func (h *halfCommit) workerOf(table string) int {
	node, err := strconv.Atoi(h.rows("SELECT node_id FROM skein.replicas WHERE tablet_id = " + h.tablets(table)[0])[0])
	harness.NoError(h.T, err)
	return node - 1
}

func (h *halfCommit) tablets(table string) []string {
	return h.rows("SELECT tablet_id FROM skein.tablets WHERE table_name = '" + table + "'")
}

func (h *halfCommit) rows(query string) []string {
	rows, err := harness.Query(harness.Context(h.T), h.c, query)
	harness.NoError(h.T, err)
	return rows
}

// awaitMetric waits until the sum of a gauge over the running workers has a value.
func (h *halfCommit) awaitMetric(name string, want float64) {
	h.T.Helper()
	harness.Eventually(h.T, name, func(ctx context.Context) error {
		sum := 0.0
		for i := range h.Workers {
			if i == h.away {
				continue
			}
			series, err := scrape(ctx, h.Healths[i])
			if err != nil {
				return err
			}
			sum += series[name]
		}
		if sum != want {
			return fmt.Errorf("it is %v, not %v", sum, want)
		}
		return nil
	})
}

// finish restarts the worker of b, which must get its row and so free the commit record.
func (h *halfCommit) finish() {
	h.awaitMetric("skein_worker_commit_records", 1)
	h.StartWorker(h.away)
	h.AwaitWorker(h.away)
	h.away = -1
	h.awaitMetric("skein_worker_commit_records", 0)
	harness.AwaitAnswer(h.T, h.c, "SELECT count(*) FROM b", "1")
}

func TestCommitOutlivesItsPrimaryTable(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	h := startHalfCommit(t)
	harness.MustExec(t, h.c, "TRUNCATE a")
	harness.MustExec(t, h.c, "INSERT INTO a VALUES (1), (2)")
	harness.MustExec(t, h.c, "DROP TABLE a")
	h.awaitMetric("skein_worker_dropped_tablets", 0)
	h.finish()
}

// The restarted worker has the row only as prepared, and its resolver would wait for some seconds.
func TestARestartedParticipantKnowsAcknowledgedKeys(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	h := startHalfCommit(t)
	h.StartWorker(h.away)
	h.AwaitWorker(h.away)
	harness.AwaitAnswer(t, h.c, "SELECT count(leader_node) FROM skein.tablets WHERE table_name = 'b'", "1")
	harness.MustExec(t, h.c, "BEGIN")
	harness.Refused(t, h.c, "INSERT INTO b VALUES (0)", "23505")
}

func TestCommitOutlivesSplitMergeAndRewrite(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	h := startHalfCommit(t)
	harness.MustExec(t, h.c, "INSERT INTO a VALUES (1), (2)")
	harness.MustExec(t, h.c, "CALL skein.split_tablet("+h.tablets("a")[0]+")")
	harness.MustExec(t, h.c, "CALL skein.merge_tablets("+strings.Join(h.tablets("a"), ", ")+")")
	harness.MustExec(t, h.c, "ALTER TABLE a ALTER COLUMN v TYPE TEXT")
	h.awaitMetric("skein_worker_dropped_tablets", 0)
	h.finish()
	harness.ExpectRows(t, h.c, "SELECT id FROM a ORDER BY id", "0", "1", "2")
}

func TestCommitOfTheMetaGroupWaitsForItsParticipant(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	startHalfCommit(t, "CREATE VIEW one AS SELECT 1 AS n").finish()
}

func TestCommitOutlivesTheHistoryOfItsPrimary(t *testing.T) {
	testtier.LongSequential(t)
	h := startHalfCommit(t)
	began, tablets := time.Now(), h.tablets("a")[0]
	named := func(attempt string) error {
		schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
		batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(`[{"id": -1}]`))
		harness.NoError(t, err)
		defer batch.Release()
		rows, err := array.NewRecordReader(schema, []arrow.RecordBatch{batch})
		harness.NoError(t, err)
		defer rows.Release()
		_, err = h.c.IngestWithOptions(harness.Context(t), client.Table{Name: "a"}, client.Append, map[string]string{
			"skein.write_id": "once", "skein.write_attempt": attempt, "skein.write_tablets": tablets,
			"skein.write_age_ms": fmt.Sprint(time.Since(began).Milliseconds()),
		}, rows)
		return err
	}
	harness.NoError(t, named("0"))

	// Most transactions are aborts that go straight to the worker, because those cost far less.
	const inserts = 1000
	primary, err := strconv.ParseUint(tablets, 10, 64)
	harness.NoError(t, err)
	worker := h.workers.Conns[h.workerOf("a")]
	var next atomic.Int64
	writers, ctx := errgroup.WithContext(t.Context())
	for range 64 {
		writers.Go(func() (err error) {
			for id := next.Add(1); id <= int64(retention.TabletOutcomes) && err == nil; id = next.Add(1) {
				if id <= inserts {
					_, err = h.c.Exec(ctx, fmt.Sprintf("INSERT INTO a VALUES (%d)", id))
					continue
				}
				abort := &pb.TransactRequest{Step: pb.TransactRequest_ABORT, TransactionId: fmt.Sprint("filler ", id), TabletId: primary}
				abort.Authorization, err = h.workers.Authority.Sign(flightproto.Claims{Subject: abort.TransactionId, Expires: time.Now().Add(time.Minute)})
				if err == nil {
					_, err = worker.Transact(ctx, abort)
				}
			}
			return err
		})
	}
	harness.NoError(t, writers.Wait())
	if err := named("1"); harness.SQLState(err) != "55000" {
		t.Errorf("a named write whose outcome is evicted: %v", err)
	}
	h.finish()
	harness.ExpectRows(t, h.c, "SELECT count(*) FROM a", fmt.Sprint(inserts+2))
}
