package consensus

import (
	"context"
	"errors"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/consensus/internal/syncutil"
	"skein/storage"
)

// A growing log is truncated by size (see group.recordApplied). That leaves tens of MiB for every tablet whose writes
// have stopped, so logs are also truncated by age.
const (
	// trimEvery is the interval between rounds, and so the minimum age of a truncated entry. A follower that lags
	// further may need a snapshot. Two rounds fit into the time before a single replica quiesces.
	trimEvery = 25 * time.Second
	// Old entries may occupy sharedLogBytes over all tablets of a node, plus each tablet's size divided by
	// tabletLogDivisor. A start reads all logs to verify them, so they must stay a small share of the store.
	sharedLogBytes   = 16 << 20
	tabletLogDivisor = 128
	// smallLogStore is the size below which a log store is not shrunk.
	smallLogStore = 8 << 20
)

// Each truncation compacts a log store, however little it frees. On a node with more than manyReplicas, the tablets
// below smallTablet bytes therefore take turns. A round spends about smallBudget on them: measuring a log costs 1, and
// truncating it costs truncationCost.
const (
	manyReplicas   = 256
	smallTablet    = 1 << 20
	smallBudget    = 6 * truncationCost
	truncationCost = 256
)

// truncationPacer rate-limits the truncations of small tablets, round-robin.
type truncationPacer struct {
	first int // the position at which the next round begins
}

// round calls trim for each of n replicas for which size returns true. It postpones the small ones once the budget is
// spent. The next round begins after the last small replica that was served.
func (t *truncationPacer) round(n int, size func(at int) (bytes uint64, ok bool), trim func(at int, postpone bool) (cost int)) {
	first, budget := t.first, smallBudget
	for i := range n {
		at := (first + i) % n
		bytes, ok := size(at)
		if !ok {
			continue
		}
		paced := n > manyReplicas && bytes < smallTablet
		if cost := trim(at, paced && budget <= 0); paced && cost > 0 {
			budget, t.first = budget-cost, at+1
		}
	}
}

// logTrimmer frees the disk space of old log entries. One goroutine uses it.
type logTrimmer struct {
	replicas *replicaSet
	logs     *raftLogs

	seen  map[*replica]logPosition // in the last round
	pacer truncationPacer
	sizes [logStores]int64 // after the last shrinkStore
}

type logPosition struct {
	applied uint64
	// The entries up to checked were found to take at most allowed bytes.
	checked, allowed uint64
	// streams is the value of group.streams in that round.
	streams uint64
}

func newLogTrimmer(h *Host) *logTrimmer { return &logTrimmer{replicas: h.replicas, logs: h.logs} }

// run trims logs every trimEvery until ctx ends.
func (t *logTrimmer) run(ctx context.Context) {
	ticker := time.NewTicker(trimEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			t.round(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (t *logTrimmer) round(ctx context.Context) {
	replicas := t.replicas.all()
	seen := make(map[*replica]logPosition, len(replicas))
	t.pacer.round(len(replicas), func(at int) (uint64, bool) {
		r := replicas[at]
		if ctx.Err() != nil || !r.trimmable() {
			return 0, false
		}
		return r.sm.tablet.LocalBytes(), true
	}, func(at int, postpone bool) (cost int) {
		r := replicas[at]
		seen[r], cost = r.trimLog(ctx, t.seen[r], sharedLogBytes/uint64(len(replicas)), postpone)
		return cost
	})
	if ctx.Err() != nil {
		return
	}
	t.seen = seen
	for number := range logStores {
		if err := t.shrinkStore(ctx, number); err != nil && ctx.Err() == nil {
			t.logs.log.Warn("freeing disk space of the Raft log failed, will retry", "error", err)
		}
	}
}

func (r *replica) trimmable() bool {
	return r.isOpen() && r.err() == nil
}

// trimLog truncates the entries that had been applied by the previous round, if they exceed the replica's allowance.
// With postpone, it leaves that to a later round. Only a truncation wakes the replica.
func (r *replica) trimLog(ctx context.Context, last logPosition, share uint64, postpone bool) (now logPosition, cost int) {
	now = last
	now.applied, now.streams = r.sm.tablet.Applied(), r.streams.Load()
	if r.streaming.Load() > 0 || now.streams != last.streams {
		return now, 0 // The receiver of a snapshot needs the entries that follow it.
	}
	old, allowed := last.applied, share+r.sm.tablet.LocalBytes()/tabletLogDivisor
	if r.singleReplica.Load() {
		old, allowed = now.applied, 0 // No follower needs the entries.
	}
	due := old != last.checked || allowed < last.allowed
	if !due || postpone {
		return now, 0
	}
	exceeds, err := r.logExceeds(ctx, old, max(allowed, smallEntry))
	if cost = 1; exceeds {
		cost, err = truncationCost, r.truncateIdleLog(ctx, old)
	} else if err == nil {
		now.checked, now.allowed = old, allowed
	}
	if err != nil {
		r.log.Debug("trimming the log", "error", err)
	}
	return now, cost
}

// entryReader reads a replica's log.
type entryReader interface {
	GetRange() (first, last uint64)
	Entries(low, high, maxBytes uint64) ([]raftpb.Entry, error)
}

// logReader returns a reader that does not wake the replica.
func (q *quiescence) logReader(ctx context.Context) (entryReader, error) {
	g := q.group
	if err := q.lock(ctx); err != nil {
		return nil, err
	}
	defer q.unlock()
	if parked := q.parked.Load(); parked != nil {
		return parked.Log, nil
	}
	if q.quiesced.Load() && !q.stopped && syncutil.IsClosed(q.run.closed) {
		return g.host.logs.stored(g)
	}
	return g.host.raft.GetLogReader(g.id)
}

// logExceeds reports whether the entries up to an index take more than limit bytes.
func (g *group) logExceeds(ctx context.Context, upTo, limit uint64) (bool, error) {
	reader, err := g.quiescence.logReader(ctx)
	if err != nil {
		return false, err
	}
	const pageEntries, pageBytes = 1024, 1 << 20
	next, last := reader.GetRange()
	size := uint64(0)
	for end := min(upTo, last) + 1; next < end && size <= limit; {
		entries, err := reader.Entries(next, min(end, next+pageEntries), pageBytes)
		if err != nil || len(entries) == 0 { // The log may have been truncated meanwhile.
			return false, err
		}
		for i := range entries {
			size += uint64(entries[i].Size())
		}
		next += uint64(len(entries))
	}
	return size > limit, nil
}

// truncateIdleLog truncates a log that may not have grown since its last truncation. dragonboat truncates only below
// the index of a new snapshot, so a no-op entry is proposed first if necessary.
func (r *replica) truncateIdleLog(ctx context.Context, upTo uint64) error {
	if r.sm.tablet.Applied() == upTo || r.quiescence.quiesced.Load() {
		if r.leaderReplica() == 0 {
			return ErrUnavailable
		}
		entry, err := storage.EncodeCommand(storage.Hold{})
		if err != nil {
			return err
		}
		brief, cancel := context.WithTimeout(ctx, minTimeout)
		defer cancel()
		if _, err := r.propose(brief, entry); err != nil {
			return err
		}
	}
	r.truncateLog(ctx, upTo)
	return nil
}

// shrinkStore flushes and compacts a log store whose size has changed, and frees its
// recycled write-ahead logs.
func (t *logTrimmer) shrinkStore(ctx context.Context, number int) error {
	store := t.logs.store(number)
	size, err := store.Size()
	change := size - t.sizes[number]
	if err != nil || size < smallLogStore || (change >= 0 && change < smallLogStore/8) {
		return err
	}
	if err := t.flushStore(ctx, number); err != nil {
		return err
	}
	t.sizes[number], err = store.Size()
	return err
}

// flushStore swaps a store's current write-ahead log, which may be large, for an emptied one.
func (t *logTrimmer) flushStore(ctx context.Context, number int) error {
	store := t.logs.store(number)
	return errors.Join(store.FreeRecycledLogs(), t.logs.flush(ctx, uint64(number)), store.FreeRecycledLogs())
}
