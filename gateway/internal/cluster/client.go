package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/auth"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
)

const (
	watchWait    = 20 * time.Second // one long poll of the metadata version
	watchBackoff = 200 * time.Millisecond
	// MetaTimeout bounds one request to the meta group.
	MetaTimeout = 10 * time.Second
	// quorumTimeout bounds a quorum read that can fall back to any replica.
	quorumTimeout = 2 * time.Second
)

// Config configures a Client.
type Config struct {
	// Seeds are the Flight addresses through which the client finds the cluster.
	Seeds []string
	// Pool holds the connections to workers. The caller closes it.
	Pool *flightproto.Pool
	// Secret is the cluster secret, if the cluster has one.
	Secret string
	// WorkerLease is how long a worker may be silent before its queries are abandoned.
	WorkerLease time.Duration
	// HungAfter raises flightproto.HungAfter for the calls of the pool.
	HungAfter time.Duration
	// Identify returns the user who makes a call.
	Identify func(context.Context) auth.Identity
	// Now is the clock by which the down mark of a failed worker expires.
	Now func() time.Time
	// Alone is set if the cluster has no other gateway, so that commits need no commit wait.
	Alone bool
	// LocalMeta, if set, returns the metadata of the only worker, which is in this process.
	LocalMeta func() *metastore.MetaSnapshot
	// LocalClock, if set, is the clock of that worker.
	LocalClock *hlc.Clock
	// Wall is the wall clock of the gateway's machine. Nil is time.Now.
	Wall func() time.Time
	// Self is the record that the client keeps in the meta group. It keeps none without an ID.
	Self metastore.GatewayInfo
	// Logger must not be nil.
	Logger *slog.Logger
}

// Client is the gateway's connection to the cluster. It sends requests to the meta group and follows
// its state. Each change replaces the current Snapshot. It is safe for concurrent use.
type Client struct {
	Clock   *Clock
	Lease   *Lease
	Monitor *Monitor
	Signer  *Signer
	Reads   ReadHolds

	workers   *Workers
	seeds     []string
	log       *slog.Logger
	alone     bool
	snapshots snapshots
	localMeta func() *metastore.MetaSnapshot
	firstRead chan struct{} // a lock, so that concurrent callers do not each read all metadata

	latestNumber atomic.Uint64 // see LatestNumber

	self      metastore.GatewayInfo
	announced atomic.Bool
	admitted  context.Context // see Admitted
	refuse    context.CancelCauseFunc

	// Failures come in bursts: all statements on a lost worker refresh the metadata at once.
	quorum, replicas *coalescer // reads of the metadata
	logged           string     // the last message of checkVersions

	life    context.Context // ends with Close
	stop    context.CancelFunc
	running sync.WaitGroup
}

// New returns a Client that contacts no worker before Start. The caller ends it
// with Close.
func New(cfg Config) *Client {
	ctx, stop := context.WithCancel(context.Background())
	c := &Client{
		Clock: newClock(cfg), workers: newWorkers(cfg.Pool, cfg.Now), seeds: slices.Clone(cfg.Seeds),
		log: cfg.Logger, alone: cfg.Alone, self: cfg.Self, life: ctx, stop: stop,
		localMeta: cfg.LocalMeta, firstRead: make(chan struct{}, 1),
	}
	c.admitted, c.refuse = context.WithCancelCause(context.Background())
	c.snapshots.latest.Store(newSnapshot(&metastore.MetaSnapshot{}, nil))
	c.quorum = newCoalescer(ctx, c.refreshWithin(quorumTimeout, false))
	c.replicas = newCoalescer(ctx, c.refreshWithin(MetaTimeout, true))

	keys := func() []catalog.SigningKey { return c.Current().Meta.Keys }
	c.Signer = &Signer{authority: flightproto.NewAuthority(keys, cfg.Secret, c.Clock.Wall), identify: cfg.Identify}
	c.Lease = newLease(ctx, &c.running, c, c.Clock, c.log)
	c.Monitor = &Monitor{
		snapshots: &c.snapshots, workers: c.workers, leases: newLeases(cfg.WorkerLease), clock: c.Clock, signer: c.Signer,
		seeds: c.seeds, address: cfg.Self.Address,
		hungAfter: max(cfg.HungAfter, flightproto.HungAfter), log: c.log, tasks: &c.running, afterRound: c.checkVersions,
		kick: make(chan struct{}, 1), reports: reports{latest: map[catalog.NodeID]*tracked{}},
		sizedBy: sync.OnceValue(func() time.Time { return time.Now().Add(polledTimeout) }),
	}
	cfg.Pool.WithHungTimeout(c.Monitor.timeout)
	c.Monitor.statuses = newCoalescer(ctx, c.Monitor.askWorkers)
	return c
}

// Start begins to follow the cluster in the background. Call it once.
func (c *Client) Start() {
	c.running.Go(c.quorum.run)
	c.running.Go(c.replicas.run)
	c.running.Go(func() { c.watch(c.life) })
	c.running.Go(func() { watchChains(c.life, c) })
	c.Monitor.start(c.life)
	c.Lease.start()
	if c.self.ID != "" {
		c.running.Go(func() { c.announce(c.life) })
	}
}

// Close stops the background work and waits for it.
func (c *Client) Close() {
	c.stop()
	c.running.Wait()
}

// Current returns the latest snapshot. It is empty before the first contact.
func (c *Client) Current() *Snapshot { return c.snapshots.current() }

// Ready returns nil once the metadata and the cluster's time are known, a worker is reachable and the gateway is announced.
func (c *Client) Ready() error {
	snap := c.Current()
	if len(snap.Meta.Nodes) == 0 {
		return errors.Join(fmt.Errorf("no worker of %v has told the cluster's metadata yet", c.seeds), c.incompatible())
	}
	if err := c.Refusal(); err != nil {
		return err
	}
	if !c.Clock.known() {
		return errTimeUnknown
	}
	for _, n := range snap.Meta.InUse() {
		if (!c.workers.IsDown(n.FlightAddress) || snap.answers(n.FlightAddress)) && c.workers.pool.Incompatible("", []string{n.FlightAddress}) == nil {
			if c.self.ID != "" && !c.announced.Load() {
				return errUnannounced
			}
			return nil
		}
	}
	return errors.Join(fmt.Errorf("none of the %d workers can be reached", len(snap.Meta.Nodes)), c.incompatible())
}

// Workers returns the connections to the workers and their health.
func (c *Client) Workers() *Workers { return c.workers }
