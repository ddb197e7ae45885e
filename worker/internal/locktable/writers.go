package locktable

import (
	"time"

	"skein/catalog"
)

// A statement acquires a table's Exclusive lock in three steps. It closes the tablets, so that only their registered
// writers can continue. It seals the tablets once those writers have ended. It then records the lock, or its schema
// change, in the meta group. That gives the table a new version, to which neither the closure nor the seal applies.

// closure keeps new writers out of a tablet while its table has one version.
type closure struct {
	version uint64
	until   time.Time
	sealed  bool
}

// Close makes Join refuse new writers of one version of a tablet's table for the duration life. It replaces the owner's
// earlier closure or seal, so a life of 0 reopens the tablet.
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

// Seal is like Close, but also refuses writers that set Anyway. If r would have to wait for a writer, or if another
// owner has sealed the tablet, Seal only closes the tablet and returns false.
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

// closedTo reports whether any other owner has closed a tablet, and whether any has sealed it.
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
	// Anyway admits the writer to a closed tablet, but not to a sealed one.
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
	t.holding(w.Tablet, w.Owner).join(w.Savepoint, w.Protected)
	return true
}

// Evict releases the locks of a tablet's other writers on behalf of the holder of the table's write lock, because their
// writes cannot commit. Owners that hold only the KeyShare locks of foreign key checks keep them.
func (t *Table) Evict(id catalog.TabletID, owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for again := true; again && t.tablets[id] != nil; { // A release can grant queued requests, which adds holders.
		again = false
		for other, h := range t.tablets[id].holders {
			if other != owner && h.writes() {
				t.release(id, other)
				again = true
			}
		}
	}
}
