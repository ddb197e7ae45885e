package faults

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/faultproxy"
)

// role is what the faulty worker does when its fault begins.
type role string

const (
	metaLeader   role = "meta leader"
	tabletLeader role = "tablet leader" // of all its tablets
	follower     role = "follower"      // in all its groups
	firstWorker  role = "first worker"  // to which the gateway sends the meta group's commands
)

var allRoles = []role{metaLeader, tabletLeader, follower, firstWorker}

// lab is the cluster of one case. Its workers are counted from 0, and their node ids from 1.
type lab struct {
	*harness.Cluster
	admin *client.Client
	// faulty is the worker with the role. peer is the meta group's leader, or the first worker if the faulty one leads.
	faulty, peer int
	proxies      map[endpoint]*faultproxy.Links
	clocks       map[int]*harness.Clock // by worker, and of the gateway; nil unless the fault needs them
}

// endpoint is a port of a worker.
type endpoint struct {
	worker int
	port   string
}

const (
	raftPort, flightPort = "Raft", "Flight"
	// gateway stands for the gateway where the number of a worker is expected.
	gateway = -1
)

func startLab(t *testing.T, f fault) *lab {
	l := &lab{proxies: map[endpoint]*faultproxy.Links{}}
	nodes := harness.FreeNodePorts(t, cmp.Or(f.workers, harness.Workers))
	for i := 0; f.proxied && i < len(nodes); i++ {
		nodes[i].RaftListen = l.proxy(t, endpoint{i, raftPort}, nodes[i].Raft)
		nodes[i].FlightListen = l.proxy(t, endpoint{i, flightPort}, nodes[i].Flight)
	}
	l.Cluster = harness.PlanCluster(t, nodes, 1)
	if f.prepare != nil {
		f.prepare(l)
	}
	for i := range nodes {
		l.startWorker(i)
	}
	l.useProgramOf(gateway)
	l.StartGateway(0)
	l.register(gateway, l.Gateways[0])
	l.AwaitAll()
	l.admin = harness.Dial(t, l.Flight)
	harness.AwaitNodes(t, l.admin, len(nodes))
	harness.MustExec(t, l.admin, "CALL skein.set_setting('rebalance', 'false')")
	for l.metaLeader() == 0 { // The first worker would have two roles.
		l.Workers[0].Stop()
		harness.AwaitNodes(t, l.admin, len(nodes)-1)
		l.startWorker(0)
		l.AwaitWorker(0)
		harness.AwaitNodes(t, l.admin, len(nodes))
	}
	return l
}

// proxy listens at the address of an endpoint, and returns the address at which its worker must listen.
func (l *lab) proxy(t *testing.T, e endpoint, address string) (behind string) {
	links, behind := faultproxy.NewLinks(), harness.FreePorts(t, 1)[0]
	links.Serve(harness.ListenAt(t, address), strconv.Itoa(e.worker), behind)
	t.Cleanup(func() { harness.NoError(t, links.Close()) })
	l.proxies[e] = links
	return behind
}

func (l *lab) startWorker(i int) {
	l.useProgramOf(i)
	l.StartWorker(i)
	l.register(i, l.Workers[i])
}

// register lets the proxies recognize the connections of a process.
func (l *lab) register(number int, p *harness.Process) {
	for _, links := range l.proxies {
		links.Know(strconv.Itoa(number), p.Cmd.Process.Pid)
	}
}

func (l *lab) metaLeader() (worker int) {
	harness.Eventually(l.T, "the meta group's leader", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, l.admin, "SELECT node_id - 1 FROM skein.nodes WHERE meta_role = 'leader' AND reachable")
		if err != nil || len(rows) != 1 {
			return fmt.Errorf("%v, %v", rows, err)
		}
		worker, err = strconv.Atoi(rows[0])
		return err
	})
	return worker
}

// assign chooses the faulty worker, and gives it a role.
func (l *lab) assign(r role) {
	l.faulty, l.peer = 1, l.metaLeader()
	if l.peer == l.faulty {
		l.faulty = 2
	}
	switch r {
	case metaLeader:
		l.faulty, l.peer = l.peer, 0
	case firstWorker:
		l.faulty = 0
	case tabletLeader:
		l.lead(l.faulty)
	case follower:
		for other := harness.Workers; other < len(l.Workers); other++ { // The peer lacks some tablets of a larger cluster.
			l.lead(other)
		}
		l.lead(l.peer)
	}
	if l.peer == l.faulty { // The first worker has won an election since the start.
		l.peer = 1
	}
}

// lead makes a worker the leader of all its tablets.
func (l *lab) lead(worker int) {
	tablets, err := harness.Query(harness.Context(l.T), l.admin, fmt.Sprint("SELECT tablet_id FROM skein.replicas WHERE node_id = ", worker+1))
	harness.NoError(l.T, err)
	for _, tablet := range tablets {
		harness.Eventually(l.T, "moving a leader", func(ctx context.Context) error {
			_, err := l.admin.Exec(ctx, fmt.Sprintf("CALL skein.transfer_leader(%s, %d)", tablet, worker+1))
			return err
		})
	}
}
