package locktable

import (
	"cmp"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/internal/proto/lockmode"
	"skein/internal/proto/lockmove"
)

// This file copies locks between the Tables of workers. Package lockmove explains why and when, with an example.

const (
	// MaxMovedRows bounds the row locks of one export, during which the tablet's writers wait.
	MaxMovedRows = 1 << 16
	// maxMovedKeyBytes bounds its locks on keys. A transaction that loses those can still commit.
	maxMovedKeyBytes = 2 << 20
	// keptCopyReleases bounds the releases that are remembered for copies which have yet to arrive.
	keptCopyReleases = 4096
)

// Oversized lists the open transactions whose row locks in a tablet do not fit into a total of limit rows.
func (t *Table) Oversized(id catalog.TabletID, limit uint64) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, oversized := t.divide(id, limit)
	return oversized
}

// divide returns the holdings in a tablet whose row locks fit into a total of limit rows, and the open transactions whose locks
// do not. Small holdings take precedence.
func (t *Table) divide(id catalog.TabletID, limit uint64) (fitting []*holding, oversized []string) {
	if t.tablets[id] == nil {
		return nil, nil
	}
	bySize := func(a, b *holding) int {
		return cmp.Or(cmp.Compare(a.rows.count(), b.rows.count()), cmp.Compare(len(a.keys), len(b.keys)), cmp.Compare(a.owner, b.owner))
	}
	for _, h := range slices.SortedFunc(maps.Values(t.tablets[id].holders), bySize) {
		if n := h.rows.count(); n <= limit {
			fitting, limit = append(fitting, h), limit-n
		} else if h.open {
			oversized = append(oversized, h.owner)
		}
	}
	return fitting, oversized
}

// Export returns the locks in a tablet, and notes that they have copies.
func (t *Table) Export(e lockmove.Export) (reply lockmove.Reply) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fitting, oversized := t.divide(e.Tablet, MaxMovedRows)
	if len(oversized) > 0 {
		reply.Omitted = oversized[0]
	}
	room, replaced := maxMovedKeyBytes, !slices.Contains(e.To, e.Tablet)
	for _, h := range fitting {
		if replaced && !h.open && !h.joined { // The seal has refused this write, so its statement runs again.
			continue
		}
		h.copies = slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.copies, e.To))))
		size := h.keyBytes()
		reply.Grants = append(reply.Grants, h.grants(size <= room)...)
		if size <= room {
			room -= size
		}
	}
	return reply
}

func (h *holding) keyBytes() (n int) {
	for name := range h.keys {
		n += len(name)
	}
	for _, set := range h.sets {
		n += len(set.Prefix) + 8*len(set.Hashes)
	}
	return n
}

// grants returns the locks as one grant for each savepoint, so that a later rollback frees the same locks among the copies.
// Only the undo records know the savepoints. So grants undoes them on a copy of the holding, from the last to the first. What
// remains then belongs to no savepoint.
func (h *holding) grants(withKeys bool) (list []lockmove.Grant) {
	rest := &holding{joined: h.joined, staged: h.staged, keys: map[string]lockmode.Set{}}
	if withKeys {
		rest.keys, rest.sets = maps.Clone(h.keys), slices.Clone(h.sets)
	}
	for mode := range h.rows {
		rest.rows[mode] = *h.rows[mode].Clone()
	}
	take := func(u undoRecord) {
		if len(list) == 0 || list[len(list)-1].Savepoint != u.savepoint {
			list = append(list, lockmove.Grant{Owner: h.owner, Savepoint: u.savepoint, Open: h.open, Protected: h.protected})
		}
		rest.describe(u, &list[len(list)-1])
		rest.remove(u)
	}
	for _, u := range slices.Backward(h.undo) {
		take(u)
	}
	take(undoRecord{joined: rest.joined, staged: rest.staged})
	for mode := range lockmode.RowModes {
		take(undoRecord{mode: mode, rows: rest.rows[mode].Clone()})
	}
	for _, mode := range []lockmode.Mode{lockmode.KeyExclusive, lockmode.KeyShare} {
		take(undoRecord{mode: mode, keys: slices.Sorted(maps.Keys(rest.keys))})
	}
	for len(rest.sets) > 0 {
		take(undoRecord{set: rest.sets[0]})
	}
	return list
}

// describe adds those locks of a record that are still held to a grant.
func (h *holding) describe(u undoRecord, to *lockmove.Grant) {
	if u.rows != nil {
		to.Rows[u.mode] = append(to.Rows[u.mode], u.rows.ToArray()...)
	}
	for _, name := range u.keys {
		switch {
		case !h.keys[name].Has(u.mode):
		case u.mode == lockmode.KeyShare:
			to.SharedKeys = append(to.SharedKeys, []byte(name))
		default:
			to.Keys = append(to.Keys, []byte(name))
		}
	}
	if slices.Contains(h.sets, u.set) {
		to.Sets = append(to.Sets, lockmove.KeySet(*u.set))
	}
	to.Joined, to.Staged = to.Joined || u.joined, to.Staged || u.staged
}

// Install replaces the locks in a tablet, which date from a time when this worker did not lead it.
func (t *Table) Install(in lockmove.Install) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at := t.tablets[in.Tablet]; at != nil {
		for owner, h := range at.holders {
			*h = holding{owner: owner, keys: map[string]lockmode.Set{}, copies: h.copies}
		}
		queue := at.queue // The waiters come after the holders.
		at.queue = nil
		defer func() {
			at.queue = queue
			t.grantWaiting(at)
		}()
	}
	// A holding needs its savepoints in ascending order. A release may have overtaken this message, and its locks must not return.
	bySavepoint := func(a, b lockmove.Grant) int { return cmp.Compare(a.Savepoint, b.Savepoint) }
	for _, g := range slices.SortedStableFunc(slices.Values(in.Grants), bySavepoint) {
		if !slices.ContainsFunc(t.copyReleases, func(r lockmove.Release) bool { return covers(r, in.Tablet, &g) }) {
			t.install(in.Tablet, &g)
		}
	}
}

// covers reports whether a release applies to a grant in a tablet.
func covers(r lockmove.Release, id catalog.TabletID, g *lockmove.Grant) bool {
	switch {
	case r.Owner != g.Owner:
		return false
	case r.Last != 0:
		return r.First <= g.Savepoint && g.Savepoint <= r.Last
	}
	return len(r.Tablets) == 0 || slices.Contains(r.Tablets, id)
}

// install adds the locks of a grant, in one request for each kind of lock. It skips a request that conflicts with another
// owner's locks: the two sources of a merge can both have a lock on one key.
func (t *Table) install(id catalog.TabletID, g *lockmove.Grant) {
	grant := func(r Request) {
		r.Owner, r.Tablet, r.Savepoint, r.Open = g.Owner, id, g.Savepoint, g.Open
		t.grant(&r)
	}
	for mode := range lockmode.RowModes {
		grant(Request{Rows: *roaring64.BitmapOf(g.Rows[mode]...), Mode: mode})
	}
	grant(Request{Keys: g.Keys})
	grant(Request{SharedKeys: g.SharedKeys})
	for _, set := range g.Sets {
		grant(Request{KeySet: new(KeySet(set))})
	}
	if g.Joined {
		t.holding(id, g.Owner).join(g.Savepoint, g.Protected)
	}
	if g.Staged {
		t.holding(id, g.Owner).lockStaged(g.Savepoint)
	}
}

// ReleaseCopies applies a release, also to the copies that are installed later. A release of all locks spares the
// tablets in except.
func (t *Table) ReleaseCopies(r lockmove.Release, except ...catalog.TabletID) {
	t.mu.Lock()
	t.copyReleases = append(t.copyReleases[max(len(t.copyReleases)+1-keptCopyReleases, 0):], r)
	t.mu.Unlock()
	if r.Last != 0 {
		t.Rollback(r.Owner, r.First, r.Last)
	} else if len(r.Tablets) == 0 {
		t.ReleaseAll(r.Owner, except...)
	}
	for _, id := range r.Tablets {
		t.Release(id, r.Owner)
	}
}

// ReleaseUncopied frees an owner's locks in a tablet, unless they have copies.
func (t *Table) ReleaseUncopied(id catalog.TabletID, owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := t.held(id, owner); h != nil && len(h.copies) == 0 {
		t.release(id, owner)
	}
}

// NoteMoved keeps the new ids of an owner's rows until its lease ends.
func (t *Table) NoteMoved(owner string, rows lockmove.MovedRows) {
	t.mu.Lock()
	defer t.mu.Unlock()
	outdated := func(m lockmove.MovedRows) bool { return m.Source == rows.Source && m.Target == rows.Target }
	t.moved[owner], t.renewedAt[owner] = append(slices.DeleteFunc(t.moved[owner], outdated), rows), t.now()
}

// Moved returns what NoteMoved has kept for an owner.
func (t *Table) Moved(owner string) []lockmove.MovedRows {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.moved[owner])
}
