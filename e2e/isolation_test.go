package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// isolationSchemas each hold a table t (k, v). Its rows with k = 1 and k = 2 are in different tablets.
var isolationSchemas = []struct{ name, key string }{{"keyed", "PRIMARY KEY"}, {"keyless", ""}}

// startIsolationCluster starts three workers and two gateways, and creates the isolationSchemas.
func startIsolationCluster(t *testing.T) (*harness.Cluster, *client.Client) {
	f := harness.StartClusterOf(t, harness.Workers, 2)
	f.AwaitAll()
	c := harness.Dial(t, f.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustExec(t, c, "CALL skein.set_setting('rebalance', 'false')") // A change of leader loses the locks.
	for _, schema := range isolationSchemas {
		harness.MustExec(t, c, "CREATE SCHEMA "+schema.name)
		harness.MustCreate(t, c, fmt.Sprintf("CREATE TABLE %s.t (k INT %s, v INT) PARTITION BY RANGE (k) WITH (splits = '2', replicas = 3)", schema.name, schema.key))
	}
	return f, c
}

// playScenarios runs the scenarios and the deadlocks with sessions on a number of gateways.
func playScenarios(t *testing.T, f *harness.Cluster, gateways int, scenarios []scenario) {
	for _, schema := range isolationSchemas {
		run := func(name string, test func(*stage)) {
			t.Run(schema.name+"/"+name, func(t *testing.T) { test(newStage(t, f, schema.name, gateways)) })
		}
		for _, scenario := range scenarios {
			if only, _, ok := strings.Cut(scenario.name, ":"); !ok || only == schema.name {
				run(scenario.name, scenario.play)
			}
		}
		run("deadlock of two", func(s *stage) { testDeadlock(s, "a", "b") })
		run("deadlock of three", func(s *stage) { testDeadlock(s, "a", "b", "c") })
	}
}

// TestIsolation runs concurrent sessions on two gateways.
func TestIsolation(t *testing.T) {
	t.Parallel()
	f, c := startIsolationCluster(t)
	scenarios := readScenarios(t, "isolation")
	if testtier.Reduced(t) {
		playScenarios(t, f, 2, scenarios[:8])
		return
	}
	playScenarios(t, f, 2, scenarios)
	t.Run("keyed/increments", func(t *testing.T) { testIncrements(newStage(t, f, "keyed", 2)) })
	t.Run("bookings", func(t *testing.T) { testBookings(t, f, c) })
	t.Run("job queue", func(t *testing.T) { testJobQueue(t, f, c) })
	t.Run("lost locks", func(t *testing.T) { testLostLocks(newStage(t, f, "keyed", 2)) })
	t.Run("schema changes", func(t *testing.T) {
		for round := range 2 {
			if n, err := changeSchemas(harness.Context(t), round, dialAny(f, 0).clients); err != nil || n != len(schemaChanges) {
				t.Errorf("%d of %d changes were read through the other gateway: %v", n, len(schemaChanges), err)
			}
		}
	})
	t.Run("unique and foreign keys", func(t *testing.T) {
		workload := &keyWorkload{}
		workload.create(t, c)
		load := startTxnLoad(f, workload, txnClients, 1, nil)
		load.awaitCommits(t, 40)
		if err := load.check(t, c); err != nil {
			t.Error(err)
		}
	})
}

// TestIsolationAtLength runs the sessions on one gateway, and the cases with faults.
func TestIsolationAtLength(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f, _ := startIsolationCluster(t)
	playScenarios(t, f, 1, readScenarios(t, "isolation"))
	t.Run("keyless/increments", func(t *testing.T) { testIncrements(newStage(t, f, "keyless", 2)) })
	t.Run("planted fault", func(t *testing.T) { testPlantedFaults(t, f) })
	t.Run("killed gateway", func(t *testing.T) { testKilledGateway(newStage(t, f, "keyed", 2)) })
}

func (sc scenario) play(s *stage) {
	for _, step := range sc.steps {
		s.play(step)
	}
	for name, session := range s.sessions {
		if session.pending != nil {
			s.t.Errorf("session %s still waits", name)
		}
	}
}

// testDeadlock lets each session update a row and then the next session's row. Exactly one
// must fail, and the others must go on before that one rolls back.
func testDeadlock(s *stage, sessions ...string) {
	update := func(row int) string { return fmt.Sprintf("UPDATE t SET v = -1 WHERE k = %d", row%len(sessions)+1) }
	s.do("a", "INSERT INTO t VALUES (3, 30)", "changed 1")
	for i, name := range sessions {
		s.do(name, "BEGIN", "")
		s.do(name, update(i), "changed 1")
	}
	last := len(sessions) - 1
	for i, name := range sessions[:last] {
		s.do(name, update(i+1), "waits")
	}
	s.start(sessions[last], update(last+1))

	var victims []string
	for remaining := len(sessions); remaining > 0; remaining-- {
		var name string
		harness.Eventually(s.t, "the end of the deadlock", func(context.Context) error {
			for _, name = range sessions {
				if len(s.session(name).pending) > 0 {
					return nil
				}
			}
			return fmt.Errorf("%d sessions wait", remaining)
		})
		switch got := s.finish(name); got.text {
		case "error 40P01":
			victims = append(victims, name)
		case "changed 1":
			s.do(name, "ROLLBACK", "")
		default:
			s.t.Fatalf("session %s: %s (%v)", name, got.text, got.err)
		}
	}
	if len(victims) != 1 {
		s.t.Fatalf("the victims are %v, want one", victims)
	}
	s.do(victims[0], "TABLE t", "error 25P02")
	s.do(victims[0], "COMMIT", "error 40001")
	s.do(victims[0], "ROLLBACK", "")
	s.do(victims[0], "UPDATE t SET v = v + 1 RETURNING v", "11 21 31")
}

// testIncrements checks that autocommit writers of one row queue, and that none fails.
func testIncrements(s *stage) {
	const clients, each = 16, 60
	var all errgroup.Group
	for i := range clients {
		c := harness.Dial(s.t, s.fleet.Flights[i%s.gateways])
		all.Go(func() error {
			for range each {
				if n, err := c.Exec(harness.Context(s.t), "UPDATE "+s.schema+".t SET v = v + 1 WHERE k = 1"); err != nil || n != 1 {
					return fmt.Errorf("client %d changed %d rows: %w", i, n, err)
				}
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		s.t.Fatal(err)
	}
	s.do("b", "TABLE t", fmt.Sprintf("1,%d 2,20", 10+clients*each))
}

// testKilledGateway kills a gateway whose transaction holds each kind of lock, in both
// tables. The locks and the writes must go, and the restarted gateway must not acknowledge
// the transaction's COMMIT.
func testKilledGateway(s *stage) {
	s.do("a", "DELETE FROM keyless.t", "")
	s.do("a", "INSERT INTO keyless.t VALUES (1, 10)", "changed 1")
	s.do("a", "BEGIN", "")
	s.do("a", "UPDATE t SET v = 0 WHERE k = 1", "changed 1")
	s.do("a", "SELECT v FROM t WHERE k = 2 FOR UPDATE", "20")
	s.do("a", "INSERT INTO t VALUES (3, 0), (4, 0)", "changed 2")
	s.do("a", "DELETE FROM keyless.t", "changed 1")
	s.do("b", "UPDATE t SET v = v + 1", "waits")
	s.do("d", "INSERT INTO t VALUES (3, 30)", "waits")
	s.do("f", "UPDATE keyless.t SET v = v + 1", "waits")
	s.fleet.Gateways[0].Kill()
	s.do("d", "", "changed 1")
	s.do("f", "", "changed 1")
	s.do("b", "", "")
	s.do("b", "SELECT * FROM t WHERE k <> 3 UNION ALL TABLE keyless.t", "1,11 1,11 2,21")

	s.fleet.StartGateway(0)
	s.fleet.AwaitGateway(0)
	harness.Eventually(s.t, "a reply to COMMIT", func(ctx context.Context) error {
		_, err := s.session("a").client.Exec(ctx, "COMMIT")
		switch {
		case err == nil:
			s.t.Error("the restarted gateway acknowledges the COMMIT of a lost transaction")
		case harness.SQLState(err) == "": // the client has not connected again
			return err
		}
		return nil
	})
}
