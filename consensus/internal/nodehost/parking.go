package nodehost

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
)

// Parking takes replicas off dragonboat's list without stopping them. dragonboat visits each listed replica fourteen
// times a second. A parked replica gets no ticks and no messages, and requests for it
// fail with ErrShardNotFound.
//
// A parked replica keeps its state, its leadership and the reference that holds it open, so unparking needs no election
// and no write. Parking is safe for concurrent use.
type Parking struct {
	host    *dragonboat.NodeHost
	starter *Starter
	queues  *Queues
	tick    time.Duration

	listMu   *sync.RWMutex
	changes  *uint64 // counts the changes of the list; guarded by listMu
	monitor  chan struct{}
	snapshot worker // starts the snapshots of all groups
}

// Parked is a replica that is off dragonboat's list.
type Parked struct {
	// Log reads the replica's log.
	Log dragonboat.ReadonlyLogReader

	group   uint64
	replica any
	since   time.Time
	ticks   uint64    // the host's tick count at since
	clocks  []*uint64 // the replica's copies of the host's ticks, from which requests get their deadlines
	saving  *uint32   // not 0 while a snapshot is requested or in progress
}

// NewParking returns the Parking of an open host.
func NewParking(host *dragonboat.NodeHost, starter *Starter, queues *Queues) (*Parking, error) {
	p := &Parking{host: host, starter: starter, queues: queues, tick: time.Duration(host.NodeHostConfig().RTTMillisecond) * time.Millisecond}
	return p, catch(func() error {
		p.listMu = field(host, hostGuarded, listLock).Addr().Interface().(*sync.RWMutex)
		p.changes = field(host, hostGuarded, listChanges).Addr().Interface().(*uint64)
		p.monitor = field(host, hostGuarded, listMonitor).Interface().(chan struct{})
		p.snapshot = workers(field(host, hostEngine, snapshotPool).Interface(), snapshotReloads, snapshotWork)[0]
		return nil
	})
}

// Park parks a replica, which must have no requests in flight. It returns nil if the replica is not running, or is busy
// with a snapshot. Call Unpark or Relist before stopping the replica or the host.
func (p *Parking) Park(group uint64) (parked *Parked, err error) {
	log, err := p.host.GetLogReader(group)                     // It takes listMu.
	if errors.Is(err, dragonboat.ErrLogDBNotCreatedOrClosed) { // also for a replica that is not on the list
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	p.listMu.Lock()
	defer p.listMu.Unlock()
	replica, ok := p.starter.replicas.Load(group)
	if !ok {
		return nil, nil
	}
	err = catch(func() error {
		number := func(of any, path ...private) *uint64 { return field(of, path...).Addr().Interface().(*uint64) }
		r := &Parked{
			Log: log, group: group, replica: replica, since: time.Now(),
			saving: field(replica, replicaSnapshots, snapshotSaving).Addr().Interface().(*uint32),
		}
		if atomic.LoadUint32(r.saving) != 0 || atomic.LoadUint64(number(replica, replicaSnapshots, snapshotTruncation)) != 0 {
			return nil
		}
		for _, name := range []private{pendingReads, pendingMembership, pendingSnapshot} {
			r.clocks = append(r.clocks, number(replica, name, requestClock))
		}
		for _, shard := range field(replica, pendingProposals, pendingShards).Seq2() {
			r.clocks = append(r.clocks, number(shard.Interface(), requestClock))
		}
		r.ticks = atomic.LoadUint64(r.clocks[0])
		if r.ticks > 0 { // Before its first tick, the replica has no clock to restore.
			parked = r
		}
		return nil
	})
	if parked != nil {
		p.starter.replicas.Delete(group)
		*p.changes++ // dragonboat's workers reload the list at their next timer.
	}
	return parked, err
}

// reloadTimer is how often dragonboat's workers reload the list without a signal.
const reloadTimer = 200 * time.Millisecond

// Unpark puts a replica back on dragonboat's list. If ctx ends first, the next request may wait for reloadTimer.
func (p *Parking) Unpark(ctx context.Context, r *Parked) {
	stale := p.queues.messages.lock(r.replica)
	*stale.idx = 0 // Drop the queued messages: a stale tick would set the clocks back.
	stale.mu.Unlock()
	for _, clock := range r.clocks { // Otherwise the next tick would time out the first requests.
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
	waiting, cancel := context.WithTimeout(ctx, reloadTimer) // A failed replica may be blocking a worker.
	defer cancel()
	p.awaitList(waiting, step, listed)
	p.awaitList(waiting, apply, listed)
	if atomic.LoadUint32(r.saving) != 0 { // dragonboat requested a snapshot just as the replica was parked.
		p.snapshot.mark(ctx, r.group)
	}
}

// Relist is Unpark for a replica that the caller stops at once. It tells no worker, so the replica hardly ever gets
// another tick, whose heartbeat would wake its group.
func (p *Parking) Relist(r *Parked) { p.starter.replicas.Store(r.group, r.replica) }

// awaitList returns once a worker is certain to see a change of the list before it does more work. Concurrent callers
// share the signals, because each signal may wait for a sync of the log.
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
	if signal(ctx, w.reload); ctx.Err() == nil { // The second send proves that the worker has received the first.
		w.listed = change
	}
}
