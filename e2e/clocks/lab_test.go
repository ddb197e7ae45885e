package clocks

import (
	"context"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

const year = 365 * 24 * time.Hour

var release = flag.String("release", "", "test the release with this commit, and not today's source")

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// lab is three workers and two gateways.
type lab struct {
	*harness.Cluster
	workers, gateways []*harness.Clock
	first, second     *client.Client // of the gateways
}

// planLab returns a cluster of a release that has not started.
func planLab(t *testing.T, commit string, settings ...string) *lab {
	testtier.LongSequential(t)
	l := &lab{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2, settings...)}
	l.install(commit)
	return l
}

// install gives all machines right clocks, and the program of a release.
func (l *lab) install(commit string) {
	l.workers, l.gateways = nil, nil
	for range l.Workers {
		l.workers = append(l.workers, harness.NewClock(l.T, commit))
	}
	for range l.Gateways {
		l.gateways = append(l.gateways, harness.NewClock(l.T, commit))
	}
}

func startLab(t *testing.T) *lab {
	l := planLab(t, *release)
	l.start()
	l.exec("CALL skein.set_setting('rebalance', 'false')")
	return l
}

func (l *lab) start() {
	for i := range l.Workers {
		l.startWorker(i)
	}
	l.startGateways()
}

// startFirstWorkerLast is start for a first worker that finds the cluster founded.
func (l *lab) startFirstWorkerLast() {
	l.startWorker(1)
	l.startWorker(2)
	l.AwaitWorker(1)
	l.startWorker(0)
	l.startGateways()
}

// startGateways starts the gateways, and waits for all nodes.
func (l *lab) startGateways() {
	for i := range l.Gateways {
		l.startGateway(i)
	}
	for i := range l.Workers {
		l.AwaitWorker(i)
	}
	l.AwaitGateway(0)
	harness.AwaitListener(l.T, l.Flights[1]) // It is not ready if its clock is wrong.
	l.first, l.second = harness.Dial(l.T, l.Flights[0]), harness.Dial(l.T, l.Flights[1])
	harness.AwaitNodes(l.T, l.first, len(l.Workers))
	harness.AwaitNodes(l.T, l.second, len(l.Workers))
}

func (l *lab) startWorker(i int) {
	l.Program = l.workers[i].Program
	l.StartWorker(i)
}

func (l *lab) startGateway(i int) {
	l.Program = l.gateways[i].Program
	l.StartGateway(i)
}

func (l *lab) exec(statements ...string) {
	l.T.Helper()
	execAll(l.T, l.first, statements...)
}

func execAll(t *testing.T, c *client.Client, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		harness.MustExec(t, c, statement)
	}
}

func value(t *testing.T, c *client.Client, query string) string {
	t.Helper()
	rows, err := harness.Query(harness.Context(t), c, query)
	if err != nil || len(rows) != 1 {
		t.Fatalf("%s returns %q, with error %v", query, rows, err)
	}
	return rows[0]
}

// lead makes a worker, counted from 0, the leader of a table's only tablet.
func (l *lab) lead(table string, worker int) {
	l.T.Helper()
	tablet := value(l.T, l.first, fmt.Sprintf("SELECT tablet_id FROM skein.tablets WHERE table_name = '%s'", table))
	harness.Eventually(l.T, "moving a leader", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, fmt.Sprintf("CALL skein.transfer_leader(%s, %d)", tablet, worker+1))
		return err
	})
}

// awaitHealth waits for a row "name status summary" of skein.health, with semicolons for its commas.
func awaitHealth(t *testing.T, c *client.Client, pattern string) {
	t.Helper()
	harness.Eventually(t, "skein.health", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, c, "SELECT concat_ws(' ', name, status, replace(summary, ',', ';')) FROM skein.health")
		if err == nil && !slices.ContainsFunc(rows, regexp.MustCompile(pattern).MatchString) {
			err = fmt.Errorf("no match of %q in:\n%s", pattern, strings.Join(rows, "\n"))
		}
		return err
	})
}

// expectTrueTime checks now() in a statement of its own, in a transaction, and in a default.
func expectTrueTime(t *testing.T, c *client.Client) {
	t.Helper()
	isNow := fmt.Sprintf("abs(extract(epoch FROM %%s) - %d) < %.0f", time.Now().Unix(), harness.Timeout.Seconds())
	harness.ExpectRows(t, c, "SELECT "+fmt.Sprintf(isNow, "now()"), "true")
	execAll(t, c, "CREATE OR REPLACE TABLE stamped (id int, at timestamptz DEFAULT now())", "BEGIN", "INSERT INTO stamped (id) VALUES (1)", "COMMIT")
	harness.ExpectRows(t, c, "SELECT "+fmt.Sprintf(isNow, "at")+" FROM stamped", "true")
}
