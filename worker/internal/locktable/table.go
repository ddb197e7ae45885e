package locktable

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/internal/proto/lockmode"
	"skein/internal/proto/lockmove"
)

// Wait is an edge of the wait-for graph.
type Wait struct{ Waiter, Holder string }

// Table is the locks of one worker. It is safe for concurrent use.
type Table struct {
	now   func() time.Time
	clock func() uint64

	mu        sync.Mutex
	tablets   map[catalog.TabletID]*tablet
	renewedAt map[string]time.Time                    // by owner
	closed    map[catalog.TabletID]map[string]closure // by owner
	released  releaseLog
	intents   map[catalog.TabletID]map[string]*intent // by transaction id

	moved        map[string][]lockmove.MovedRows // by owner
	copyReleases []lockmove.Release              // oldest first
}

type tablet struct {
	holders map[string]*holding
	queue   []*waiter // in order of arrival
}

type waiter struct {
	*Request
	granted chan struct{}
}

// New returns an empty Table. now is the clock for leases, and clock gives releases their HLC timestamps.
func New(now func() time.Time, clock func() uint64) *Table {
	return &Table{
		now: now, clock: clock, tablets: map[catalog.TabletID]*tablet{}, renewedAt: map[string]time.Time{},
		closed: map[catalog.TabletID]map[string]closure{}, released: releaseLog{evictedUpTo: clock()},
		moved: map[string][]lockmove.MovedRows{}, intents: map[catalog.TabletID]map[string]*intent{},
	}
}

// Try grants all of a request or nothing, without waiting.
func (t *Table) Try(r *Request) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.grant(r)
}

// TryEach grants the rows of a request that are free. It returns the candidates on which another owner holds a
// conflicting lock. The candidates must include the request's rows.
func (t *Table) TryEach(r *Request, candidates *roaring64.Bitmap) (busy *roaring64.Bitmap) {
	t.mu.Lock()
	defer t.mu.Unlock()
	busy = roaring64.New()
	if at := t.tablets[r.Tablet]; at != nil {
		for owner, h := range at.holders {
			for held := range lockmode.RowModes {
				if owner != r.Owner && r.Mode.Conflicts(held.Set()) {
					busy.Or(roaring64.And(&h.rows[held], candidates))
				}
			}
		}
	}
	t.grant(&Request{Owner: r.Owner, Tablet: r.Tablet, Rows: *roaring64.AndNot(&r.Rows, busy), Mode: r.Mode, Savepoint: r.Savepoint, Open: r.Open})
	return busy
}

// BusyKeys returns the indexes in r.Keys of the keys that would have to wait. It locks nothing.
func (t *Table) BusyKeys(r *Request) (places []uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	one := &Request{Owner: r.Owner, Tablet: r.Tablet, Transient: true}
	for i := range r.Keys {
		one.Keys = r.Keys[i : i+1]
		if !t.grant(one) {
			places = append(places, uint32(i))
		}
	}
	return places
}

// Missing returns the rows of a request that its owner does not yet hold in a mode that excludes the conflicting ones.
func (t *Table) Missing(r *Request) *roaring64.Bitmap {
	t.mu.Lock()
	defer t.mu.Unlock()
	missing := r.Rows.Clone()
	if h := t.held(r.Tablet, r.Owner); h != nil {
		missing.AndNot(&h.rows[lockmode.Change])
		if missing.AndNot(&h.rows[lockmode.Update]); r.Mode == lockmode.Share {
			missing.AndNot(&h.rows[lockmode.Share])
		}
	}
	return missing
}

// Acquire waits until all of a request is granted. Requests for one row are granted in order
// of arrival. It returns false if ctx ends first, and has then locked nothing.
func (t *Table) Acquire(ctx context.Context, r *Request) bool {
	t.mu.Lock()
	if t.grant(r) {
		t.mu.Unlock()
		return true
	}
	w, at := &waiter{r, make(chan struct{})}, t.tablets[r.Tablet]
	at.queue = append(at.queue, w)
	t.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	place := slices.Index(at.queue, w)
	if place >= 0 {
		at.queue = slices.Delete(at.queue, place, place+1)
		t.grantWaiting(at)
	}
	return place < 0
}

// blockers yields the owners that a request must wait for.
//
// A waiting request normally blocks no other request. The exception is a request for all values of a key, which would
// starve on a busy table. It blocks later conflicting requests, except those of the owners that it is waiting for,
// because that would deadlock.
func (at *tablet) blockers(r *Request) iter.Seq[string] {
	return func(yield func(string) bool) {
		for owner, h := range at.holders {
			if owner != r.Owner && h.blocks(r) && !yield(owner) {
				return
			}
		}
		for _, w := range at.queue {
			if w.Request == r {
				return
			}
			if w.KeySet == nil || !w.KeySet.All || w.Owner == r.Owner || !w.KeySet.blocks(r) {
				continue
			}
			if own := at.holders[r.Owner]; (own == nil || !own.blocks(w.Request)) && !yield(w.Owner) {
				return
			}
		}
	}
}

func (t *Table) grant(r *Request) bool {
	if at := t.tablets[r.Tablet]; at != nil {
		for range at.blockers(r) {
			return false
		}
	}
	if !r.Transient && !r.isEmpty() {
		t.holding(r.Tablet, r.Owner).add(r)
		t.tablets[r.Tablet].assertNoConflicts(r)
	}
	return true
}

// grantWaiting grants the queued requests that have no blockers left, in order of arrival.
func (t *Table) grantWaiting(at *tablet) {
	for i := 0; i < len(at.queue); {
		if w := at.queue[i]; t.grant(w.Request) {
			close(w.granted)
			at.queue = slices.Delete(at.queue, i, i+1)
		} else {
			i++
		}
	}
}

// held returns an owner's locks in a tablet, or nil.
func (t *Table) held(id catalog.TabletID, owner string) *holding {
	if at := t.tablets[id]; at != nil {
		return at.holders[owner]
	}
	return nil
}

// holding returns an owner's locks in a tablet, for the caller to add to. It renews the owner's lease.
func (t *Table) holding(id catalog.TabletID, owner string) *holding {
	at := t.tablets[id]
	if at == nil {
		at = &tablet{holders: map[string]*holding{}}
		t.tablets[id] = at
	}
	if at.holders[owner] == nil {
		at.holders[owner] = &holding{owner: owner, keys: map[string]lockmode.Set{}}
	}
	t.renewedAt[owner] = t.now()
	return at.holders[owner]
}

// HeldOpen reports whether an open transaction holds a lock in a tablet.
func (t *Table) HeldOpen(id catalog.TabletID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at := t.tablets[id]; at != nil {
		for _, h := range at.holders {
			if h.open {
				return true
			}
		}
	}
	return false
}

// Release frees an owner's locks in one tablet. It returns the tablets that have copies of them.
func (t *Table) Release(id catalog.TabletID, owner string) (copies []catalog.TabletID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := t.held(id, owner); h != nil {
		copies = h.copies
	}
	t.release(id, owner)
	return copies
}

func (t *Table) release(id catalog.TabletID, owner string) {
	at := t.tablets[id]
	if at == nil || at.holders[owner] == nil {
		return
	}
	if h := at.holders[owner]; !h.rows.isEmpty() {
		t.released.add(t.clock(), id, &h.rows)
	}
	delete(at.holders, owner)
	if t.grantWaiting(at); len(at.holders) == 0 {
		at.assertNoWaiters()
		delete(t.tablets, id)
	}
}

// ReleaseKeys frees some keys that an owner holds in mode KeyExclusive.
func (t *Table) ReleaseKeys(id catalog.TabletID, owner string, keys [][]byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := t.held(id, owner); h != nil {
		for _, key := range keys {
			h.dropKey(string(key), lockmode.KeyExclusive)
		}
		t.grantWaiting(t.tablets[id])
	}
}

// ReleaseRows frees some rows that an owner holds in a mode.
func (t *Table) ReleaseRows(id catalog.TabletID, owner string, mode lockmode.Mode, rows *roaring64.Bitmap) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := t.held(id, owner); h != nil {
		h.dropRows(rows, mode)
		t.grantWaiting(t.tablets[id])
	}
}

// Rollback releases the locks that an owner first acquired under the savepoints from first to last. The savepoint
// numbers of an owner's requests must not decrease. It reports whether the owner's locks have copies.
func (t *Table) Rollback(owner string, first, last uint64) (copied bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, at := range t.tablets {
		if h := at.holders[owner]; h != nil {
			h.rollback(first, last)
			t.grantWaiting(at)
			copied = copied || len(h.copies) > 0
		}
	}
	return copied
}

// ReleaseAll frees all locks of an owner, except those in some tablets. It reports whether its locks have copies.
func (t *Table) ReleaseAll(owner string, except ...catalog.TabletID) (copied bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, at := range t.tablets {
		if h := at.holders[owner]; h != nil && len(h.copies) > 0 {
			copied = true
		}
		if !slices.Contains(except, id) {
			t.release(id, owner)
		}
	}
	return copied
}

// Renew extends the lock leases of the owners.
func (t *Table) Renew(owners ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, owner := range owners {
		if _, known := t.renewedAt[owner]; known {
			t.renewedAt[owner] = t.now()
		}
	}
	t.renewIntents(owners)
}

// Expire frees the locks of the owners that have neither locked nor renewed within a lease.
func (t *Table) Expire(lease time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldest := t.now().Add(-lease)
	for id, at := range t.tablets {
		for owner := range at.holders {
			if t.renewedAt[owner].Before(oldest) {
				t.release(id, owner)
			}
		}
	}
	maps.DeleteFunc(t.moved, func(owner string, _ []lockmove.MovedRows) bool { return t.renewedAt[owner].Before(oldest) })
	maps.DeleteFunc(t.renewedAt, func(_ string, at time.Time) bool { return at.Before(oldest) })
	t.expireIntents(oldest)
	maps.DeleteFunc(t.closed, func(_ catalog.TabletID, closures map[string]closure) bool {
		maps.DeleteFunc(closures, func(_ string, c closure) bool { return c.until.Before(oldest) })
		return len(closures) == 0
	})
}

// Waits returns this worker's edges of the wait-for graph.
func (t *Table) Waits() (edges []Wait) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, at := range t.tablets {
		for _, w := range at.queue {
			for owner := range at.blockers(w.Request) {
				edges = append(edges, Wait{w.Owner, owner})
			}
		}
	}
	return edges
}
