package archive

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
)

func TestMain(m *testing.M) {
	// The secret has no flag, and parallel tests cannot set variables. Each bucket passes its endpoint as a flag.
	for name, value := range map[string]string{
		"SKEIN_S3_ACCESS_KEY_ID": s3test.AccessKeyID, "SKEIN_S3_SECRET_ACCESS_KEY": s3test.SecretAccessKey,
		"SKEIN_S3_CREDENTIALS": "static", "AWS_EC2_METADATA_DISABLED": "true",
	} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
	os.Exit(harness.Main(m))
}

// moment is a time of the cluster's clock, in Unix microseconds.
type moment int64

// String returns the form that --to and AS OF SYSTEM TIME take.
func (m moment) String() string {
	return time.UnixMicro(int64(m)).UTC().Format("2006-01-02 15:04:05.000000-07")
}

// database is one node or a cluster.
type database struct {
	t       *testing.T
	address string
	sql     *client.Client
	node    *harness.DevServer // nil for a cluster
	cluster *harness.Cluster   // nil for one node
	start   func()             // starts the node again at its address
}

// createTicks makes the table to which awaitCovered writes.
const createTicks = "CREATE TABLE public.ticks (n int) WITH (tablets = 1)"

// startNode starts a source of one node.
func startNode(t *testing.T, flags ...string) *database {
	t.Helper()
	db, data := &database{t: t, address: harness.FreePorts(t, 1)[0]}, t.TempDir()
	db.start = func() {
		db.node = harness.StartDev(t, data, append([]string{"--flight", db.address}, flags...)...)
		db.sql = harness.Dial(t, db.address)
	}
	db.start()
	db.exec(createTicks)
	return db
}

// startCluster starts a source of three workers and a gateway.
func startCluster(t *testing.T, flags ...string) *database {
	t.Helper()
	c := harness.StartCluster(t, flags...)
	c.AwaitAll()
	db := &database{t: t, address: c.Flight, sql: harness.Dial(t, c.Flight), cluster: c}
	harness.AwaitNodes(t, db.sql, harness.Workers)
	harness.MustCreate(t, db.sql, createTicks)
	return db
}

// startTarget starts an empty node.
func startTarget(t *testing.T) *database {
	t.Helper()
	node := harness.StartDev(t, ":memory:")
	return &database{t: t, address: node.Flight, sql: harness.Dial(t, node.Flight), node: node}
}

func (db *database) exec(statements ...string) {
	db.t.Helper()
	for _, statement := range statements {
		harness.MustExec(db.t, db.sql, statement)
	}
}

// now returns a moment after all acknowledged changes.
func (db *database) now() moment {
	db.t.Helper()
	return db.moments("now()", "")[0]
}

// moments returns the distinct values of a timestamp expression in order. The FROM clause may be empty.
func (db *database) moments(expression, from string) (all []moment) {
	db.t.Helper()
	query := fmt.Sprintf("SELECT DISTINCT epoch_us(%s) %s ORDER BY 1", expression, from)
	for _, row := range retried(db.t, query, func(ctx context.Context) ([]string, error) { return harness.Query(ctx, db.sql, query) }) {
		n, err := strconv.ParseInt(row, 10, 64)
		harness.NoError(db.t, err)
		all = append(all, moment(n))
	}
	return all
}

// crashGateway kills the gateway, or the only node, and waits until it is back.
func (db *database) crashGateway() {
	db.t.Helper()
	if db.cluster == nil {
		db.node.Kill()
		db.start()
		return
	}
	db.cluster.Gateways[0].Kill()
	db.cluster.StartGateway(0)
	db.cluster.AwaitGateway(0)
	db.sql = harness.Dial(db.t, db.address)
}

// retried repeats a read that may fail while leaders are elected.
func retried[T any](t *testing.T, what string, read func(context.Context) (T, error)) (result T) {
	t.Helper()
	harness.Eventually(t, what, func(ctx context.Context) (err error) {
		result, err = read(ctx)
		return err
	})
	return result
}

// split splits the oldest tablet of a table.
func (db *database) split(table string) {
	db.t.Helper()
	tablet, err := harness.Query(harness.Context(db.t), db.sql, "SELECT min(tablet_id) FROM skein.tablets WHERE table_name = '"+table+"'")
	harness.NoError(db.t, err)
	db.exec("CALL skein.split_tablet(" + tablet[0] + ")")
}
