package locktable

import (
	"time"

	"skein/catalog"
)

// closure keeps new writers out of a tablet while its table has one version.
type closure struct {
	version uint64
	until   time.Time
}

// Close makes Join refuse the writers of one version of a tablet's table for some time. A time of 0 reopens the tablet.
func (t *Table) Close(id catalog.TabletID, version uint64, life time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed[id] = closure{version, t.now().Add(life)}
}

// Join makes an owner a writer of a tablet until its locks there are released. It reports false
// if the tablet is closed, unless the owner has joined already or joins anyway.
func (t *Table) Join(id catalog.TabletID, owner string, version uint64, anyway bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.closed[id]; !anyway && c.version == version && t.now().Before(c.until) {
		at := t.tablets[id]
		return at != nil && at.holders[owner] != nil && at.holders[owner].joined
	}
	t.holding(id, owner).joined = true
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
			if other != owner && (h.joined || h.hasRows() || len(h.keys) > 0) {
				t.release(id, other)
				again = true
			}
		}
	}
}
