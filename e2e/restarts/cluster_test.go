package restarts

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

type cluster struct {
	*harness.Cluster
	admin    *client.Client
	postgres string
}

// start starts three workers of a release, or of today's build for "", and today's gateway.
func start(t *testing.T, release string, gatewayArgs ...string) *cluster {
	testtier.LongSequential(t)
	c := &cluster{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1), postgres: harness.FreePorts(t, 1)[0]}
	c.GatewayArgs[0] = append(append(c.GatewayArgs[0], "--postgres", c.postgres, "--log-level", "info"), gatewayArgs...)
	if release != "" {
		c.Program = harness.BuildRelease(t, release)
	}
	for i := range c.Workers {
		c.StartWorker(i)
	}
	c.Program = harness.Binary
	c.StartGateway(0)
	c.AwaitAll()
	c.admin = harness.Dial(t, c.Flight)
	harness.AwaitNodes(t, c.admin, harness.Workers)
	return c
}

func (c *cluster) exec(statements ...string) {
	c.T.Helper()
	for _, statement := range statements {
		harness.MustExec(c.T, c.admin, statement)
	}
}

// restart ends a worker, and starts it with today's build.
func (c *cluster) restart(worker int, end func(*harness.Process)) {
	end(c.Workers[worker])
	c.StartWorker(worker)
	c.AwaitWorker(worker)
}

// split splits the first tablet of a table.
func (c *cluster) split(table string) {
	ids, err := harness.Query(c.T.Context(), c.admin, "SELECT min(tablet_id) FROM skein.tablets WHERE table_name = '"+table+"'")
	harness.NoError(c.T, err)
	c.exec("CALL skein.split_tablet(" + ids[0] + ")")
}

// dial returns a Flight client that reads little ahead.
func (c *cluster) dial(address string) *flightsql.Client {
	conn, err := flightsql.NewClient(strings.TrimPrefix(address, "grpc+tcp://"), nil, client.Cookies(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithInitialWindowSize(64<<10))
	harness.NoError(c.T, err)
	c.T.Cleanup(func() { _ = conn.Close() })
	return conn
}

// describe runs statements in a new session, and returns the FlightInfo of the last.
func (c *cluster) describe(script string) (conn *flightsql.Client, info *flight.FlightInfo) {
	conn = c.dial(c.Flight)
	for statement := range strings.SplitSeq("SELECT 1;"+script, ";") { // The first call gets the token of the session.
		var err error
		if info, err = conn.Execute(c.T.Context(), statement); err != nil {
			c.T.Fatalf("%s: %v", statement, err)
		}
	}
	return conn, info
}

func (c *cluster) connect() *pgconn.PgConn {
	conn, err := pgconn.Connect(c.T.Context(), fmt.Sprintf("postgres://skein@%s/skein?sslmode=disable", c.postgres))
	harness.NoError(c.T, err)
	c.T.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// expectLog fails unless the gateway has logged a text, which shows that a test has reached its subject.
func (c *cluster) expectLog(text string, times int) {
	c.T.Helper()
	if n := strings.Count(c.Gateways[0].Stderr.String(), text); n < times {
		c.T.Errorf("the gateway has logged %q %d times, want at least %d", text, n, times)
	}
}
