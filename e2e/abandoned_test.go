package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/protobuf/proto"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

// A gateway that is killed leaves fragments that it has started and not pulled. The
// workers drop them when their lease has run out; those that were read end with
// the gateway's connections.
func TestFragmentsOfAKilledGatewayAreSwept(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const lease = 8 * time.Second
	cluster, proxies := harness.StartFaultyCluster(t, "--fragment-lease", lease.String())
	c := harness.Dial(t, cluster.Flight)
	spreadTables(t, c)
	harness.MustExec(t, c, "SET disabled_rules = few_workers") // A short query would start in a pull session.
	w := harness.Watch(t, cluster)
	ctx := harness.Context(t)
	w.Await(ctx, "getting idle", harness.AllIdle)
	// The first pull from each worker never gets there.
	for _, p := range proxies {
		p.Arm(&faultproxy.Fault{Kind: faultproxy.Drop, Place: faultproxy.Request, Match: isPull})
	}
	failed := make(chan error, 1)
	go func() {
		_, err := harness.Query(ctx, c, spread("SELECT id, k FROM F ORDER BY k, id", "cut"))
		failed <- err
	}()
	// Those that lead the tablets run fragments: one worker, two or all.
	held := 0
	w.Await(ctx, "fragments are started and no pull gets there", func(busy, _ int, _ int64) bool {
		fired := 0
		for _, p := range proxies {
			fired += p.Fired()
		}
		held = busy
		return busy > 0 && fired == busy
	})
	began := time.Now()
	cluster.Gateways[0].Kill()
	if err := <-failed; err == nil {
		t.Error("the client of a killed gateway got an answer")
	}
	// Another worker's fragment may have started between that count and the kill.
	if busy, _, _ := w.Fragments(ctx); busy < held {
		t.Errorf("%d workers of %d held on to unread fragments", busy, held)
	}
	took := w.Await(ctx, "the lease runs out", harness.AllIdle)
	t.Logf("idle %s after the gateway was killed", time.Since(began).Round(time.Millisecond))
	if took > lease+10*time.Second {
		t.Errorf("fragments were swept after %s only", took)
	}
}

// isPull matches the calls that pull rows.
func isPull(method string, _ []byte) bool { return method == "DoGet" }

// isAction matches an action by its name.
func isAction(name string) func(string, []byte) bool {
	return func(method string, request []byte) bool {
		action := &flight.Action{}
		return method == "DoAction" && proto.Unmarshal(request, action) == nil && action.GetType() == name
	}
}

// withFragmentPerTablet makes the fragments of a session's queries independent of where the leaders are.
func withFragmentPerTablet(t *testing.T, c *client.Client) *client.Client {
	if _, err := c.Exec(harness.Context(t), "SET disabled_rules = worker_fragments"); err != nil {
		t.Error(err)
	}
	return c
}

// What a gateway may run at a time is taken by a statement whose client does not
// read: another one waits for it, is refused when it has waited long enough, and
// runs as soon as there is room.
func TestAdmission(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const wait = 3 * time.Second
	c := harness.StartCluster(t)
	setup := harness.Dial(t, c.Flight)
	cancelTables(t, setup, len(c.Members))
	var workers []string
	for _, conn := range harness.Watch(t, c).Conns {
		workers = append(workers, conn.Address())
	}
	narrow := harness.FreePorts(t, 1)[0]
	harness.Start(t, "gateway", "--workers", strings.Join(workers, ","), "--flight", narrow, "--http", "", "--log-level", "warn",
		"--max-fragments", "12", "--admission-queue", "1", "--admission-wait", wait.String())
	conn := harness.Dial(t, narrow)
	harness.Eventually(t, "reaching the narrow gateway", func(ctx context.Context) error {
		_, err := harness.Query(ctx, conn, "SELECT count(*) FROM a")
		return err
	})
	dial := func() *client.Client { return withFragmentPerTablet(t, harness.Dial(t, narrow)) }
	conn = dial()
	const count = "SELECT count(*) FROM a"
	ctx := harness.Context(t)
	// More fragments than there may be are never admitted.
	if _, err := harness.Query(ctx, conn, "SELECT count(*) FROM a UNION ALL SELECT count(*) FROM b UNION ALL SELECT id FROM a"); err == nil ||
		!strings.Contains(err.Error(), "53400") || !strings.Contains(err.Error(), "max_query_fragments") {
		t.Errorf("a statement of 18 fragments: %v", err)
	}
	held, err := conn.Run(ctx, shapes["scan"]+" WHERE y.id < 8000") // a broadcast join of 12 fragments
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	if b, err := held.Next(); err != nil || b == nil {
		t.Fatalf("first rows %v, error %v", b, err)
	}
	// Of two more one waits, in vain, and the other one finds the queue full.
	began := time.Now()
	waited := make(chan error, 2)
	for range 2 {
		go func() {
			_, err := harness.Query(ctx, dial(), count)
			waited <- err
		}()
	}
	for _, limit := range []string{"admission_queue", "admission_wait"} {
		if err := <-waited; err == nil || !strings.Contains(err.Error(), "53400") || !strings.Contains(err.Error(), limit) {
			t.Errorf("a statement more, by %s: %v", limit, err)
		}
	}
	if took := time.Since(began); took < wait {
		t.Errorf("the one that waited was refused after %s", took)
	}
	// With room again the next one runs.
	go func() {
		_, err := harness.Query(ctx, dial(), count)
		waited <- err
	}()
	// What needs no worker is not held up, so that it can be seen what is.
	harness.Eventually(t, "it is there", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, conn, "SELECT query_id FROM skein.queries WHERE statement = '"+count+"'")
		if err == nil && len(rows) != 1 {
			err = fmt.Errorf("%d statements are", len(rows))
		}
		return err
	})
	held.Close()
	if err := <-waited; err != nil {
		t.Errorf("a statement with room for it: %v", err)
	}
}

// A worker takes as many fragments as its settings say. Queries that have no room are
// refused once they were tried again for a while.
func TestWorkerHasRoomForSoManyFragments(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 1)
	f.WorkerArgs[0] = append(f.WorkerArgs[0], "--max-fragments", "2")
	f.StartAll()
	f.AwaitAll()
	c := withFragmentPerTablet(t, harness.Dial(t, f.Flights[0]))
	harness.MustExec(t, c, "CREATE TABLE n (id BIGINT PRIMARY KEY) PARTITION BY HASH (id) WITH (tablets = 3, replicas = 1)")
	harness.MustExec(t, c, "INSERT INTO n VALUES (1), (2), (3)")
	if got, err := harness.Query(harness.Context(t), c, "SELECT id FROM n WHERE id = 2"); err != nil || !slices.Equal(got, []string{"2"}) {
		t.Errorf("one fragment: %q, %v", got, err)
	}
	if _, err := harness.Query(harness.Context(t), c, "SELECT id FROM n"); harness.SQLState(err) != "53400" || !strings.Contains(err.Error(), "max_fragments") {
		t.Errorf("three fragments: %v", err)
	}
}
