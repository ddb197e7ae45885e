package nodehost

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
)

// Parking takes replicas off the library's list without stopping them. The library visits each
// listed replica fourteen times a second. A parked one gets no ticks and no messages, so it must
// be its group's only member. The library answers requests for it with ErrShardNotFound.
//
// A parked replica keeps its state, its leadership and the reference that keeps it open. So its
// return needs no election and no write. Parking is safe for concurrent use.
type Parking struct {
	starter *Starter
	queues  *Queues
	tick    time.Duration

	listMu   *sync.RWMutex
	changes  *uint64 // counts the changes of the list; guarded by listMu
	monitor  chan struct{}
	snapshot worker // starts the snapshots of all groups
}

// Parked is a replica that the library does not run.
type Parked struct {
	// Log reads the replica's log.
	Log dragonboat.ReadonlyLogReader

	group   uint64
	replica any
	since   time.Time
	ticks   uint64    // of the host at that time
	clocks  []*uint64 // the replica's copies of the host's ticks, from which requests get their deadlines
	saving  *uint32   // not 0 while a snapshot is requested or under way
}

// NewParking returns the Parking of an open host.
func NewParking(host *dragonboat.NodeHost, starter *Starter, queues *Queues) (*Parking, error) {
	p := &Parking{starter: starter, queues: queues, tick: time.Duration(host.NodeHostConfig().RTTMillisecond) * time.Millisecond}
	return p, catch(func() error {
		p.listMu = field(host, "mu", "RWMutex").Addr().Interface().(*sync.RWMutex)
		p.changes = field(host, "mu", "cci").Addr().Interface().(*uint64)
		p.monitor = field(host, "mu", "cciCh").Interface().(chan struct{})
		p.snapshot = workers(field(host, "engine", "wp").Interface(), "cciReady", "saveReady")[0]
		return nil
	})
}

// Park parks a replica without requests under way. It returns nil if the replica does not run, or
// is not done with a snapshot. Unpark must precede the replica's stop and the host's.
func (p *Parking) Park(group uint64) (parked *Parked, err error) {
	p.listMu.Lock()
	defer p.listMu.Unlock()
	replica, ok := p.starter.replicas.Load(group)
	if !ok {
		return nil, nil
	}
	err = catch(func() error {
		number := func(of any, path ...string) *uint64 { return field(of, path...).Addr().Interface().(*uint64) }
		r := &Parked{
			Log: field(replica, "logReader").Interface().(dragonboat.ReadonlyLogReader), group: group, replica: replica, since: time.Now(),
			saving: field(replica, "ss", "savingFlag").Addr().Interface().(*uint32),
		}
		if atomic.LoadUint32(r.saving) != 0 || atomic.LoadUint64(number(replica, "ss", "compactLogTo")) != 0 {
			return nil
		}
		for _, name := range []string{"pendingReadIndexes", "pendingConfigChange", "pendingSnapshot"} {
			r.clocks = append(r.clocks, number(replica, name, "ltick"))
		}
		for _, shard := range field(replica, "pendingProposals", "shards").Seq2() {
			r.clocks = append(r.clocks, number(shard.Interface(), "ltick"))
		}
		if r.ticks = atomic.LoadUint64(r.clocks[0]); r.ticks > 0 { // Before its first tick it does not know the time.
			parked = r
		}
		return nil
	})
	if parked != nil {
		p.starter.replicas.Delete(group)
		*p.changes++ // The library's goroutines notice at their next timer.
	}
	return parked, err
}

// reloadTimer is how often the library's workers read the list by themselves.
const reloadTimer = 200 * time.Millisecond

// Unpark has the library run a replica again. If ctx ends first, the next request may wait for reloadTimer.
func (p *Parking) Unpark(ctx context.Context, r *Parked) {
	stale := p.queues.messages.lock(r.replica)
	*stale.idx = 0 // A tick from before would set the clocks back.
	stale.mu.Unlock()
	for _, clock := range r.clocks { // Otherwise the next tick would end the first requests as overdue.
		atomic.StoreUint64(clock, r.ticks+1+uint64(time.Since(r.since)/p.tick))
	}
	p.listMu.Lock()
	p.starter.replicas.Store(r.group, r.replica)
	*p.changes++
	listed := *p.changes
	p.listMu.Unlock()
	select {
	case p.monitor <- struct{}{}:
	default:
	}
	step, apply := p.starter.workersOf(r.group)
	waiting, cancel := context.WithTimeout(ctx, reloadTimer) // A worker may be held by a replica that has failed.
	defer cancel()
	p.awaitList(waiting, step, listed)
	p.awaitList(waiting, apply, listed)
	if atomic.LoadUint32(r.saving) != 0 { // The library has asked for a snapshot just as the replica was parked.
		p.snapshot.mark(ctx, r.group)
	}
}

// awaitList returns when a worker will serve nothing before it knows a change of the list. Callers
// who come together share the signals, each of which may wait for a sync of the log.
func (p *Parking) awaitList(ctx context.Context, w *worker, change uint64) {
	select {
	case w.listing <- struct{}{}:
		defer func() { <-w.listing }()
	case <-ctx.Done():
		return
	}
	if w.listed >= change {
		return
	}
	p.listMu.RLock()
	change = *p.changes
	p.listMu.RUnlock()
	signal(ctx, w.reload)
	if signal(ctx, w.reload); ctx.Err() == nil { // It has taken the first.
		w.listed = change
	}
}
