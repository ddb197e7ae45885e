package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/recovery"
	"skein/consensus/internal/sweep"
	"skein/consensus/internal/syncutil"
	"skein/consensus/internal/transport"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/base/reserve"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// DefaultCluster is the cluster name of a NodeConfig that gives none.
const DefaultCluster = "skein"

// NodeConfig describes a Node.
type NodeConfig struct {
	// DataDir is the node's own directory. It holds the identity, the store and
	// the Raft logs. It must have been provisioned, see Provision.
	DataDir string
	// Cluster and NodeID must be those of the directory's identity, where given.
	Cluster string
	NodeID  catalog.NodeID
	// Members are addresses of the cluster's nodes, possibly including this one. At the start they override the
	// addresses in the identity and the metadata. An address that a node registers later takes precedence.
	Members map[catalog.NodeID]datadir.Peer
	// Self is this node's advertised address. It overrides Members and the identity.
	Self datadir.Peer
	// InitIfEmpty provisions an empty directory as node NodeID of a new cluster whose founders are Members.
	InitIfEmpty bool
	// InitPrivileges revokes pg_all_access from PUBLIC if the node is a founder of a new cluster.
	InitPrivileges bool
	// Standalone is set for a single-node cluster that can never be joined.
	Standalone bool
	// LocalGateways promises that all gateways of a standalone node run in its process, and so end with it. A transaction
	// then needs only one sync.
	LocalGateways bool
	Zone          string // where the node is, for placement
	Version       string // of the build
	// Slot is the node's ordinal in a set of SetSize workers, plus one. Both are 0 outside a set.
	Slot, SetSize int
	// InSlot returns the addresses of the set's worker with a slot. It is nil outside a set.
	InSlot func(slot int) datadir.Peer
	// Fork, if not "", turns a copy of a cluster's directories into a separate cluster. All its nodes must use the same
	// value.
	Fork string
	// Waiting, if not nil, is called with the reason while StartNode is blocked. Without it, StartNode fails with
	// ErrCopy on a copied directory instead of waiting.
	Waiting func(reason error)
	// ListenAddress is where to listen for Raft, "" for the node's RaftAddress.
	ListenAddress string
	// Ask, if not nil, runs a meta command on the worker at a Flight address. A node at a new address registers this
	// way, because its peers cannot answer its Raft messages until they have that address.
	Ask func(ctx context.Context, address, command string, body []byte) ([]byte, error)
	// DiskReserve is the bytes that the node sets aside for a full disk. 0 is none, and -1
	// derives them from the size of the volume.
	DiskReserve int64
	// BucketCacheBytes bounds the disk cache of Host.Bucket. 0 is no cache.
	BucketCacheBytes int64
	// Store adjusts the store; Dir and Logger are set by the node.
	Store storage.Options
	// Host adjusts the Raft host. The node sets the fields that follow from NodeConfig.
	Host   Config
	Logger *slog.Logger // nil for slog.Default
}

// resolveAlias gives a node the addresses that Members lists under its alias.
func (c *NodeConfig) resolveAlias(node, alias catalog.NodeID) {
	if peer, listed := c.Members[alias]; listed {
		c.Members = maps.Clone(c.Members) // The map is the caller's.
		c.Members[node] = cmp.Or(c.Members[node], peer)
	}
}

// Node is a running worker's replicated state: its store, its Raft host, its replica of the meta group, and the loops
// that keep tablet replicas in line with the metadata.
type Node struct {
	cfg      NodeConfig
	identity datadir.Identity
	own      datadir.Peer
	// movedPeers are the new Raft addresses of the peers during a fork or a relocation, and nil otherwise.
	movedPeers map[catalog.NodeID]string
	log        *slog.Logger
	lock       *datadir.Lock
	reserve    *reserve.Reserve
	store      *storage.Store
	host       *Host
	meta       *Meta
	guard      *volumeGuard // nil in a standalone cluster
	gossip     *gossip      // nil in a standalone cluster

	cancel context.CancelFunc
	loops  sync.WaitGroup
	ready  chan struct{} // closed once this node is registered

	logs     atomic.Pointer[raftLogs]       // the host's, for the store's goroutines; nil until it is open
	noted    atomic.Pointer[compat.Cluster] // the cluster's version as recorded in the directory
	checks   atomic.Pointer[Checks]         // the host's, for uploads; nil until the node follows the metadata
	behind   atomic.Int64                   // replicas that catchUp waits for
	caughtUp atomic.Bool
	settled  atomic.Bool // see Settled

	timestamps storedTimestamps
	spare      *spareKeeper // nil in the simulation

	refusing sync.Once
	refused  chan struct{} // closed once refusal is set
	refusal  error

	bucketProbe bucketProbe
}

// StartNode opens the node's directory and starts all layers. It returns while the local replicas are starting, and
// WaitReady waits for their quorums. The caller must Close the node. An unusable directory causes ErrNotProvisioned,
// ErrForeignDirectory, ErrDamaged, ErrRolledBack, ErrOverwritten or ErrCopy.
func StartNode(ctx context.Context, cfg NodeConfig) (*Node, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	if err := datadir.CheckMembers(cfg.Members); err != nil {
		return nil, fmt.Errorf("node config: %w", err)
	}
	n := &Node{cfg: cfg, spare: &spareKeeper{}, ready: make(chan struct{}), refused: make(chan struct{})}
	closing := context.WithoutCancel(ctx)
	orClose := func(err error) error {
		if err == nil {
			return nil
		}
		return errors.Join(n.nameFullDisk(nameDamage(err)), n.Close(closing))
	}
	if err := orClose(n.identify()); err != nil {
		return nil, err
	}
	// A write cannot be interrupted while it waits for disk space, so a start that times out closes the node later.
	err := n.reserve.UnlessStalled(func() error { return orClose(n.start(ctx)) }, func() { _ = n.Close(closing) })
	if err != nil {
		return nil, err
	}
	host, hostname := n.hostConfig(), n.host.logs.hostname
	n.reserve.Keep(func() { n.freeLogSpace(host, hostname, true) })
	return n, nil
}

// identify locks the directory, reads its identity, and opens its disk reserve.
func (n *Node) identify() (err error) {
	cfg := &n.cfg
	var founder datadir.Identity
	if cfg.InitIfEmpty {
		if founder, err = datadir.Founder(cmp.Or(cfg.Cluster, DefaultCluster), "", cfg.NodeID, cfg.Members); err != nil {
			return fmt.Errorf("node config: %w", err)
		}
	}
	n.lock, n.identity, err = datadir.Open(cfg.DataDir, founder)
	if err != nil {
		return err
	}
	id := n.identity
	otherCluster := cfg.Cluster != "" && cfg.Cluster != id.Cluster
	otherNode := cfg.NodeID != 0 && cfg.NodeID != id.Node && cfg.NodeID != id.Own().Alias
	if otherCluster || otherNode {
		return fmt.Errorf("%w: %s belongs to %s, not to node %d of cluster %q",
			datadir.ErrForeignDirectory, cfg.DataDir, id, cmp.Or(cfg.NodeID, id.Node), cmp.Or(cfg.Cluster, id.Cluster))
	}
	if len(id.Nodes) == 0 { // The first identity format lists no nodes.
		if _, ok := cfg.Members[id.Node]; !ok {
			return fmt.Errorf("node config: node %d is not among the %d members", id.Node, len(cfg.Members))
		}
	}
	for _, node := range id.Nodes {
		cfg.resolveAlias(node.ID, node.Alias)
	}
	n.own = cmp.Or(cfg.Self, cfg.Members[id.Node], peersOf(id)[id.Node])
	noted, err := datadir.ReadVersion(cfg.DataDir)
	if err != nil {
		return err
	}
	n.noted.Store(&noted)
	n.log = cfg.Logger.With("node", uint64(id.Node))
	n.reserve, err = reserve.Open(cfg.DataDir, fmt.Sprint("node ", id.Node), cfg.DiskReserve, n.log)
	return err
}

// start opens the layers from the bottom up. After a failure, Close closes those that were opened.
func (n *Node) start(ctx context.Context) (err error) {
	cfg := &n.cfg
	restored, err := datadir.Restore(cfg.DataDir)
	if err != nil {
		return err
	}
	for _, path := range restored {
		n.log.Warn("a file was damaged or missing, and is restored from its spare copy", "file", path)
	}
	logs, err := inspectLogs(ctx, cfg.DataDir, n.hostConfig())
	if err != nil {
		return err
	}
	recovered, err := recovery.Pending(cfg.DataDir)
	if err != nil {
		return err
	}
	// Convert the logs before opening the store, which writes to it. If the conversion fails, the earlier release must
	// still be able to open the directory.
	host := n.hostConfig()
	hostname, err := host.prepareDir()
	if err != nil {
		return err
	}
	n.freeLogSpace(host, hostname, false)
	options := cfg.Store
	options.Dir, options.Logger = storeIn(cfg.DataDir), cfg.Logger
	options.Version = func() compat.Cluster { return *n.noted.Load() }
	if host.Bucket != nil {
		options.Bucket, options.BucketCacheBytes = sweep.CheckedUploads(host.Bucket, n.checkBucket), cfg.BucketCacheBytes
		options.BucketCacheDir = filepath.Join(cfg.DataDir, datadir.BucketCache)
	}
	if host.defersSyncs {
		options.SyncLog, options.LocalSessions = n.syncDeferred, true
	}
	n.store, err = storage.Open(options)
	if err != nil {
		return fmt.Errorf("opening the store in %s: %w", options.Dir, err)
	}
	if err := compareStore(n.store, logs); err != nil {
		return err
	}
	var lost []catalog.NodeID
	for _, command := range recovered {
		lost = append(lost, command.Lost...)
	}
	if err := n.checkVolume(ctx, lost); err != nil {
		return err
	}
	n.host, err = OpenHost(n.hostConfig())
	if err != nil {
		return err
	}
	n.logs.Store(n.host.logs)
	n.host.ceiling = restoreCeiling(ctx, n.host)
	if err := n.timestamps.restore(n.host); err != nil {
		return err
	}
	if err := useVersion(n.host, *n.noted.Load()); err != nil {
		return err
	}
	if err := datadir.MarkStarted(cfg.DataDir); err != nil {
		return err
	}
	for _, id := range lost {
		n.host.book.MarkLost(id)
	}
	var reconcile *reconciler
	started := make(chan struct{})
	n.meta, err = n.host.StartMeta(ctx, n.founding(), func(*metastore.MetaSnapshot) {
		n.host.changed.Notify()
		if syncutil.IsClosed(started) {
			reconcile.changed()
		}
	})
	if err != nil {
		return err
	}
	n.meta.forming.workers.Store(int64(cfg.SetSize))
	reconcile = newReconciler(n.host, n.meta)
	close(started)
	// Ask the peers whether a recovery has removed this node. Removed nodes that restart together would have a quorum
	// of their own, and must not serve.
	n.host.transport.Greet(ctx)
	if err := n.Refusal(); err != nil {
		return err
	}
	loops, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n.cancel = cancel
	n.startGossip(loops)
	n.loops.Go(func() { n.keepClock(loops) })
	if err := n.recordFork(ctx); err != nil {
		return err
	}
	relocates := n.movedPeers != nil
	n.meta.relocating.Store(relocates)
	n.loops.Go(func() { n.register(loops) })
	n.loops.Go(func() { endReplay(loops, n) })
	n.loops.Go(func() {
		// Until a recovery is recorded, the metadata contradicts the logs.
		if !n.recordRecovery(loops, recovered) {
			return
		}
		if relocates {
			select {
			case <-n.ready:
			case <-loops.Done():
				return
			}
		}
		n.follow(loops, reconcile)
	})
	return nil
}

// follow starts the loops that act on the metadata.
func (n *Node) follow(ctx context.Context, reconcile *reconciler) {
	if !n.cfg.Standalone {
		n.host.sleepers.connect()
		n.host.vitals.started.Store(true)
		n.loops.Go(func() { n.host.vitals.run(ctx) })
		n.loops.Go(func() { withdrawals{n.host}.run(ctx) })
	}
	n.checks.Store(n.host.checks)
	n.loops.Go(func() { reconcile.run(ctx) })
	n.loops.Go(func() { newRepairer(n.host, n.meta).run(ctx) })
	n.loops.Go(func() { newMover(n.host, n.meta).run(ctx) })
	n.loops.Go(func() { n.schedule(ctx) })
	n.loops.Go(func() { n.endHistory(ctx) })
	n.loops.Go(func() { dropAbandonedRestores(ctx, n) })
	n.loops.Go(func() { runChecks(ctx, n.host, &n.host.checks.scrubber) })
	n.loops.Go(func() { runChecks(ctx, n.host, &n.host.checks.comparer) })
	n.loops.Go(func() { runChecks(ctx, n.host, &n.host.checks.outcomes) })
	n.loops.Go(func() { n.sweepBucket(ctx) })
	n.loops.Go(func() { n.reportSpace(ctx) })
	n.loops.Go(func() { n.probeBucket(ctx) })
	n.loops.Go(func() { n.host.leaderships.shed(ctx) })
	n.loops.Go(func() { newResumer(n.host, reconcile.changed).run(ctx) })
	if !n.cfg.Standalone {
		n.loops.Go(func() { newMetaMembership(n.host, n.meta).run(ctx) })
	}
}

func (n *Node) hostConfig() Config {
	c := n.cfg.Host
	c.Cluster, c.ClusterID, c.NodeID = n.identity.Cluster, n.identity.ClusterID, n.identity.Node
	c.fork, c.forkedSpace, c.guard = n.identity.Fork, n.identity.Space, n.guard
	c.DataDir = filepath.Join(n.cfg.DataDir, "raft")
	c.RaftAddress = n.own.RaftAddress
	c.ListenAddress = n.cfg.ListenAddress
	c.Store, c.Logger, c.defersSyncs = n.store, n.cfg.Logger, n.cfg.Standalone && n.cfg.LocalGateways
	c.declaredLost = func(by catalog.NodeID) {
		n.refuse(sqlstate.New(sqlstate.ObjectNotInState, "node %d says that a recovery has removed node %d from the cluster, or another node has replaced it", by, c.NodeID).
			WithHint("Do not start this data directory again. Join its machine as a new node, with an empty data directory."))
	}
	c.outdated = func(refusal error) { n.refuse(refusal) }
	c.Peers = map[catalog.NodeID]string{}
	for id, peer := range peersOf(n.identity) {
		c.Peers[id] = peer.RaftAddress
	}
	c.aliases = map[catalog.NodeID]catalog.NodeID{}
	for _, node := range n.identity.Nodes {
		c.aliases[node.ID] = node.Alias
	}
	c.Told = map[catalog.NodeID]string{}
	maps.Copy(c.Told, n.movedPeers)
	for id, peer := range n.cfg.Members {
		c.Told[id] = peer.RaftAddress
	}
	delete(c.Told, c.aliases[c.NodeID]) // The replaced node had this node's address.
	return c
}

// founding returns how the node enters the meta group.
func (n *Node) founding() MetaFounding {
	f := MetaFounding{Standalone: n.cfg.Standalone}
	switch {
	case n.identity.Joined:
	case len(n.identity.Nodes) > 0:
		f.Founders = slices.Sorted(maps.Keys(peersOf(n.identity)))
	default:
		f.Founders = slices.Sorted(maps.Keys(n.cfg.Members))
	}
	f.Named = slices.Sorted(maps.Keys(n.cfg.Members))
	return f
}

// Ready reports whether the meta group has had a quorum, this node is registered, and its meta replica has not failed.
func (n *Node) Ready() bool { return syncutil.IsClosed(n.ready) && n.meta.sm.group().err() == nil }

// Incompatible names the workers that this node refuses because their compatibility
// version is not adjacent. It returns nil if there are none.
func (n *Node) Incompatible() error { return n.meta.host.transport.Incompatible() }

// Refused returns a channel that is closed when the cluster permanently refuses this node.
func (n *Node) Refused() <-chan struct{} { return n.refused }

// Refusal returns nil until Refused is closed, and then the reason, which wraps ErrNodeRefused.
func (n *Node) Refusal() error {
	if !syncutil.IsClosed(n.refused) {
		return nil
	}
	return n.refusal
}

// Identity is the identity stored in the node's directory.
func (n *Node) Identity() datadir.Identity { return n.identity }

// ID is the node's id.
func (n *Node) ID() catalog.NodeID { return n.identity.Node }

// Host is the node's Raft host, for tablets.
func (n *Node) Host() *Host { return n.host }

// Meta is the node's access to the meta group.
func (n *Node) Meta() *Meta { return n.meta }

// Store is the node's store.
func (n *Node) Store() *storage.Store { return n.store }

// Clock is the node's hybrid logical clock.
func (n *Node) Clock() *hlc.Clock { return n.host.clock }

// Close stops the layers in reverse order. If ctx ends first, Close returns early and leaves the directory locked,
// because background work may still be writing to it.
func (n *Node) Close(ctx context.Context) error {
	if n.host != nil && n.meta != nil {
		n.meta.blocks.giveAllBack(ctx)
	}
	if n.cancel != nil {
		n.cancel()
		n.loops.Wait()
		n.cancel = nil
	}
	if n.host != nil {
		if err := n.host.Close(ctx); err != nil {
			return err
		}
		n.host.ceiling.close()
		if n.cfg.Standalone {
			n.timestamps.save(n.host, *n.noted.Load())
		}
		n.host = nil
	}
	var errs []error
	if n.store != nil {
		errs = append(errs, n.store.Close())
		n.store = nil
	}
	if n.reserve != nil {
		errs = append(errs, n.reserve.Close())
		n.reserve = nil
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Release())
		n.lock = nil
	}
	return errors.Join(errs...)
}

// peersOf returns the addresses of the nodes in an identity.
func peersOf(id datadir.Identity) map[catalog.NodeID]datadir.Peer {
	peers := make(map[catalog.NodeID]datadir.Peer, len(id.Nodes))
	for _, n := range id.Nodes {
		peers[n.ID] = datadir.Peer{RaftAddress: n.RaftAddress, FlightAddress: n.FlightAddress}
	}
	return peers
}

// freeLogSpace deletes the recycled write-ahead logs of the log stores while the node's reserve is low. If the stores
// are not open, it also frees their preallocated space.
func (n *Node) freeLogSpace(host Config, hostname string, open bool) {
	for number := 0; number < logStores && n.reserve.Low(); number++ {
		store := raftdir.Store(host.DataDir, hostname, transport.DeploymentID(host.space()), number)
		var err error
		if !open {
			err = store.TrimLogs()
			n.reserve.Reclaim()
		}
		if err == nil {
			err = store.FreeRecycledLogs()
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			n.log.Warn("freeing disk space of the Raft log failed", "error", err)
		}
	}
}

// nameFullDisk adds the free space and a remedy to an error that a full disk has caused.
func (n *Node) nameFullDisk(err error) error {
	if !reserve.IsFull(err) {
		return err
	}
	free, _, _ := reserve.Space(n.cfg.DataDir) // 0 if unknown
	return reserve.Exhausted(fmt.Sprint("node ", cmp.Or(n.identity.Node, n.cfg.NodeID)), n.cfg.DataDir, free, err)
}
