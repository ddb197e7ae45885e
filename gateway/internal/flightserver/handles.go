package flightserver

import (
	"sync"
	"time"

	"skein/gateway/internal/cluster"
	"skein/sqlstate"
)

// handles is a bounded table of values that only this gateway can serve: polled queries and stored results. Clients
// refer to an entry by an unguessable handle. Entries expire when they have not been used for ttl.
type handles[T any] struct {
	what  string // for error texts
	limit int
	ttl   time.Duration
	now   func() time.Time
	// onDrop, if not nil, is called for each value that is dropped without having been taken.
	onDrop func(T)

	mu       sync.Mutex
	entries  map[string]*handleEntry[T]
	owned    map[string]int // entries by session
	reserved int            // slots reserved for future entries
	swept    time.Time      // when expired entries were last removed
}

type handleEntry[T any] struct {
	value T
	used  time.Time
	owner string // the session's id, "" for none
}

func newHandles[T any](what string, limit int, ttl time.Duration) *handles[T] {
	return &handles[T]{what: what, limit: limit, ttl: ttl, now: time.Now, entries: make(map[string]*handleEntry[T]), owned: make(map[string]int)}
}

// put stores a value of a session, "" for none, under a new handle.
func (h *handles[T]) put(owner string, v T) (string, error) {
	if err := h.reserve(owner); err != nil {
		return "", err
	}
	return h.fill(owner, v), nil
}

// reserve holds a slot until fill or release is called. A reservation does not expire. Expired entries are removed
// periodically, and before a full table fails with SQLSTATE 53400.
func (h *handles[T]) reserve(owner string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := h.now(); now.Sub(h.swept) > h.ttl/8 {
		h.swept = now
		h.expireLocked()
	}
	if len(h.entries)+h.reserved >= h.limit {
		h.expireLocked()
		if len(h.entries)+h.reserved >= h.limit {
			return sqlstate.New(sqlstate.TooManyRequests, "there are already %d open %ss", h.limit, h.what).
				WithHint("Fetch or close the ones that are open.")
		}
	}
	h.reserved++
	if owner != "" {
		h.owned[owner]++
	}
	return nil
}

// fill stores a value in a reserved slot and returns its handle.
func (h *handles[T]) fill(owner string, v T) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	id := cluster.NewID()
	h.reserved--
	h.entries[id] = &handleEntry[T]{value: v, used: h.now(), owner: owner}
	return id
}

// release frees a reserved slot.
func (h *handles[T]) release(owner string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reserved--
	h.disownLocked(owner)
}

func (h *handles[T]) disownLocked(owner string) {
	if owner != "" {
		h.owned[owner]--
		if h.owned[owner] == 0 {
			delete(h.owned, owner)
		}
	}
}

func (h *handles[T]) expireLocked() {
	oldest := h.now().Add(-h.ttl)
	for id, e := range h.entries {
		if e.used.Before(oldest) {
			h.deleteLocked(id)
		}
	}
}

// get returns the value and renews it.
func (h *handles[T]) get(id string) (T, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e, ok := h.entries[id]
	if !ok || h.now().Sub(e.used) > h.ttl {
		h.deleteLocked(id)
		return h.unknown()
	}
	e.used = h.now()
	return e.value, nil
}

func (h *handles[T]) unknown() (T, error) {
	var zero T
	return zero, sqlstate.New(sqlstate.InvalidParameter, "unknown or expired %s handle", h.what).
		WithHint("A handle is valid for %s after its last use, on the gateway that issued it.", h.ttl)
}

// take removes an entry and returns its value.
func (h *handles[T]) take(id string) (T, error) {
	return h.takeUnless(id, func(T) bool { return false })
}

// takeUnless returns a value, and removes its entry unless keep reports true.
func (h *handles[T]) takeUnless(id string, keep func(T) bool) (T, error) {
	v, err := h.get(id)
	if err == nil && !keep(v) {
		h.mu.Lock()
		defer h.mu.Unlock()
		if _, ok := h.entries[id]; !ok { // a concurrent call has removed it
			return h.unknown()
		}
		h.removeLocked(id)
	}
	return v, err
}

// drop removes a handle, if it exists.
func (h *handles[T]) drop(id string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.deleteLocked(id)
}

func (h *handles[T]) deleteLocked(id string) {
	if e := h.removeLocked(id); e != nil && h.onDrop != nil {
		h.onDrop(e.value)
	}
}

// removeLocked removes and returns an entry, or nil if there is none.
func (h *handles[T]) removeLocked(id string) *handleEntry[T] {
	e, ok := h.entries[id]
	if !ok {
		return nil
	}
	delete(h.entries, id)
	h.disownLocked(e.owner)
	return e
}

// dropOwned removes the handles of a session.
func (h *handles[T]) dropOwned(owner string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.owned[owner] == 0 {
		return
	}
	for id, e := range h.entries {
		if e.owner == owner {
			h.deleteLocked(id)
		}
	}
}
