package locktable

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/internal/proto/lockmode"
)

// A large write sends no list of its primary keys. Its staged rows act as the locks on those keys, like write intents,
// and the worker searches the store for conflicts. The methods in this file let the worker skip that search when no
// conflict is possible.

// Others summarizes the locks in a tablet of all owners but one.
type Others struct {
	Rows   lockmode.Set // the modes in which they hold rows
	Keys   bool
	Staged []string // the owners whose staged rows count as locked
}

// HeldByOthers describes the locks of other owners in a tablet.
func (t *Table) HeldByOthers(id catalog.TabletID, owner string) Others {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.others(id, owner)
}

func (t *Table) others(id catalog.TabletID, owner string) (all Others) {
	at := t.tablets[id]
	if at == nil {
		return all
	}
	for other, h := range at.holders {
		if other == owner {
			continue
		}
		for mode := range lockmode.RowModes {
			if !h.rows[mode].IsEmpty() {
				all.Rows |= mode.Set()
			}
		}
		all.Keys = all.Keys || len(h.keys) > 0
		if h.staged {
			all.Staged = append(all.Staged, other)
		}
	}
	return all
}

// LockStaged makes the primary keys of an owner's staged rows count as locked, and atomically returns HeldByOthers. Of
// two owners that lock concurrently, the later one therefore sees the earlier one.
func (t *Table) LockStaged(id catalog.TabletID, owner string, savepoint uint64) Others {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.holding(id, owner).lockStaged(savepoint)
	return t.others(id, owner)
}

// KeysOfOthers returns the keys that other owners hold in a tablet in mode KeyExclusive.
func (t *Table) KeysOfOthers(id catalog.TabletID, owner string) (keys [][]byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at := t.tablets[id]; at != nil {
		for other, h := range at.holders {
			for name, held := range h.keys {
				if other != owner && held.Has(lockmode.KeyExclusive) {
					keys = append(keys, []byte(name))
				}
			}
		}
	}
	return keys
}

// RowsOfOthers returns the rows that other owners hold in a tablet, in any mode.
func (t *Table) RowsOfOthers(id catalog.TabletID, owner string) *roaring64.Bitmap {
	t.mu.Lock()
	defer t.mu.Unlock()
	rows := roaring64.New()
	if at := t.tablets[id]; at != nil {
		for other, h := range at.holders {
			for mode := range h.rows {
				if other != owner {
					rows.Or(&h.rows[mode])
				}
			}
		}
	}
	return rows
}

// MissingKeys returns the keys of a request that its owner does not yet hold in mode KeyExclusive.
func (t *Table) MissingKeys(r *Request) [][]byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.held(r.Tablet, r.Owner)
	if h == nil || len(h.keys) == 0 {
		return r.Keys
	}
	return slices.DeleteFunc(slices.Clone(r.Keys), func(key []byte) bool { return h.keys[string(key)].Has(lockmode.KeyExclusive) })
}

// IsOpen reports whether an owner holds locks in a tablet as an open transaction.
func (t *Table) IsOpen(id catalog.TabletID, owner string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.held(id, owner)
	return h != nil && h.open
}
