package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/skewload"
	"skein/internal/cli/client"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/linear"
	"skein/internal/testing/testtier"
)

var (
	chaosLasts  = flag.Duration("chaos.lasts", 15*time.Second, "how long TestChaos lets a cluster suffer")
	chaosFaults = flag.Int("chaos.faults", 0, "how many faults TestChaos injects; if not 0, it replaces -chaos.lasts")
	chaosSeed   = flag.Uint64("chaos.seed", 0, "what TestChaos makes its choices from, 0 for another one each time")
	chaosNodes  = flag.Int("chaos.workers", harness.Workers, "how many workers TestChaos has")
)

// chaosFleet is a fleet whose processes reach workers by way of links, and whose
// workers have clocks of their own.
type chaosFleet struct {
	*harness.Cluster
	links  *faultproxy.Links
	clocks []*atomic.Int64 // how far each is ahead
}

func newChaosFleet(t *testing.T, workers int) *chaosFleet {
	t.Helper()
	f := &chaosFleet{links: faultproxy.NewLinks()}
	t.Cleanup(func() {
		if err := f.links.Close(); err != nil {
			t.Error(err)
		}
	})
	behind := harness.FreePorts(t, 2*workers)
	nodes := make([]harness.NodePorts, workers)
	for i := range nodes {
		front := func(address string) string {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			f.links.Serve(l, workerName(i), address)
			return l.Addr().String()
		}
		nodes[i] = harness.NodePorts{RaftListen: behind[2*i], FlightListen: behind[2*i+1]}
		nodes[i].Raft, nodes[i].Flight = front(behind[2*i]), front(behind[2*i+1])
	}
	f.Cluster = harness.PlanCluster(t, nodes, chaosGateways)
	for i := range nodes {
		program, clock := f.Control(i, harness.ClockAhead)
		f.clocks = append(f.clocks, clock)
		f.start(workerName(i), program)
	}
	for i := range chaosGateways {
		f.start(gatewayName(i), harness.Binary)
	}
	return f
}

func workerName(i int) string  { return fmt.Sprintf("w%d", i) }
func gatewayName(i int) string { return fmt.Sprintf("g%d", i) }

// place is where the fleet keeps a process, and the arguments to start it with.
func (f *chaosFleet) place(name string) (at **harness.Process, args []string) {
	i, err := strconv.Atoi(name[1:])
	if err != nil {
		f.T.Fatal(err)
	}
	if name[0] == 'w' {
		return &f.Workers[i], f.WorkerArgs[i]
	}
	return &f.Gateways[i], f.GatewayArgs[i]
}

func (f *chaosFleet) start(name, program string) {
	at, args := f.place(name)
	*at = harness.StartProgram(f.T, program, args...)
	f.links.Know(name, (*at).Cmd.Process.Pid)
}

func (f *chaosFleet) signal(name string, s syscall.Signal) {
	at, _ := f.place(name)
	if err := (*at).Cmd.Process.Signal(s); err != nil {
		f.T.Errorf("signalling %s: %v\n%s", name, err, (*at).Stderr.String())
	}
}

// strike begins a blow.
func (f *chaosFleet) strike(b blow) {
	switch b.kind {
	case blowKill:
		at, _ := f.place(b.on)
		(*at).Kill()
	case blowPause:
		f.signal(b.on, syscall.SIGSTOP)
	case blowTurn:
		f.clocks[b.on[1]-'0'].Store(int64(b.amount))
	case blowBreak:
		f.links.Break(b.on, b.peer)
	case blowSlow:
		f.links.Slow(b.on, b.peer, b.amount)
		f.links.Slow(b.peer, b.on, b.amount)
	default:
		for _, way := range f.ways(b) {
			f.links.Cut(way[0], way[1])
		}
	}
}

// soothe ends it.
func (f *chaosFleet) soothe(b blow) {
	switch b.kind {
	case blowKill:
		at, _ := f.place(b.on)
		f.start(b.on, (*at).Cmd.Path)
	case blowPause:
		f.signal(b.on, syscall.SIGCONT)
	case blowTurn:
		f.clocks[b.on[1]-'0'].Store(0)
	case blowBreak:
	default:
		for _, way := range f.ways(b) {
			f.links.Mend(way[0], way[1])
		}
	}
}

// ways lists the directions that a blow to links is about.
func (f *chaosFleet) ways(b blow) (ways [][2]string) {
	var others []string
	for i := range f.Workers {
		others = append(others, workerName(i))
	}
	for i := range f.Gateways {
		others = append(others, gatewayName(i))
	}
	if b.peer != "" {
		others = []string{b.peer}
	}
	for _, other := range others {
		if other == b.on {
			continue
		}
		if b.kind != blowDeaf {
			ways = append(ways, [2]string{b.on, other})
		}
		if b.kind != blowMute && b.kind != blowCut {
			ways = append(ways, [2]string{other, b.on})
		}
	}
	return ways
}

// suffer has planned blows come and go.
func (f *chaosFleet) suffer(began time.Time, blows []blow) {
	for _, b := range blows {
		time.Sleep(time.Until(began.Add(b.at)))
		f.strike(b)
		time.Sleep(time.Until(began.Add(b.at + b.lasts)))
		f.soothe(b)
	}
}

// reshape splits, merges and moves tablets of some tables until ctx ends. It
// returns how many of its statements succeeded, by procedure.
func (f *chaosFleet) reshape(ctx context.Context, seed uint64, tables []string) map[string]int {
	random, done := rand.New(rand.NewPCG(seed, 0)), map[string]int{}
	g := dialAny(f.Cluster, 0)
	for ctx.Err() == nil {
		table := tables[random.IntN(len(tables))]
		choice := random.IntN(4)
		asking, cancel := context.WithTimeout(ctx, chaosTimeout)
		call, err := f.nextReshape(asking, g.clients[g.at], table, choice, random)
		if err == nil && call != "" {
			_, err = g.clients[g.at].Exec(asking, "CALL skein."+call)
			if name, _, _ := strings.Cut(call, "("); err == nil {
				done[name]++
			}
		}
		cancel()
		if err != nil {
			f.T.Logf("%s: %v", call, err)
			g.at = random.IntN(len(g.clients))
		}
		pauseFor(ctx, 50*time.Millisecond)
	}
	return done
}

// nextReshape chooses a procedure and its arguments for what a table's tablets are,
// "" for none.
func (f *chaosFleet) nextReshape(ctx context.Context, c *client.Client, table string, choice int, random *rand.Rand) (string, error) {
	rows, err := harness.Query(ctx, c, "SELECT r.tablet_id, r.node_id FROM skein.replicas AS r JOIN skein.tablets AS t ON r.tablet_id = t.tablet_id "+
		"WHERE t.table_name = '"+table+"' ORDER BY 1, 2")
	if err != nil || len(rows) == 0 {
		return "", err
	}
	var tablets []string
	nodes := map[string][]string{}
	for _, row := range rows {
		tablet, node, _ := strings.Cut(row, ",")
		if !slices.Contains(tablets, tablet) {
			tablets = append(tablets, tablet)
		}
		nodes[tablet] = append(nodes[tablet], node)
	}
	at := random.IntN(len(tablets))
	tablet, from, to := tablets[at], nodes[tablets[at]][0], strconv.Itoa(random.IntN(len(f.Workers))+1)
	switch {
	case choice == 0 && len(tablets) < 5:
		return fmt.Sprintf("split_tablet(%s)", tablet), nil
	case choice <= 1 && at > 0 && len(tablets) > 2:
		return fmt.Sprintf("merge_tablets(%s, %s)", tablets[at-1], tablet), nil
	case choice == 2 && !slices.Contains(nodes[tablet], to):
		return fmt.Sprintf("move_replica(%s, %s, %s)", tablet, from, to), nil
	case choice == 3 && slices.Contains(nodes[tablet], to):
		return fmt.Sprintf("transfer_leader(%s, %s)", tablet, to), nil
	}
	return "", nil
}

// TestChaos lets the processes of a cluster die, stand still, lose each other and
// have wrong clocks, while clients change and read rows through two gateways and
// tablets are split, merged and moved. What the clients saw must be possible with one
// row after the other in one place, and all must be well again afterwards. DDL must show
// through the other gateway at once. Other clients run transactions of several statements,
// whose history must satisfy snapshot isolation in real-time order.
func TestChaos(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	seed := *chaosSeed
	if seed == 0 {
		seed = rand.Uint64N(1_000_000) + 1
	}
	lasts := *chaosLasts
	toProcesses, toLinks := planBlows(seed, lasts, *chaosNodes, chaosGateways)
	if *chaosFaults > 0 {
		toProcesses, toLinks, lasts = planFaults(seed, *chaosFaults, *chaosNodes, chaosGateways)
	}
	t.Logf("-chaos.seed=%d -chaos.lasts=%v -chaos.faults=%d: %d faults in %v", seed, *chaosLasts, *chaosFaults, len(toProcesses)+len(toLinks), lasts)
	for _, b := range slices.Concat(toProcesses, toLinks) {
		t.Log(b)
	}
	f := newChaosFleet(t, *chaosNodes)
	f.AwaitAll()
	c := harness.Dial(t, f.Flights[0])
	harness.AwaitNodes(t, c, *chaosNodes)
	var tables []string
	for _, table := range chaosTables {
		tables = append(tables, table.name)
		harness.MustCreate(t, c, fmt.Sprintf("CREATE TABLE %s (k BIGINT PRIMARY KEY, v TEXT) PARTITION BY RANGE (k) WITH (splits = '%d', %s)",
			table.name, chaosKeys, table.with))
	}
	workloads := []txnWorkload{newBankWorkload(""), newListWorkload(""), &keyWorkload{}, newQuietBank()}
	for _, workload := range workloads {
		workload.create(t, c)
		tables = append(tables, workload.tables()...)
	}
	skew := skewload.Start(t, c, skewload.Config{Gateways: f.Flights, Level: "SERIALIZABLE", Clients: txnClients, Seed: seed})
	tables = append(tables, skewload.Tables...)
	var txnLoads []*txnLoad
	for _, workload := range workloads {
		txnLoads = append(txnLoads, startTxnLoad(f.Cluster, workload, txnClients, seed, nil))
	}
	load := newChaosLoad(f.Cluster)
	for i := range chaosClients {
		load.start(i, seed)
	}
	suffering, end := context.WithCancel(context.Background())
	var hands sync.WaitGroup
	began := time.Now()
	hands.Go(func() { f.suffer(began, toProcesses) })
	hands.Go(func() { f.suffer(began, toLinks) })
	var reshaped map[string]int
	var changers sync.WaitGroup
	changers.Go(func() { reshaped = f.reshape(suffering, seed, tables) })
	changers.Go(func() {
		correct, err := keepChangingSchemas(suffering, dialAny(f.Cluster, 0).clients)
		if t.Logf("%d schema changes were read through the other gateway", correct); err != nil {
			t.Error(err)
		}
	})
	hands.Wait()
	time.Sleep(time.Until(began.Add(lasts)))
	end()
	changers.Wait()
	f.recovers()
	load.stop()
	awaitPromises(t, f.Cluster)
	for _, l := range txnLoads {
		l.awaitCommits(t, 3)
	}
	for _, l := range txnLoads {
		if err := l.check(t, harness.Dial(t, f.Flights[0])); err != nil {
			t.Error(err)
		}
	}
	skew.AwaitCommits(3)
	skew.ExpectSerializable(harness.Dial(t, f.Flights[0]))
	t.Logf("operations %v, read back through the other gateway %d, errors %v, reshapes %v", load.record.Counts(), load.readBack.Load(), load.states, reshaped)
	load.agree(t)
	if load.wrong != nil {
		t.Error(load.wrong)
	}
	for _, kind := range []linear.Kind{linear.Insert, linear.Upsert, linear.Append, linear.Delete, linear.Read} {
		if load.record.Counts()[kind] == 0 {
			t.Errorf("no %s succeeded", kind)
		}
	}
	if err := load.record.Check(os.TempDir(), time.Minute); err != nil { // its drawing outlives the test
		t.Error(err)
	}
}

// recovers waits until all processes are ready and no job runs.
func (f *chaosFleet) recovers() {
	f.T.Helper()
	f.AwaitAll()
	for _, address := range f.Flights {
		c := harness.Dial(f.T, address)
		harness.Eventually(f.T, "the end of all jobs", func(ctx context.Context) error {
			rows, err := harness.Query(ctx, c, "SELECT job_id, kind, phase, note FROM skein.jobs WHERE state = 'running'")
			if err == nil && len(rows) > 0 {
				err = fmt.Errorf("these still run: %v", rows)
			}
			return err
		})
	}
}
