package damage

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// The roles of the workers.
const (
	victim = iota
	intact
	third
)

// scenario is how a cluster is configured and stopped.
type scenario struct {
	config string // "members" or "set"
	stop   string // of the victim
	// With "lagging", the third worker has missed the last writes, and the intact one starts last.
	third string
}

// TestOneOfThree damages a file of one worker. Every answer must be right, whichever worker leads, and the cluster must
// get back to three replicas by itself. The seed assigns each fault to one scenario of each kind of stop.
func TestOneOfThree(t *testing.T) {
	testtier.Long(t)
	for _, stop := range []string{"killed", "stopped"} {
		scenarios := []scenario{{"members", stop, "lagging"}, {"set", stop, "lagging"}, {"members", stop, "current"}, {"set", stop, "current"}}
		for i, s := range scenarios {
			t.Run(s.stop+"-"+s.config+"-"+s.third, func(t *testing.T) {
				t.Parallel()
				cluster := s.plan(t)
				b, images := s.images(t, cluster)
				for _, fault := range testtier.SelectParts(t, images[victim].faults()) {
					if *all || random(stop+fault).IntN(len(scenarios)) == i {
						t.Run(fault, func(t *testing.T) { s.run(t, cluster, b.clone(), images, fault) })
					}
				}
			})
		}
	}
}

func (s scenario) plan(t *testing.T) *harness.Cluster {
	if s.config == "members" {
		return harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	}
	raft, flight := harness.PortPattern(t), harness.PortPattern(t)
	var nodes []harness.NodePorts
	for i := range harness.Workers {
		ordinal := strings.NewReplacer("{ordinal}", fmt.Sprint(i))
		nodes = append(nodes, harness.NodePorts{Raft: ordinal.Replace(raft), Flight: ordinal.Replace(flight)})
	}
	c := harness.PlanCluster(t, nodes, 1)
	for i := range c.WorkerArgs {
		c.WorkerArgs[i] = []string{"worker", "--ordinal", fmt.Sprint(i), "--set-size", fmt.Sprint(harness.Workers), "--init-if-empty",
			"--data", c.Data[i], "--raft", raft, "--advertise", flight, "--http", c.Healths[i], "--log-level", "warn"}
	}
	return c
}

// openBank starts a new cluster whose leaders move only on request.
func openBank(t *testing.T, cluster *harness.Cluster) *bank {
	cluster.StartAll()
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustExec(t, c, "CALL skein.set_setting('rebalance', 'false')")
	return newBank(t, c)
}

// images runs a new cluster, ends it under writes, and returns the workers' directories.
func (s scenario) images(t *testing.T, cluster *harness.Cluster) (b *bank, images []image) {
	b = openBank(t, cluster)
	b.underWrites(t, cluster.Flight, 20, func() {})
	cluster.Workers[victim].Stop()
	cluster.StartWorker(victim)
	cluster.AwaitWorker(victim)
	if s.third == "lagging" {
		cluster.Workers[third].Stop()
	}
	b.passCheckpoint(t, cluster.Flight, cluster.Data[victim])
	b.underWrites(t, cluster.Flight, 20, func() {
		stops[s.stop](cluster.Workers[victim])
		for _, p := range slices.Concat(cluster.Workers, cluster.Gateways) {
			p.Kill()
		}
	})
	for _, dir := range cluster.Data {
		images = append(images, capture(t, dir))
	}
	return b, images
}

// withoutIntact is how long the victim and the lagging worker get to form a majority, which is several elections.
const withoutIntact = 6 * time.Second

func (s scenario) run(t *testing.T, cluster *harness.Cluster, b *bank, images []image, fault string) {
	cluster.T = t
	for i, im := range images {
		if i == victim {
			im, _ = im.damaged(t, fault)
		}
		im.restore(t, cluster.Data[i])
	}
	cluster.StartWorker(victim)
	cluster.StartWorker(third)
	cluster.StartGateway(0)
	if s.third == "lagging" {
		b.tryFor(t, cluster.Flight, withoutIntact)
	}
	cluster.StartWorker(intact)
	cluster.AwaitGateway(0)
	expectHealing(t, cluster, b)
}

// tryFor reads and writes until that succeeds or the time is over. The cluster need not answer, but must not be wrong.
func (b *bank) tryFor(t *testing.T, address string, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := harness.Dial(t, address)
	defer c.EndSession()
	harness.Eventually(t, "trying the cluster", func(context.Context) error {
		a := b.audit(ctx, c)
		a.expectRight(t)
		if a.failure == nil {
			a.failure = b.write(ctx, c, 1)
		}
		if ctx.Err() != nil {
			return nil
		}
		return a.failure
	})
}

// expectHealing waits until each of three workers has led all tablets, and has given the same right answers.
func expectHealing(t *testing.T, cluster *harness.Cluster, b *bank) {
	t.Helper()
	c := harness.Dial(t, cluster.Flight)
	expectRunning(t, cluster)
	b.awaitRight(t, c)
	b.awaitWrites(t, c)
	expectRunning(t, cluster)
	cluster.AwaitAll()
	want := b.awaitRight(t, c)
	for i, address := range cluster.WorkerFlights {
		harness.Eventually(t, fmt.Sprint("reading from worker ", i), func(ctx context.Context) error {
			expectRunning(t, cluster)
			if _, err := lead(ctx, c, address); err != nil {
				return err
			}
			if got := b.awaitRight(t, c); got != want {
				t.Fatalf("worker %d has\n%sinstead of\n%s", i, got, want)
			}
			// A replica that has met damage gives up its leadership, and another one has answered.
			if moved, err := lead(ctx, c, address); err != nil || moved > 0 {
				return fmt.Errorf("%d leaders have changed: %v", moved, err)
			}
			return nil
		})
	}
	harness.Until(t, c, "SELECT count(*) FROM skein.nodes WHERE reachable AND meta_role IN ('leader', 'voter')", "3")
	harness.Until(t, c, "SELECT DISTINCT health FROM skein.ranges", "healthy")
}

func expectRunning(t *testing.T, cluster *harness.Cluster) {
	t.Helper()
	for i, p := range cluster.Workers {
		select {
		case <-p.Exited:
			expectNoPanic(t, p.Stderr.String())
			t.Fatalf("worker %d has ended", i)
		default:
		}
	}
}

// lead makes the worker at an address the leader of all the bank's tablets, and returns how many it did not lead.
func lead(ctx context.Context, c *client.Client, address string) (moved int, err error) {
	node, err := c.Ask(ctx, "SELECT max(node_id)::text FROM skein.nodes WHERE flight_address = '"+address+"'")
	if err != nil {
		return 0, err
	}
	tablets, err := harness.Query(ctx, c, "SELECT tablet_id FROM skein.tablets WHERE table_schema = 'public' "+
		"EXCEPT SELECT tablet_id FROM skein.replicas WHERE role = 'leader' AND node_id = "+node)
	for _, tablet := range tablets {
		if _, err := c.Exec(ctx, fmt.Sprintf("CALL skein.transfer_leader(%s, %s)", tablet, node)); err != nil {
			return 0, err
		}
	}
	return len(tablets), err
}
