package sorting

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// database is one node or a cluster, with a session that stays outside transactions.
type database struct {
	*session
	flight, postgres string // the gateway's addresses
	// batch is the number of rows in a large write.
	batch int
	// crash kills one of the workers, and starts it again.
	crash func(worker int)
}

// eachDatabase runs a subtest for each kind of database. With the smallest thresholds, few rows make runs of many segments.
func eachDatabase(t *testing.T, run func(*testing.T, *database)) {
	t.Run("small", func(t *testing.T) {
		harness.ShrinkThresholds(t)
		run(t, startNode(t, 200))
	})
	if testtier.Reduced(t) {
		return
	}
	t.Run("large", func(t *testing.T) {
		run(t, startNode(t, 25_000))
	})
	t.Run("cluster", func(t *testing.T) {
		harness.ShrinkThresholds(t)
		run(t, startCluster(t, 200))
	})
}

func startNode(t *testing.T, batch int) *database {
	ports, data := harness.FreePorts(t, 2), t.TempDir()
	db := &database{flight: ports[0], postgres: ports[1], batch: batch}
	var node *harness.DevServer
	start := func() {
		node = harness.StartDev(t, data, "--flight", db.flight, "--postgres", db.postgres, "--cache", "16MiB")
		db.session = connect(t, db.postgres)
	}
	db.crash = func(int) {
		node.Kill()
		start()
	}
	start()
	return db
}

func startCluster(t *testing.T, batch int) *database {
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	db := &database{flight: c.Flight, postgres: harness.FreePorts(t, 1)[0], batch: batch}
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--postgres", db.postgres)
	c.StartAll()
	c.AwaitAll()
	db.session = connect(t, db.postgres)
	harness.AwaitNodes(t, db.dial(), harness.Workers)
	db.crash = func(worker int) {
		c.Workers[worker].Kill()
		c.StartWorker(worker)
		c.AwaitWorker(worker)
		harness.AwaitNodes(t, db.dial(), harness.Workers)
	}
	return db
}

func (db *database) dial() *client.Client { return harness.Dial(db.t, db.flight) }

func (db *database) connect() *session { return connect(db.t, db.postgres) }

// sort finishes the sorting of all tables.
func (db *database) sort() {
	db.t.Helper()
	db.must("VACUUM sorted.events, sorted.log, sorted.totals")
}

// awaitSorted waits until every replica reports that all its rows are sorted.
func (db *database) awaitSorted() {
	db.t.Helper()
	db.await("SELECT table_name, sorted_fraction FROM skein.tables WHERE sort_key IS NOT NULL AND sorted_fraction IS DISTINCT FROM 1", "")
}

// checkReplicas fails if the replicas of a tablet differ.
func (db *database) checkReplicas() {
	db.t.Helper()
	c := db.dial()
	harness.Eventually(db.t, "a complete check", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, c, "CALL skein.check_consistency()")
		for _, row := range rows {
			if strings.Contains(row, ",incomplete,") {
				err = fmt.Errorf("%s", row)
			} else if !strings.Contains(row, ",consistent,") {
				db.t.Fatalf("the check has found %s", row)
			}
		}
		return err
	})
}
