//go:build linux

package soak

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"skein/e2e/internal/dbstate"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// A restart would hide a leak of memory, so the first worker and the first gateway are only ever paused.
const (
	steadyGateway = 0
	killedGateway = 1
)

// process is a server or a command, through all its restarts.
type process struct {
	name    string
	args    []string
	http    string         // the address of its metrics
	folder  string         // its files, or ""
	server  bool           // It serves /readyz and profiles.
	killed  bool           // It is killed until the end of the run, so its memory cannot level off.
	clock   *harness.Clock // nil for a command
	running *harness.Process
	starts  []*harness.Process
}

// gateway has the addresses of a gateway's two protocols.
type gateway struct {
	*process
	flight, postgres string
}

// cluster is three workers, two gateways, and the commands that are their clients.
type cluster struct {
	t         *testing.T
	workers   []*process
	gateways  []gateway
	processes []*process
	bucket    *bucket
	admin     *client.Client // on the steady gateway, for the test's goroutine
}

func startCluster(t *testing.T) *cluster {
	plan := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2, "--pprof", "--memory-limit", "1GiB")
	c := &cluster{t: t, bucket: startBucket(t)}
	// The caches are small, so that their filling does not look like a leak. History must not depend on how full this machine's disk is.
	workerSettings := []string{"--cache", "16MiB", "--query-cache", "2MiB", "--bucket", c.bucket.location(), "--bucket-cache", "16MiB",
		"--history-min-free", "0", "--disk-reserve", "none"}
	for i, args := range plan.WorkerArgs {
		c.workers = append(c.workers, c.add(&process{name: fmt.Sprint("worker", i+1), args: append(args, workerSettings...),
			http: plan.Healths[i], folder: plan.Data[i], server: true, killed: i > 0, clock: harness.NewClock(t, "")}))
	}
	for i, postgres := range harness.FreePorts(t, len(plan.GatewayArgs)) {
		p := c.add(&process{name: fmt.Sprint("gateway", i+1), args: append(plan.GatewayArgs[i], "--postgres", postgres),
			http: plan.Healths[harness.Workers+i], server: true, killed: i == killedGateway, clock: harness.NewClock(t, "")})
		c.gateways = append(c.gateways, gateway{p, plan.Flights[i], postgres})
	}
	plan.AwaitAll()
	c.admin = harness.Dial(t, c.gateways[steadyGateway].flight)
	harness.AwaitNodes(t, c.admin, harness.Workers)
	c.exec("CALL skein.set_setting('history_retention', '2 minutes')", "CALL skein.set_setting('query_history_retention', '2m')",
		"CALL skein.set_setting('scrub_interval', '5m')", "CALL skein.set_setting('consistency_check_interval', '5m')")
	return c
}

// add starts a process, which is sampled from then on.
func (c *cluster) add(p *process) *process {
	c.processes = append(c.processes, p)
	c.start(p)
	return p
}

// addCommand starts a command that serves metrics.
func (c *cluster) addCommand(name, folder string, args ...string) *process {
	address := harness.FreePorts(c.t, 1)[0]
	return c.add(&process{name: name, args: append(args, "--metrics", address), http: address, folder: folder})
}

func (c *cluster) start(p *process) {
	program := harness.Binary
	if p.clock != nil {
		program = p.clock.Program
	}
	p.running = harness.StartProgram(c.t, program, p.args...)
	p.starts = append(p.starts, p.running)
}

// restart starts a process that has ended, and waits until it serves.
func (c *cluster) restart(p *process) {
	c.start(p)
	if p.server {
		harness.AwaitReady(c.t, p.http)
	} else {
		harness.AwaitListener(c.t, p.http)
	}
}

func (c *cluster) expectRunning() {
	for _, p := range c.processes {
		select {
		case <-p.running.Exited:
			c.t.Fatalf("%s has ended with %v", p.name, p.running.Err)
		default:
		}
	}
}

// fatalLine matches a panic, an internal error or a report of damage. The harness looks for violated invariants.
var fatalLine = regexp.MustCompile(`(?m)^.*(panic|fatal error|\bXX00\d\b).*$`)

// checkLogs checks the logs of all processes, including the killed ones, and saves them as artifacts.
func (c *cluster) checkLogs() {
	for _, p := range c.processes {
		for i, start := range p.starts {
			log := start.Stderr.String()
			c.save(fmt.Sprintf("%s-%d.log", p.name, i+1), []byte(log))
			if line := fatalLine.FindString(log); line != "" {
				c.t.Errorf("%s has logged: %s", p.name, line)
			}
		}
	}
}

// save writes a file that `go test -artifacts` keeps.
func (c *cluster) save(name string, content []byte) {
	if err := os.WriteFile(filepath.Join(c.t.ArtifactDir(), name), content, 0o644); err != nil {
		c.t.Error(err)
	}
}

func (c *cluster) exec(statements ...string) {
	c.t.Helper()
	for _, statement := range statements {
		harness.MustExec(c.t, c.admin, statement)
	}
}

// eventually is harness.Eventually with more patience.
func (c *cluster) eventually(what string, attempt func(context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	harness.EventuallyIn(ctx, c.t, what, attempt)
}

// awaitMetric waits until a process has a metric with a fitting value.
func (c *cluster) awaitMetric(p *process, name string, fits func(value float64) bool) {
	c.t.Helper()
	c.eventually(name+" of "+p.name, func(ctx context.Context) error {
		metrics, err := scrape(ctx, p.http)
		if err != nil {
			return err
		}
		if value, found := metrics[name]; !found || !fits(value) {
			return fmt.Errorf("the value is %v, found: %t", value, found)
		}
		return nil
	})
}

// rows returns the sorted rows of a query that must succeed.
func (c *cluster) rows(query string) []string {
	c.t.Helper()
	rows, err := sortedRows(harness.Context(c.t), c.admin, query)
	harness.NoError(c.t, err)
	return rows
}

// awaitRows waits until a query has some rows, in any order.
func (c *cluster) awaitRows(query string, want ...string) {
	c.t.Helper()
	c.eventually(query, func(ctx context.Context) error {
		got, err := sortedRows(ctx, c.admin, query)
		if err != nil {
			return err
		}
		return sameRows(query, want, got)
	})
}

func sortedRows(ctx context.Context, c *client.Client, query string) ([]string, error) {
	rows, err := dbstate.Rows(ctx, c, query)
	if err != nil {
		return nil, err
	}
	return rows[1:], nil
}

// sameRows returns an error with the first differences, unless two lists have the same rows in any order.
func sameRows(what string, want, got []string) error {
	want, got = slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))
	for i := range max(len(want), len(got)) {
		bothHaveIt := i < len(want) && i < len(got) && want[i] == got[i]
		if !bothHaveIt {
			return fmt.Errorf("%s: %d rows, want %d; they differ from %.200q, want %.200q",
				what, len(got), len(want), got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
		}
	}
	return nil
}
