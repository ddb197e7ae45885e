package simulation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/gateway"
	"skein/internal/base/cpusched"
	"skein/internal/base/hlc"
	"skein/internal/base/memdisk"
	"skein/internal/base/raftapi"
	"skein/internal/metastore"
	"skein/storage"
	"skein/worker"
)

const (
	workerCount  = 3
	gatewayCount = 2
)

// workerNode is a worker's machine. Its disk and its Raft logs survive a crash.
type workerNode struct {
	identity      consensus.Identity
	name          string
	wall          *wallClock
	disk          *memdisk.Disk
	logs          map[uint64]uint64 // the ids of the replicas that have a log, by group
	generations   []byte            // the content of their file
	lastTimestamp uint64            // of its last process
	lastWall      time.Time
	stale         bool // The disk is a snapshot of another machine's.

	process *process
	clock   *hlc.Clock
	raft    *raftHost
	node    *consensus.Node
	server  *worker.Server
	metrics *prometheus.Registry
	stopped chan struct{} // closed when a crashed process has let go of the disk

	cpu           *cpusched.Scheduler
	stopScheduler func()
}

// gatewayNode is a gateway's machine. Clients reach it without faults or delay.
type gatewayNode struct {
	name     string
	wall     *wallClock
	process  *process
	server   *gateway.Server
	rpc      *grpc.Server
	listener *bufconn.Listener
}

// startCluster starts all nodes and waits until they are ready.
func (s *simulation) startCluster() {
	members := map[catalog.NodeID]consensus.Peer{}
	for id := catalog.NodeID(1); id <= workerCount; id++ {
		members[id] = consensus.Peer{RaftAddress: fmt.Sprintf("w%d:1", id), FlightAddress: fmt.Sprintf("w%d:2", id)}
	}
	for id := catalog.NodeID(1); id <= workerCount; id++ {
		s.workers = append(s.workers, &workerNode{
			identity: must(consensus.Founder(consensus.DefaultCluster, "", id, members)), name: fmt.Sprint("w", id),
			wall: s.newWallClock(int(id-1) == s.knobs.WrongWorker), disk: must(memdisk.New()), logs: map[uint64]uint64{},
		})
	}
	for _, w := range s.workers {
		s.startWorker(w)
	}
	for _, w := range s.workers {
		check(w.node.WaitReady(context.Background()))
	}
	for i := range gatewayCount {
		g := &gatewayNode{name: fmt.Sprint("g", i+1), wall: s.newWallClock(true)}
		s.gateways = append(s.gateways, g)
		s.startGateway(g)
	}
	for _, g := range s.gateways {
		for g.server.Ready() != nil && s.now() < time.Minute {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// stopCluster ends all processes and frees the disks.
func (s *simulation) stopCluster() {
	s.stopGateways()
	for _, w := range s.workers {
		s.crashWorker(w)
	}
	s.tasks.Wait()
	for _, w := range s.workers {
		check(w.disk.Close())
	}
}

func (s *simulation) stopGateways() {
	for _, g := range s.gateways {
		s.crashGateway(g)
	}
	s.gateways = nil
}

func (s *simulation) workerAt(address string) *workerNode {
	return s.workers[slices.IndexFunc(s.workers, func(w *workerNode) bool { return w.identity.Own().FlightAddress == address })]
}

// metadata returns the newest metadata that any worker has.
func (s *simulation) metadata() *metastore.MetaSnapshot {
	newest := s.workers[0].node.Meta().Local()
	for _, w := range s.workers {
		if local := w.node.Meta().Local(); local.Version > newest.Version {
			newest = local
		}
	}
	return newest
}

// startNode starts a process with a node. self is the zero Peer for the addresses of its identity.
func (s *simulation) startNode(w *workerNode, self consensus.Peer) (*consensus.Node, error) {
	p, k := &process{name: w.name}, &s.knobs
	s.tracef("%s starts", p.name)
	host := &raftHost{sim: s, worker: w, process: p, replicas: map[uint64]*replica{}, greeted: map[*raftHost]bool{}}
	w.process, w.raft, w.stopped = p, host, make(chan struct{})
	w.cpu = s.startScheduler(w)
	w.startClock()
	clock := w.clock
	return consensus.StartSimulated(context.Background(), consensus.NodeConfig{
		Logger: s.logger(p), Self: self,
		Store: storage.Options{
			Memory: w.disk, Logger: s.logger(p), Now: hlc.SourceOf(clock).Physical,
			History: k.History, DeletedHistory: k.History, CompactAfter: k.CompactAfter, QuietAfter: k.History, Scheduler: w.cpu,
		},
		// Clients move the replicas, and the balancer never has a turn.
		Host: consensus.Config{
			Clock: clock, BalanceEvery: 24 * time.Hour, PromiseAfter: k.PromiseAfter, LongLeaseAfter: k.LongLeaseAfter, Bucket: bucket{s, p},
		},
	}, w.identity, func(listener raftio.IRaftEventListener) raftapi.Host {
		host.listener = listener
		return host
	})
}

func (s *simulation) startWorker(w *workerNode) {
	node := must(s.startNode(w, consensus.Peer{}))
	p, k := w.process, &s.knobs
	w.node, w.metrics = node, prometheus.NewRegistry()
	w.server = must(worker.New(worker.Config{
		Node: worker.NodeOf(node), Logger: s.logger(p), DialOptions: s.dialOptions(p), Scheduler: w.cpu,
		Authority:   flightproto.NewAuthority(func() []catalog.SigningKey { return node.Meta().Local().Keys }, "", nil).WithClocks(w.agreedTime, w.earliestTime),
		InlineBytes: k.InlineBytes, MaxPlans: k.Plans, ResolveAfter: k.ResolveAfter, StagedAlone: k.StagedAlone, Registerer: w.metrics,
		CPUTime: func() time.Duration { return 0 }, MemoryUse: func() int64 { return 0 },
	}))
	p.service = wrapWorker(w.server)
}

// wrapWorker lets a test give the workers a bug.
var wrapWorker = func(server flight.FlightServer) flight.FlightServer { return server }

// crashWorker cuts a worker off at once. Its goroutines end in the background, where nothing
// that they do reaches another process or a Raft log.
func (s *simulation) crashWorker(w *workerNode) {
	s.tracef("%s crashes", w.name)
	s.checkNotRefused(w)
	w.lastTimestamp, w.lastWall = w.clock.Now(), w.clock.Wall()
	s.kill(w.process)
	w.raft.crash()
	w.stopScheduler()
	s.tasks.Go(func() {
		_ = w.server.Close(ended()) // it reports the calls that it had to cancel
		s.countFollowerReads(w.metrics)
		check(w.node.Close(context.Background()))
		close(w.stopped)
	})
}

func (s *simulation) startGateway(g *gatewayNode) {
	p := &process{name: g.name}
	s.tracef("%s starts", p.name)
	var seeds []string
	for _, w := range s.workers {
		seeds = append(seeds, w.identity.Own().FlightAddress)
	}
	server := must(gateway.New(gateway.Config{Workers: seeds, Wall: g.wall.now, Logger: s.logger(p), DialOptions: s.dialOptions(p)}))
	rpc := grpc.NewServer(append(gateway.ServerOptions(), grpc.NumStreamWorkers(0), grpc.WaitForHandlers(true),
		grpc.ReadBufferSize(0), grpc.WriteBufferSize(socketBytes))...)
	server.Register(rpc)
	listener := bufconn.Listen(socketBytes)
	s.tasks.Go(func() { _ = rpc.Serve(listener) }) // until the crash
	g.process, g.server, g.rpc, g.listener = p, server, rpc, listener
}

const socketBytes = 8 << 10

func (s *simulation) crashGateway(g *gatewayNode) {
	s.tracef("%s crashes", g.name)
	s.kill(g.process)
	rpc, server := g.rpc, g.server
	s.tasks.Go(func() {
		rpc.Stop()
		_ = server.Close(ended()) // it reports the work that it had to cancel
	})
}

func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// check panics at an error that no fault explains. The traceback names the seed.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
