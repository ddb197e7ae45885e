package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

var rollingRounds = flag.Int("rolling.rounds", 1, "how often TestRollingRestart restarts all processes")

// rollingTable is what clients work on while processes restart.
const rollingTable = `CREATE TABLE IF NOT EXISTS counters (client BIGINT, slot BIGINT, n BIGINT NOT NULL, PRIMARY KEY (client, slot))
	PARTITION BY HASH (client, slot) WITH (tablets = 4, replicas = 3)`

// farBehind is for how long another gateway may not see a commit: the two seconds
// that leases of reads reach ahead, and what the machine takes.
const farBehind = 4 * time.Second

// rollingSlots are the rows of each client.
const rollingSlots = 8

// rollingClient writes, reads back, aggregates and ingests until stop, and
// returns how many statements that were. Every one must succeed, at the second
// gateway if the first is away, and reads must see what was written before: at once,
// or within farBehind of a move to the other gateway, which may be behind for so long
// after leaders have changed.
func rollingClient(ctx context.Context, g *anyGateway, id int, stop <-chan struct{}) (done int, slowest time.Duration, err error) {
	var moved time.Time
	statement := func(text string) (rows []string, err error) {
		began, moves := time.Now(), g.moves
		err = g.do(ctx, func(ctx context.Context, c *client.Client) error {
			rows, err = harness.Query(ctx, c, text)
			return err
		})
		if g.moves > moves {
			moved = time.Now()
		}
		done++
		slowest = max(slowest, time.Since(began))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", text, err)
		}
		return rows, nil
	}
	expect := func(text, want string) error {
		for {
			began := time.Now()
			rows, err := statement(text)
			if err != nil || len(rows) == 1 && rows[0] == want {
				return err
			}
			if began.Sub(moved) > farBehind {
				return fmt.Errorf("%s: %v instead of %s", text, rows, want)
			}
		}
	}
	total := 0
	var last [rollingSlots]int
	for n := 1; ; n++ {
		select {
		case <-stop:
			return done, slowest, nil
		default:
		}
		slot := n % rollingSlots
		write := fmt.Sprintf("INSERT INTO counters VALUES (%d, %d, %d) ON CONFLICT (client, slot) DO UPDATE SET n = excluded.n", id, slot, n)
		if _, err := statement(write); err != nil {
			return done, slowest, err
		}
		total += n - last[slot]
		last[slot] = n
		if err := expect(fmt.Sprintf("SELECT n FROM counters WHERE client = %d AND slot = %d", id, slot), strconv.Itoa(n)); err != nil {
			return done, slowest, err
		}
		if err := expect(fmt.Sprintf("SELECT sum(n) FROM counters WHERE client = %d", id), strconv.Itoa(total)); err != nil {
			return done, slowest, err
		}
	}
}

// TestRollingRestart restarts three workers and two gateways one after the other
// while clients work: none of their statements fails.
func TestRollingRestart(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f := harness.StartClusterOf(t, harness.Workers, 2)
	f.AwaitAll()
	harness.MustExec(t, harness.Dial(t, f.Flights[0]), rollingTable)
	const clients = 4
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(*rollingRounds)*2*harness.Timeout)
	defer cancel()
	stop := make(chan struct{})
	var all sync.WaitGroup
	var statements, moves atomic.Int64
	var slowest [clients]time.Duration
	for i := range clients {
		all.Go(func() {
			g := dialAny(f, i)
			n, slow, err := rollingClient(ctx, g, i, stop)
			statements.Add(int64(n))
			moves.Add(int64(g.moves))
			slowest[i] = slow
			if err != nil {
				t.Errorf("client %d, after %d statements: %v", i, n, err)
			}
		})
	}
	var stops []time.Duration
	for range *rollingRounds {
		for i := range f.Workers {
			began := time.Now()
			f.Workers[i].Stop()
			stops = append(stops, time.Since(began))
			f.StartWorker(i)
			f.AwaitWorker(i)
		}
		for i := range f.Gateways {
			began := time.Now()
			f.Gateways[i].Stop()
			stops = append(stops, time.Since(began))
			f.StartGateway(i)
			f.AwaitGateway(i)
		}
	}
	close(stop)
	all.Wait()
	t.Logf("%d statements, none may fail; clients went to another gateway %d times; slowest statements %v; stops took %v",
		statements.Load(), moves.Load(), slowest, stops)
	if statements.Load() < 50 || moves.Load() == 0 {
		t.Errorf("%d statements and %d moves: nothing was put to the test", statements.Load(), moves.Load())
	}
	f.StopAll()
}

func TestStoppingGatewayFinishesItsTransactions(t *testing.T) {
	t.Parallel()
	f := harness.StartClusterOf(t, 1, 2, "--grace", "2m")
	f.AwaitAll()
	open, late := harness.Dial(t, f.Flight), harness.Dial(t, f.Flight)
	harness.MustExec(t, open, "CREATE TABLE t (id BIGINT PRIMARY KEY)")
	harness.MustExec(t, open, "BEGIN")
	harness.MustExec(t, open, "INSERT INTO t VALUES (1)")
	cut, slow := harness.Dial(t, f.Flight), sessionClient(t, f.Flight)
	harness.MustExec(t, cut, "BEGIN; SELECT count(*) FROM t")
	unfetched := []*flight.FlightInfo{mustExecute(t, slow, "INSERT INTO t VALUES (5) RETURNING id"), mustExecute(t, slow, "INSERT INTO t VALUES (6); SELECT 1")}
	harness.NoError(t, f.Gateways[0].Cmd.Process.Signal(syscall.SIGTERM))
	harness.AwaitUnready(t, f.Healths[1], "stopping")
	harness.Eventually(t, "a refused BEGIN", func(ctx context.Context) error {
		_, err := late.Exec(ctx, "BEGIN")
		if err == nil {
			_, err = late.Exec(ctx, "ROLLBACK")
			return errors.Join(errors.New("it has begun"), err)
		}
		return harness.ContainsAll(err.Error(), "the gateway is stopping", "57P03")
	})
	harness.Refused(t, late, "INSERT INTO t VALUES (10)", "25P02")
	harness.MustExec(t, late, "ROLLBACK")
	harness.MustExec(t, late, "INSERT INTO t VALUES (2)")
	for _, request := range []string{"INSERT INTO t VALUES (11) RETURNING id", "INSERT INTO t VALUES (12); BEGIN; COMMIT"} {
		expectRefusal(t, late, request, "57P03")
		harness.Refused(t, late, request, "57P03")
	}
	harness.ExpectRows(t, open, "INSERT INTO t VALUES (3) RETURNING id", "3")
	harness.MustExec(t, open, "COMMIT; BEGIN; INSERT INTO t VALUES (4); COMMIT; BEGIN; INSERT INTO t VALUES (13)")
	expectRefusal(t, cut, "INSERT INTO t VALUES (7); COMMIT; BEGIN; SELECT 1", "40003", "the gateway is stopping")
	for _, info := range unfetched {
		select {
		case <-f.Gateways[0].Exited:
			t.Fatal("the gateway has stopped before the result of a committed request was fetched")
		case <-time.After(400 * time.Millisecond): // longer than the gateway lingers
		}
		if rows, err := fetched(harness.Context(t), slow, info); err != nil || rows != 1 {
			t.Errorf("fetched %d rows: %v", rows, err)
		}
	}
	<-f.Gateways[0].Exited
	harness.NoError(t, f.Gateways[0].Err)
	other := harness.Dial(t, f.Flights[1])
	harness.ExpectRows(t, other, "SELECT id FROM t ORDER BY id", "1", "2", "3", "4", "5", "6", "7")
	harness.ExpectRows(t, other, "SELECT role, state FROM skein.versions ORDER BY role", "gateway,current", "worker,current")
}

func TestWorkerIsReadyWhenItHasCaughtUp(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f := harness.StartCluster(t)
	f.AwaitAll()
	c := harness.Dial(t, f.Flight)
	harness.MustCreate(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY, text TEXT) WITH (tablets = 3, replicas = 3)")
	f.Workers[2].Stop()
	harness.MustExec(t, c, "INSERT INTO t SELECT i, md5(i::text) FROM generate_series(1, 500000) AS s (i)")
	f.StartWorker(2)
	f.AwaitWorker(2)
	series, err := scrape(harness.Context(t), f.Healths[2])
	if live := series["skein_store_live_bytes"]; err != nil || live < 500000*16 {
		t.Errorf("the ready worker has %v bytes of rows: %v", live, err)
	}
}
