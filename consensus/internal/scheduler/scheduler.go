package scheduler

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/proto/lockmove"
	"skein/storage"
)

// Config holds the dependencies and settings of a scheduler.
type Config struct {
	NodeID catalog.NodeID // the local node
	Host   Host           // its tablet replicas
	Meta   MetaClient     // its access to the meta group
	Store  *storage.Store // checked for free space during a copy
	Clock  *hlc.Clock     // gives copies and seals their timestamps
	Logger *slog.Logger   // must not be nil

	// LockMover returns nil if the node keeps no locks.
	LockMover func() lockmove.Mover
	// AdmitRows returns error 53100 unless this node may propose new rows to a tablet.
	AdmitRows func(catalog.TabletID) error
	// Congested reports whether Raft commits are slow on any node.
	Congested func() bool
	// BalanceEvery is the mean interval between rounds of the balancer.
	BalanceEvery time.Duration
	// SurveyEvery is the interval between checks of tablet size and load. Zero
	// selects the default.
	SurveyEvery time.Duration
	// Fault, if not nil, is called at each step of a split or merge.
	Fault func(FaultPoint)
}

// Host gives access to the tablet replicas on the local node.
type Host interface {
	// Replicas describes the started replicas in tablet order.
	Replicas() []Replica
	// Replica describes one started replica. It returns the zero value for others.
	Replica(id catalog.TabletID) Replica
	// Tablet returns the rows of a replica that is open and healthy.
	Tablet(id catalog.TabletID) (*storage.Tablet, bool)
	// Propose replicates a command and returns when it is applied locally.
	Propose(ctx context.Context, id catalog.TabletID, command storage.Command) (storage.Result, error)
	// AwaitLeader waits until a local replica is open and its group has a leader.
	AwaitLeader(ctx context.Context, id catalog.TabletID) error
	// LiftBounds ends a tablet's bounds, in the metadata and in its log.
	LiftBounds(ctx context.Context, id catalog.TabletID) error
	// TransferLeader moves a tablet's leadership to another node.
	TransferLeader(ctx context.Context, id catalog.TabletID, to catalog.NodeID) error
	// HoldsLocks reports whether open transactions hold locks in a local replica.
	HoldsLocks(id catalog.TabletID) bool
	// Unreachable reports whether the last connection attempt to a Raft address failed, or its worker has withdrawn.
	Unreachable(address string) bool
}

// Replica is the status of a local replica at one moment.
type Replica struct {
	Tablet     catalog.TabletID // the tablet that it replicates
	ID         uint64           // its Raft id
	Leader     bool             // it leads its group
	Healthy    bool             // it is open and has not failed
	Differs    bool             // it has diverged, or the replicas differ without a majority
	Operations int64            // reads and proposals since it started
	Data       *storage.Tablet  // its rows
}

// MetaClient reads and changes the cluster's metadata.
type MetaClient interface {
	// Local returns the locally applied metadata, which may be stale.
	Local() *metastore.MetaSnapshot
	// Snapshot is a linearizable read of the metadata.
	Snapshot(ctx context.Context) (*metastore.MetaSnapshot, error)
	// Changed returns a channel that the next change of the metadata closes.
	Changed() <-chan struct{}
	// IsLeader reports whether this node leads the meta group.
	IsLeader() bool
	// Submit replicates a meta command and returns when it is applied locally.
	Submit(ctx context.Context, request metastore.Request) (metastore.TableReply, error)
	// SplitTablet chooses a split point if the request has none, and starts the split.
	SplitTablet(ctx context.Context, r metastore.SplitTablet) (metastore.TableReply, error)
}

// Run runs the scheduler. It returns when ctx has ended and all its work has
// stopped.
func Run(ctx context.Context, cfg Config) {
	var loops sync.WaitGroup
	loops.Go(func() { newBalancer(cfg).run(ctx) })
	loops.Go(func() { newReshaper(cfg).run(ctx) })
	loops.Go(func() { (&confiner{cfg, map[catalog.TabletID]examination{}}).run(ctx) })
	loops.Go(func() { (&cooler{Config: cfg}).run(ctx) })
	loops.Wait()
}
