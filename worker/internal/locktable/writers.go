package locktable

import (
	"time"

	"skein/catalog"
)

// A statement gets a table's Exclusive lock in three steps. It closes the tablets, so that only their present
// writers go on. It seals them once those have ended. It then records the lock, or its change, in the meta
// group. That gives the table a new version, to which neither the closure nor the seal applies.

// closure keeps new writers out of a tablet while its table has one version.
type closure struct {
	version uint64
	until   time.Time
	sealed  bool
}

// Close makes Join refuse the writers of one version of a tablet's table for some time. It replaces
// the owner's earlier closure or seal, so a time of 0 reopens the tablet.
func (t *Table) Close(id catalog.TabletID, owner string, version uint64, life time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.close(id, owner, closure{version: version, until: t.now().Add(life)})
}

func (t *Table) close(id catalog.TabletID, owner string, c closure) {
	if t.closed[id] == nil {
		t.closed[id] = map[string]closure{}
	}
	t.closed[id][owner] = c
}

// Seal is Close that also refuses the writers who join anyway. It only closes the tablet and reports
// false if a request for the Writers would wait, or if another owner has sealed the tablet.
func (t *Table) Seal(r *Request, version uint64, life time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, taken := t.closedTo(r.Tablet, r.Owner, version)
	sealed := !taken && t.grant(r)
	t.close(r.Tablet, r.Owner, closure{version, t.now().Add(life), sealed})
	return sealed
}

// IsClosed reports whether a tablet is closed to the writers of one version of its table.
func (t *Table) IsClosed(id catalog.TabletID, version uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	closed, _ := t.closedTo(id, "", version)
	return closed
}

// closedTo reports whether others than an owner have closed a tablet, and whether one has sealed it.
func (t *Table) closedTo(id catalog.TabletID, owner string, version uint64) (closed, sealed bool) {
	for other, c := range t.closed[id] {
		if other != owner && c.version == version && t.now().Before(c.until) {
			closed, sealed = true, sealed || c.sealed
		}
	}
	return closed, sealed
}

// Writer asks for the Write lock of a table at one of its tablets.
type Writer struct {
	Owner     string
	Tablet    catalog.TabletID
	Version   uint64 // of the table
	Savepoint uint64 // as in Request
	// Anyway passes a closure, but not a seal.
	Anyway bool
	// Protected makes even a request with Preempt wait for the owner.
	Protected bool
}

// Join makes an owner a writer of a tablet until its locks there are released. It reports false
// if the tablet is closed, unless the owner has joined already.
func (t *Table) Join(w Writer) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := t.held(w.Tablet, w.Owner); h == nil || !h.joined {
		if closed, sealed := t.closedTo(w.Tablet, w.Owner, w.Version); sealed || closed && !w.Anyway {
			return false
		}
	}
	h := t.holding(w.Tablet, w.Owner)
	if !h.joined {
		h.onRollback(w.Savepoint, func() { h.joined = false })
	}
	h.joined, h.protected = true, w.Protected
	return true
}

// Evict frees the locks of a tablet's other writers, for the owner of its table's write lock. Their
// writes can no longer commit. The children of the table's rows keep their locks.
func (t *Table) Evict(id catalog.TabletID, owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for again := true; again && t.tablets[id] != nil; { // A release grants the requests that wait.
		again = false
		for other, h := range t.tablets[id].holders {
			if other != owner && h.writes() {
				t.release(id, other)
				again = true
			}
		}
	}
}
