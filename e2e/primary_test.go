package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/flightproto/pb"
	"skein/internal/cli/client"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

// The table with one replica is the oldest, and is written first.
func TestOutcomeIsKeptInTheBestReplicatedTable(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster, proxies := harness.StartFaultyCluster(t)
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE scratch (id bigint PRIMARY KEY) WITH (replicas = 1)")
	harness.MustCreate(t, c, "CREATE TABLE pair (id bigint) WITH (replicas = 2)")
	harness.MustCreate(t, c, "CREATE TABLE orders (id bigint PRIMARY KEY REFERENCES scratch ON DELETE CASCADE) WITH (replicas = 3)")
	harness.MustCreate(t, c, "CREATE TABLE everywhere (id bigint) WITH (replicas = 'all')")
	co := coordinator{t, harness.Watch(t, cluster)}
	var mu sync.Mutex
	var primaries []uint64
	for _, p := range proxies {
		p.Arm(&faultproxy.Fault{AnyRequest: true, Match: func(method string, request []byte) bool {
			mu.Lock()
			defer mu.Unlock()
			if r := stepIn(method, request); r.GetStep() == pb.TransactRequest_PREPARE {
				primaries = append(primaries, r.GetPrimaryTabletId())
			}
			return false
		}})
	}
	for _, write := range []struct{ primary, statements string }{
		{"orders", "BEGIN; INSERT INTO scratch VALUES (1); INSERT INTO pair VALUES (1); INSERT INTO orders VALUES (1); COMMIT"},
		{"pair", "BEGIN; INSERT INTO scratch VALUES (2); INSERT INTO pair VALUES (2); COMMIT"},
		{"everywhere", "BEGIN; INSERT INTO pair VALUES (3); INSERT INTO everywhere VALUES (3); COMMIT"},
		{"orders", "BEGIN; INSERT INTO scratch FROM generate_series(10, 40000); INSERT INTO orders FROM generate_series(10, 40000); COMMIT"},
		{"pair", "WITH s AS (INSERT INTO scratch VALUES (4) RETURNING id) INSERT INTO pair SELECT id FROM s"},
		{"orders", "DELETE FROM scratch WHERE id = 1"},
	} {
		harness.MustExec(t, c, write.statements)
		_, want := co.ids(write.primary)
		mu.Lock()
		if got := slices.Compact(primaries); !slices.Equal(got, []uint64{want}) {
			t.Errorf("%s has the primaries %v, and %s has tablet %d", write.statements, got, write.primary, want)
		}
		primaries = nil
		mu.Unlock()
	}
}

// onLeaderOf returns a coordinator that talks to the leader of a table's only tablet, and the position of that worker.
func (co coordinator) onLeaderOf(c *client.Client, table string) (_ coordinator, worker int) {
	harness.Eventually(co.t, "a leader", func(ctx context.Context) error {
		node, err := c.Ask(ctx, fmt.Sprintf("SELECT leader_node FROM skein.tablets WHERE table_name = '%s'", table))
		if err == nil {
			worker, err = strconv.Atoi(node)
		}
		return err
	})
	workers := *co.workers
	workers.Conns = workers.Conns[worker-1:]
	return coordinator{co.t, &workers}, worker - 1
}

// A gateway of release 0.6 can choose such a primary.
func TestStatementsBehindADeadPrimaryNameIt(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE scratch (id bigint) WITH (replicas = 1)")
	blocked := map[string][]string{
		"orders": {
			"SELECT count(*) FROM orders", "SELECT * FROM orders WHERE id = 1", "SELECT (SELECT max(id) FROM orders), count(*) FROM free",
			"UPDATE orders SET id = 2", "INSERT INTO free SELECT * FROM orders", "TRUNCATE orders", "INSERT INTO orders VALUES (1)",
			"INSERT INTO orders VALUES (1) ON CONFLICT DO NOTHING", "INSERT INTO orders FROM generate_series(1, 50000)",
			"BEGIN; INSERT INTO orders VALUES (1); COMMIT",
		},
		"altered": {"ALTER TABLE altered ADD CHECK (id > 0)"},
	}
	for _, table := range []string{"orders", "altered", "free"} {
		harness.MustCreate(t, c, "CREATE TABLE "+table+" (id bigint PRIMARY KEY) WITH (tablets = 1)")
	}
	co := coordinator{t, harness.Watch(t, cluster)}
	_, primary := co.ids("scratch")
	_, dead := co.onLeaderOf(c, "scratch")
	cluster.Workers[dead].Kill()
	live := *co.workers
	live.Conns = slices.Delete(slices.Clone(live.Conns), dead, dead+1)
	for table := range blocked {
		harness.MustExec(t, c, "INSERT INTO "+table+" VALUES (-1); DELETE FROM "+table) // It has a leader afterwards.
		coordinator{t, &live}.prepare("txn", table, 1, primary)
	}
	expectCause := func(table, statement string) {
		_, err := harness.Dial(t, cluster.Flight).Exec(harness.Context(t), statement)
		cause := fmt.Sprintf("tablet %d of table public.scratch on worker %d", primary, dead+1)
		if err := harness.ContainsAll(fmt.Sprint(err), "08006", "table public."+table+" waits", cause, "Start that worker"); err != nil {
			t.Errorf("%s: %v", statement, err)
		}
	}
	expectCause("orders", blocked["orders"][0]) // Before that, a write of the key gets 40001.
	var all sync.WaitGroup
	for table, statements := range blocked {
		all.Go(func() {
			for _, statement := range statements {
				expectCause(table, statement)
			}
		})
	}
	all.Wait()
	harness.MustExec(t, c, "INSERT INTO orders VALUES (7)")
	cluster.StartWorker(dead)
	harness.Until(t, c, "SELECT id FROM orders", "7")
}

// awaitCheckOf waits until the check of a table returns all of some texts.
func awaitCheckOf(t *testing.T, c *client.Client, table string, texts ...string) {
	t.Helper()
	harness.Eventually(t, "the check of "+table, func(ctx context.Context) error {
		rows, err := harness.Query(ctx, c, "CALL skein.check_consistency('"+table+"')")
		if err != nil {
			return err
		}
		return harness.ContainsAll(fmt.Sprint(rows), texts...)
	})
}

func TestSearchForPartialCommitsNamesAnUnreadTablet(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE scratch (id bigint) WITH (replicas = 1, tablets = 1)")
	harness.MustCreate(t, c, "CREATE TABLE orders (id bigint) WITH (tablets = 1)")
	harness.MustExec(t, c, "BEGIN; INSERT INTO scratch VALUES (1); INSERT INTO orders VALUES (1); COMMIT")
	_, dead := coordinator{t, harness.Watch(t, cluster)}.onLeaderOf(c, "scratch")
	cluster.Workers[dead].Kill()
	awaitCheckOf(t, c, "orders", ",incomplete,", "the search for partial commits is incomplete", "of public.scratch answers")
	cluster.StartWorker(dead)
	harness.AwaitConsistent(t, c)
}

func TestCheckReportsPartialCommits(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	for _, table := range []string{"orders", "items", "other"} {
		harness.MustCreate(t, c, "CREATE TABLE "+table+" (id bigint PRIMARY KEY) WITH (tablets = 1)")
	}
	co := coordinator{t, harness.Watch(t, cluster)}
	_, primary := co.ids("orders")
	commitOnlyOrder := func(txn string, id int64) {
		at := max(co.prepare(txn, "orders", id, primary), co.prepare(txn, "items", id, primary))
		co.step("items", &pb.TransactRequest{Step: pb.TransactRequest_ABORT, TransactionId: txn})
		co.step("orders", &pb.TransactRequest{Step: pb.TransactRequest_COMMIT, TransactionId: txn, CommitTimestamp: at})
	}
	at := max(co.prepare("late", "orders", 0, primary), co.prepare("late", "items", 0, primary))
	co.step("items", &pb.TransactRequest{Step: pb.TransactRequest_COMMIT, TransactionId: "late", CommitTimestamp: at + 1})
	co.step("orders", &pb.TransactRequest{Step: pb.TransactRequest_COMMIT, TransactionId: "late", CommitTimestamp: at})
	harness.AwaitConsistent(t, c)
	awaitCheckOf(t, c, "items", ",consistent,", "commits at different timestamps: 1", "no rows are missing")
	harness.Until(t, c, integrityFaults, "none")
	commitOnlyOrder("first", 1)

	var out string
	harness.Eventually(t, "the finding", func(context.Context) error {
		stdout, _, code := harness.Command(t, "", "admin", "check-consistency", "items", "--format", "csv", "--addr", cluster.Flight)
		out = fmt.Sprint(stdout, "exit ", code)
		return harness.ContainsAll(out, "inconsistent", "public.orders has committed transaction first", "public.items has aborted it", fmt.Sprint("exit ", harness.ExitDamaged))
	})
	harness.MustExec(t, c, "CALL skein.set_setting('consistency_check_interval', '0')")
	cluster.StopAll()
	cluster.StartAll()
	cluster.AwaitAll()
	c = harness.Dial(t, cluster.Flight)
	harness.Until(t, c, "SELECT status, value FROM skein.health WHERE name = 'consistency'", "critical,2")
	awaitMetricLine(t, cluster.Healths[harness.Workers], "skein_cluster_inconsistent_groups 2")

	harness.Refused(t, c, "CALL skein.set_setting('ignore_partial_commits_until', 'yesterday')", "22023")
	last := regexp.MustCompile(` to (\S+Z);`).FindStringSubmatch(out)[1]
	harness.MustExec(t, c, "INSERT INTO items VALUES (1); CALL skein.set_setting('ignore_partial_commits_until', '"+last+"')")
	harness.AwaitConsistent(t, c)
	harness.Until(t, c, integrityFaults, "none")
	awaitMetricLine(t, cluster.Healths[harness.Workers], "skein_cluster_inconsistent_groups 0")

	co = coordinator{t, harness.Watch(t, cluster)}
	commitOnlyOrder("second", 2)
	harness.MustExec(t, c, "CALL skein.set_setting('consistency_check_interval', '1s')")
	harness.Until(t, c, integrityFaults, "consistency:critical")
	harness.MustExec(t, c, "DROP TABLE orders, items")
	harness.Until(t, c, integrityFaults, "none")
}
