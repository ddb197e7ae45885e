package locktable

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
)

// Request names rows and primary keys of one tablet. Its locks are exclusive unless it says otherwise.
type Request struct {
	Owner  string // a transaction id
	Tablet catalog.TabletID
	Rows   roaring64.Bitmap
	// Shared says that Rows conflict only with the exclusive locks of other owners.
	Shared bool
	Keys   [][]byte
	// SharedKeys conflict only with the Keys of other owners.
	SharedKeys [][]byte
	// Transient requests only wait for others' locks, and take none.
	Transient bool
	// Open says that the owner is an open transaction, and not a write that is committing.
	Open bool
	// Writers says that a Transient request waits for all owners that have joined the tablet.
	Writers bool
}

// conflicts reports whether the request's rows conflict with those of another owner.
func (r *Request) conflicts(exclusive, shared *roaring64.Bitmap) bool {
	return exclusive.Intersects(&r.Rows) || !r.Shared && shared.Intersects(&r.Rows)
}

// Wait is an edge of the wait-for graph.
type Wait struct{ Waiter, Holder string }

// Table is the locks of one worker. It is safe for concurrent use.
type Table struct {
	now   func() time.Time
	clock func() uint64

	mu       sync.Mutex
	tablets  map[catalog.TabletID]*tablet
	heard    map[string]time.Time // by owner
	closed   map[catalog.TabletID]closure
	released releaseLog
}

type tablet struct {
	holders map[string]*holding
	queue   []*waiter // in order of arrival
}

type holding struct {
	rows, sharedRows roaring64.Bitmap
	open, joined     bool
	keys, shared     map[string]struct{}
}

type waiter struct {
	*Request
	granted chan struct{}
}

// New returns an empty Table. Now times its leases, and clock gives releases their timestamps.
func New(now func() time.Time, clock func() uint64) *Table {
	return &Table{
		now: now, clock: clock, tablets: map[catalog.TabletID]*tablet{}, heard: map[string]time.Time{},
		closed: map[catalog.TabletID]closure{}, released: releaseLog{forgotten: clock()},
	}
}

// Try grants all of a request or nothing, without waiting.
func (t *Table) Try(r *Request) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.grant(r)
}

// TryEach grants each row of a request that is free. It returns the candidates that are not, which
// must include the request's rows.
func (t *Table) TryEach(r *Request, candidates *roaring64.Bitmap) (busy *roaring64.Bitmap) {
	t.mu.Lock()
	defer t.mu.Unlock()
	busy = roaring64.New()
	if at := t.tablets[r.Tablet]; at != nil {
		for owner, h := range at.holders {
			if owner == r.Owner {
				continue
			}
			if busy.Or(roaring64.And(&h.rows, candidates)); !r.Shared {
				busy.Or(roaring64.And(&h.sharedRows, candidates))
			}
		}
	}
	t.grant(&Request{Owner: r.Owner, Tablet: r.Tablet, Rows: *roaring64.AndNot(&r.Rows, busy), Shared: r.Shared, Open: r.Open})
	return busy
}

// Missing returns the rows of a request that its owner has yet to lock.
func (t *Table) Missing(r *Request) *roaring64.Bitmap {
	t.mu.Lock()
	defer t.mu.Unlock()
	missing := r.Rows.Clone()
	if at := t.tablets[r.Tablet]; at != nil && at.holders[r.Owner] != nil {
		h := at.holders[r.Owner]
		if missing.AndNot(&h.rows); r.Shared {
			missing.AndNot(&h.sharedRows)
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
	waiting := len(at.queue)
	at.queue = slices.DeleteFunc(at.queue, func(other *waiter) bool { return other == w })
	return len(at.queue) == waiting
}

func (t *Table) grant(r *Request) bool {
	at := t.tablets[r.Tablet]
	if at != nil {
		for owner, h := range at.holders {
			if owner != r.Owner && h.blocks(r) {
				return false
			}
		}
	}
	if r.Transient || r.Rows.IsEmpty() && len(r.Keys)+len(r.SharedKeys) == 0 {
		return true
	}
	h := t.holding(r.Tablet, r.Owner)
	if h.open = h.open || r.Open; r.Shared {
		h.sharedRows.Or(&r.Rows)
	} else {
		h.rows.Or(&r.Rows)
	}
	for _, key := range r.Keys {
		h.keys[string(key)] = struct{}{}
	}
	if h.shared == nil && len(r.SharedKeys) > 0 {
		h.shared = map[string]struct{}{}
	}
	for _, key := range r.SharedKeys {
		h.shared[string(key)] = struct{}{}
	}
	return true
}

// holding returns an owner's locks in a tablet, for the caller to add to. It renews the owner's lease.
func (t *Table) holding(id catalog.TabletID, owner string) *holding {
	at := t.tablets[id]
	if at == nil {
		at = &tablet{holders: map[string]*holding{}}
		t.tablets[id] = at
	}
	if at.holders[owner] == nil {
		at.holders[owner] = &holding{keys: map[string]struct{}{}}
	}
	t.heard[owner] = t.now()
	return at.holders[owner]
}

func (h *holding) blocks(r *Request) bool {
	return r.Writers && h.joined || r.conflicts(&h.rows, &h.sharedRows) || hasAny(h.keys, r.Keys) || hasAny(h.keys, r.SharedKeys) || hasAny(h.shared, r.Keys)
}

func (h *holding) hasRows() bool { return !h.rows.IsEmpty() || !h.sharedRows.IsEmpty() }

func hasAny(held map[string]struct{}, keys [][]byte) bool {
	return len(held) > 0 && slices.ContainsFunc(keys, func(key []byte) bool {
		_, ok := held[string(key)]
		return ok
	})
}

// HeldByOthers reports whether other owners have locked rows, and keys, of a tablet.
func (t *Table) HeldByOthers(id catalog.TabletID, owner string) (rows, keys bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at := t.tablets[id]; at != nil {
		for other, h := range at.holders {
			if other != owner {
				rows, keys = rows || h.hasRows(), keys || len(h.keys) > 0
			}
		}
	}
	return rows, keys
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

// Release frees an owner's locks in one tablet.
func (t *Table) Release(id catalog.TabletID, owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.release(id, owner)
}

func (t *Table) release(id catalog.TabletID, owner string) {
	at := t.tablets[id]
	if at == nil || at.holders[owner] == nil {
		return
	}
	if h := at.holders[owner]; h.hasRows() {
		t.released.add(t.clock(), id, h)
	}
	delete(at.holders, owner)
	at.queue = slices.DeleteFunc(at.queue, func(w *waiter) bool {
		granted := t.grant(w.Request)
		if granted {
			close(w.granted)
		}
		return granted
	})
	if len(at.holders) == 0 {
		delete(t.tablets, id)
	}
}

// ReleaseAll frees all locks of an owner.
func (t *Table) ReleaseAll(owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range t.tablets {
		t.release(id, owner)
	}
}

// Renew notes that the gateway of the owners lives.
func (t *Table) Renew(owners ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, owner := range owners {
		if _, known := t.heard[owner]; known {
			t.heard[owner] = t.now()
		}
	}
}

// Expire frees the locks of the owners that have neither locked nor renewed within a lease.
func (t *Table) Expire(lease time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldest := t.now().Add(-lease)
	for id, at := range t.tablets {
		for owner := range at.holders {
			if t.heard[owner].Before(oldest) {
				t.release(id, owner)
			}
		}
	}
	maps.DeleteFunc(t.heard, func(_ string, at time.Time) bool { return at.Before(oldest) })
	maps.DeleteFunc(t.closed, func(_ catalog.TabletID, c closure) bool { return c.until.Before(oldest) })
}

// Waits returns who waits for whom.
func (t *Table) Waits() (edges []Wait) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, at := range t.tablets {
		for _, w := range at.queue {
			for owner, h := range at.holders {
				if owner != w.Owner && h.blocks(w.Request) {
					edges = append(edges, Wait{w.Owner, owner})
				}
			}
		}
	}
	return edges
}
