package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/ops"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/clocksync"
	"skein/internal/base/walltime"
	"skein/internal/cli/config"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/storage"
	"skein/worker"
)

// RunWorker serves a worker's fragments and replicas until ctx ends or it fails. started is called with the addresses
// each time the worker starts a node, while the other workers may still be unreachable.
func RunWorker(ctx context.Context, c config.Worker, version string, logger *slog.Logger, started func(Endpoints)) error {
	var m *provisioner
	if c.InSet() {
		var err error
		if m, err = newSetProvisioner(c, logger); err != nil {
			return err
		}
	}
	for {
		// A removed worker of a set must not exit: its supervisor would restart it over and over.
		err := runNode(ctx, c, m, version, logger, started)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, consensus.ErrDamaged):
			if m, err = afterDamage(c, m, err, logger); err != nil {
				return err
			}
		case !c.InSet():
			return err
		case staleVolume(err):
			logger.Error("this worker takes no part in the cluster with its data directory", "error", err)
			// Without a mark in the directory, the next attempt opens the store again.
			if consensus.CheckDirectory(c.Data) == nil && sleep(ctx, maxBackoff) != nil {
				return nil
			}
		case !m.wasRemoved(ctx):
			return err
		}
	}
}

// runNode serves one node. Outside a set, m is nil until damage is found.
func runNode(ctx context.Context, c config.Worker, m *provisioner, version string, logger *slog.Logger, started func(Endpoints)) (err error) {
	p := newProcess(c.Process, version, logger)
	defer p.finish(ctx, &err)
	p.sizeCaches(&c.Cache, &c.Memory)
	p.fragments = c.MaxFragments
	if err := p.openFilesAndBucket(c.Files, c.ColdRows, c.Data, c.Data, c.Key); err != nil {
		return err
	}
	http, err := p.serveHTTP(nil)
	if err != nil {
		return err
	}
	waits := func(why error) { p.setReady(func() error { return why }) }
	if m != nil {
		if err := m.provision(ctx, waits); err != nil {
			return err
		}
		p.setReady(func() error { return errStarting })
		c.Zone, c.InitIfEmpty = m.Zone, false
	}
	nodeConfig, node, err := workerNode(ctx, c, version, logger)
	if err != nil {
		return err
	}
	certificates, err := openNodeTLS(c.NodeTLS, node, logger)
	if err != nil {
		return err
	}
	nodeConfig.Waiting = waits
	nodeConfig.Store = storage.Options{Volume: c.Volume, CacheBytes: p.cacheBytes, DefaultOf: worker.ColumnDefault, ComputedKeys: worker.ComputedKeys, HistoryMinFree: c.HistoryMinFree}
	l, err := listen("flight", cmp.Or(c.Flight, nodeConfig.Self.FlightAddress))
	if err != nil {
		return err
	}
	running, err := p.startWorker(ctx, l, c.ClusterSecret, certificates, nodeConfig)
	if err != nil {
		return err
	}
	host, users := running.Host(), p.createFirstUsers(running, c.FirstUsers)
	p.setReady(func() error {
		if !running.Ready() {
			return errors.Join(errors.New("this worker has not reached a majority of the cluster's workers yet"), running.Incompatible())
		}
		return cmp.Or(host.Stopped(), running.CatchingUp(), running.Settled(), users())
	})
	p.onStop("service to gateways", p.withinHalf(p.drain))
	started(Endpoints{Flight: l.Addr().String(), HTTP: http, Data: c.Data, Node: running.Identity().String()})
	return p.wait(ctx)
}

// workerNode finds out which node the worker is and where it is reached. It
// refuses a data directory that was not provisioned.
func workerNode(ctx context.Context, c config.Worker, version string, logger *slog.Logger) (consensus.NodeConfig, uint64, error) {
	out := consensus.NodeConfig{
		Cluster: c.Cluster, NodeID: catalog.NodeID(c.NodeID), DataDir: c.Data, Members: peers(c.Members),
		InitIfEmpty: c.InitIfEmpty, InitPrivileges: c.InitPrivileges, Fork: c.Fork,
		Zone: c.Zone, Version: version, ListenAddress: c.RaftListen, DiskReserve: c.ReserveBytes(),
	}
	if c.InSet() {
		out.Slot, out.SetSize = c.Number+1, c.SetSize
		out.InSlot = func(slot int) consensus.Peer {
			return consensus.Peer{RaftAddress: c.RaftOf(slot - 1), FlightAddress: c.FlightOf(slot - 1)}
		}
	}
	if c.Wall != nil {
		out.Host.Clock = clocksync.NewClock(c.Wall, false)
	}
	id, err := consensus.ReadIdentity(c.Data)
	switch {
	case errors.Is(err, consensus.ErrNotProvisioned) && c.InitIfEmpty:
		if err := awaitFounder(ctx, c, logger); err != nil {
			return out, 0, err
		}
		id.Node = out.NodeID
	case errors.Is(err, consensus.ErrNotProvisioned):
		return out, 0, fmt.Errorf("%w; provision it with skein admin cluster init, if the worker is one that a cluster begins with, "+
			"or with skein admin cluster join", err)
	case err != nil:
		return out, 0, err
	}
	out.Self = advertised(c, id)
	if out.Self.RaftAddress == "" || out.Self.FlightAddress == "" {
		return out, 0, fmt.Errorf("node %d is not among the members; give its addresses with raft and advertise", id.Node)
	}
	return out, configuredID(id), c.CheckPlaintext(out.Self.RaftAddress, out.Self.FlightAddress, c.Flight, c.RaftListen)
}

// configuredID returns the id by which settings and certificates name a directory's node.
func configuredID(id consensus.Identity) uint64 { return uint64(cmp.Or(id.Own().Alias, id.Node)) }

// advertised returns a node's addresses from the settings, or else from its identity.
func advertised(c config.Worker, id consensus.Identity) consensus.Peer {
	c.NodeID = uint64(id.Node)
	self, listed := c.Self()
	if !listed {
		c.NodeID = configuredID(id)
		self, _ = c.Self()
	}
	return consensus.Peer{RaftAddress: cmp.Or(self.Raft, id.Own().RaftAddress), FlightAddress: cmp.Or(self.Flight, id.Own().FlightAddress)}
}

// startWorker starts a node and serves its worker on l.
func (p *process) startWorker(ctx context.Context, l net.Listener, secret string, certificates *nodeTLS, nodeConfig consensus.NodeConfig) (*consensus.Node, error) {
	node, w, err := p.newWorker(ctx, l.Addr().String(), secret, certificates, nodeConfig)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	removed := func(id catalog.NodeID) bool {
		metadata := node.Meta().Local()
		n, _ := metadata.Node(id)
		keepsCertificate := func(successor metastore.NodeInfo) bool { return successor.Alias == id }
		return n.Status() == metastore.NodeRemoved && !slices.ContainsFunc(metadata.InUse(), keepsCertificate)
	}
	l, options := flightproto.Listener(l), certificates.serverOptions(removed)
	if nodeConfig.Slot != 0 || node.Identity().Own().Alias != 0 {
		l, options = closableListener{l}, append(options, refuseMisdirected(node, nodeConfig.Self.FlightAddress))
	} else if !nodeConfig.Standalone {
		options = append(options, refuseAtForeignAddress(node, nodeConfig.Self.FlightAddress))
	}
	p.serveFlight(l, "worker", w.rpc, w.Register, options...)
	return node, nil
}

// measuredWorker is a worker with the collector of its RPC metrics.
type measuredWorker struct {
	*worker.Server
	rpc *ops.RPC
}

// newWorker starts a node and its worker, which the process's gateway finds at address.
func (p *process) newWorker(ctx context.Context, address, secret string, certificates *nodeTLS, nodeConfig consensus.NodeConfig) (*consensus.Node, *measuredWorker, error) {
	logger := p.logger.With("role", "worker")
	nodeConfig.Logger = logger
	if err := p.useBucket(&nodeConfig); err != nil {
		return nil, nil, err
	}
	var started atomic.Pointer[consensus.Node]
	metadata := func() *metastore.MetaSnapshot {
		if n := started.Load(); n != nil {
			return n.Meta().Local()
		}
		return &metastore.MetaSnapshot{}
	}
	clock := p.newClock(&nodeConfig)
	now := func() time.Time { t, _ := clock.Agreed(); return t }
	authority := flightproto.NewAuthority(func() []catalog.SigningKey { return metadata().Keys }, secret, now).WithClocks(now, clock.Earliest)
	if certificates != nil {
		nodeConfig.Host.Certificates = certificates
	}
	nodeConfig.Ask = func(ctx context.Context, address, command string, body []byte) ([]byte, error) {
		if lacksKeys := secret == "" && len(metadata().Keys) == 0; lacksKeys && command == membership.CmdRegisterNode {
			return registerFounder(ctx, certificates, authority, address, nodeConfig.NodeID, body)
		}
		return askMeta(ctx, certificates, authority, address, command, body)
	}
	commits := newCommitDurations()
	nodeConfig.Host.Committed = func(took time.Duration) { commits.Observe(took.Seconds()) }
	node, err := consensus.StartNode(ctx, nodeConfig)
	if nodeConfig.Standalone {
		err = offerSalvage(err, nodeConfig.DataDir)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("starting the worker in %s: %w", nodeConfig.DataDir, err)
	}
	started.Store(node)
	p.onStop("node", node.Close)
	p.onStop("metrics", func(context.Context) error {
		p.scrapes.Close() // The collectors read the node.
		return nil
	})
	p.watch(node)
	p.settings.SpillDir = cmp.Or(p.settings.SpillDir, filepath.Join(nodeConfig.DataDir, "spill"))
	if err := errors.Join(p.makeSpillDir(), p.registry.Register(commits), p.registry.Register(nodeCollector{node}), p.registry.Register(bucketCollector{node})); err != nil {
		return nil, nil, err
	}
	memory, queryMemory := p.settings.WorkerOperators(p.reservedBytes)
	w, err := worker.New(worker.Config{
		Authority: authority, Version: nodeConfig.Version, Files: p.files,
		Node: worker.NodeOf(node), Logger: logger, Registerer: p.registry,
		SpillDir: p.settings.SpillDir, SpillLimit: uint64(p.settings.SpillLimit), ProcessMemory: p.operators,
		DialOptions: certificates.dialOptions(func(address string) catalog.NodeID { return metastore.ConfiguredIDAt(metadata(), address) }),
		MemoryBytes: memory, QueryMemoryBytes: queryMemory, QueryCacheBytes: p.queryCacheBytes, WriteBytes: p.settings.Writes(), MaxFragments: p.fragments,
	})
	if err != nil {
		return nil, nil, err
	}
	p.onStop("worker", w.Close)
	p.drain = func(ctx context.Context) error {
		node.Host().HandOver(ctx)
		w.Drain(ctx)
		return nil
	}
	rpc, err := ops.NewRPC(p.registry, "worker", logger)
	if err != nil {
		return nil, nil, err
	}
	p.workers = map[string]*flightproto.Local{address: flightproto.NewLocal(w, rpc, rpc.Intercept)}
	p.localMeta, p.localClock = node.Meta().Local, node.Clock()
	return node, &measuredWorker{w, rpc}, nil
}

// newClock gives a node a clock that follows the cluster's time, and lets its store and the process use that time too.
func (p *process) newClock(c *consensus.NodeConfig) *clocksync.Clock {
	if c.Host.Clock == nil {
		c.Host.Clock = clocksync.NewClock(time.Now, c.Standalone)
	}
	clock := clocksync.Of(c.Host.Clock)
	c.Store.Now = clock.Physical // History ends by the timestamps of its commits.
	if !c.Standalone {
		p.followTime(clock.Agreed)
	}
	return clock
}

// followTime makes the cluster's time that of the process, until it stops.
func (p *process) followTime(source walltime.Source) {
	stop := walltime.Follow(source)
	p.onStop("clock", func(context.Context) error {
		stop()
		return nil
	})
}

// makeSpillDir creates the directory of temporary files, unless it is the system's.
func (p *process) makeSpillDir() error {
	if p.settings.SpillDir == "" {
		return nil
	}
	if err := os.MkdirAll(p.settings.SpillDir, 0o700); err != nil {
		return fmt.Errorf("making the spill directory: %w; give another with spill_dir", err)
	}
	return nil
}

// refusable is a worker's node or a gateway.
type refusable interface {
	Refused() <-chan struct{}
	Refusal() error
}

// watch ends the process when the cluster refuses its node.
func (p *process) watch(node refusable) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		select {
		case <-node.Refused():
			p.failed <- node.Refusal()
		case <-stop:
		}
	}()
	p.onStop("watch over the node", func(context.Context) error {
		close(stop)
		<-stopped
		return nil
	})
}
