package viewschedule

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skein/catalog"
	"skein/gateway/internal/advisorylock"
	"skein/gateway/internal/backend"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/matview"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/internal/proto/staging"
)

const (
	// catalogTick is how often a gateway looks for scheduled views in its copy of the metadata.
	catalogTick = 500 * time.Millisecond
	// The holder of the lock looks at its copy of the workers' status once per idleTick, or per activeTick while it
	// expects a change.
	idleTick, activeTick = 200 * time.Millisecond, 25 * time.Millisecond
)

var lock = advisory.Lock{Key: advisory.Key{Task: "refresh views"}}

// Config holds the dependencies of a Scheduler.
type Config struct {
	Cluster  *cluster.Client
	Sessions *sessionctx.Manager
	Views    *matview.Refresher
	Backends *backend.Directory
	// AsStatement runs a function as a statement of the caller, without an entry in the query history. AsRecorded makes one.
	AsStatement, AsRecorded compiler.Searcher
	Logger                  *slog.Logger
}

// Scheduler is one gateway's part of the schedule. It is safe for concurrent use.
type Scheduler struct {
	cfg       Config
	refreshes *prometheus.CounterVec

	mu    sync.Mutex
	queue queue // empty unless the gateway holds the lock
}

// New returns a Scheduler, which refreshes nothing until Run.
func New(cfg Config) *Scheduler { return &Scheduler{cfg: cfg, refreshes: newRefreshCounter()} }

// isScheduled leaves out the views of an unfinished restore, whose tables are still being filled.
func isScheduled(t *catalog.Table) bool {
	return t.Maintained() && t.View.Refresh.Every > 0 && !t.View.Unpopulated && !staging.IsSchema(t.Schema)
}

func scheduled(meta *metastore.MetaSnapshot) []*catalog.Table {
	return slices.DeleteFunc(metastore.TablesWith(meta, metastore.IsMaintained), func(t *catalog.Table) bool { return !isScheduled(t) })
}

// Run takes part in the schedule until ctx ends. It returns when its refreshes have ended.
func (s *Scheduler) Run(ctx context.Context) {
	var leases sync.WaitGroup
	defer leases.Wait()
	// A waiter in the sessions' client would keep their deadlock detector running.
	locks := advisorylock.New(ctx, s.cfg.Cluster, &leases, s.cfg.Logger)
	for retry.Sleep(ctx, catalogTick); ctx.Err() == nil; retry.Sleep(ctx, catalogTick) {
		if len(scheduled(s.cfg.Cluster.Current().Meta)) > 0 {
			s.campaign(ctx, locks)
		}
	}
}

// campaign waits for the lock, and leads until it is lost or no view is left. In the latter case the lock passes
// through all waiters, which ends their campaigns too.
func (s *Scheduler) campaign(ctx context.Context, locks *advisorylock.Client) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	owner := locks.NewOwner(0, cancel)
	defer owner.Close()
	s.cfg.Backends.Start()
	noSlot := func() func() error { return func() error { return nil } }
	if taken, _, err := owner.Acquire(ctx, advisorylock.Request{Lock: lock, Wait: true, Park: noSlot}); !taken {
		s.cfg.Logger.Debug("the wait for the schedule of materialized views has ended", "err", err)
		return
	}
	s.cfg.Logger.Info("this gateway now refreshes the scheduled materialized views")
	s.lead(ctx, owner)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = queue{}
}

func (s *Scheduler) lead(ctx context.Context, owner *advisorylock.Owner) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan struct{}, 1)
	start := func(t *task) context.CancelFunc {
		ctx, cancel := context.WithCancel(ctx)
		tasks.Go(func() {
			defer cancel()
			s.run(ctx, t)
			select {
			case ended <- struct{}{}:
			default:
			}
		})
		return cancel
	}
	for ctx.Err() == nil && owner.Check() == nil {
		pause, more := s.step(start)
		if !more {
			return
		}
		select {
		case <-time.After(pause):
		case <-ended:
		case <-ctx.Done():
		}
	}
}

// step starts the tasks that are ready. It returns the time until the next step, and false if no view is left.
func (s *Scheduler) step(start func(*task) context.CancelFunc) (pause time.Duration, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q, snap, now := &s.queue, s.cfg.Cluster.Current(), time.Now()
	if q.version != snap.Version() {
		q.follow(snap.Version(), scheduled(snap.Meta), now)
	}
	for _, v := range q.views {
		v.observe(snap, now)
	}
	for _, t := range q.take(now) {
		t.view.cancel = start(t)
	}
	pause = idleTick
	for _, v := range q.views {
		if v.expectsChange(now) {
			s.cfg.Cluster.Monitor.RequestStatus()
			pause = min(pause, activeTick)
		}
		if wait := v.due().Sub(now); wait > 0 {
			pause = min(pause, wait)
		}
	}
	return pause, len(q.views) > 0
}
