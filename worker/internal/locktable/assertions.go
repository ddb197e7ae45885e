package locktable

import (
	"skein/internal/base/invariants"
	"skein/internal/proto/lockmode"
)

// assertNoConflicts checks, after a grant, that no other owner holds a conflicting mode on the owner's rows or on the
// request's keys.
func (at *tablet) assertNoConflicts(r *Request) {
	if !invariants.Enabled {
		return
	}
	own := at.holders[r.Owner]
	for _, other := range at.holders {
		if other == own {
			continue
		}
		for mode := range lockmode.RowModes {
			for held := range lockmode.RowModes {
				if held.Conflicts(mode.Set()) && own.rows[mode].Intersects(&other.rows[held]) {
					invariants.Violated("tablet %d: %s and %s hold one row, for %v and %v", r.Tablet, r.Owner, other.owner, mode, held)
				}
			}
		}
		for _, keys := range [][][]byte{r.Keys, r.SharedKeys} {
			for _, key := range keys {
				if held := other.keys[string(key)]; held != 0 && (held | own.keys[string(key)]).Has(lockmode.KeyExclusive) {
					invariants.Violated("tablet %d: %s and %s hold the key %x, one of them exclusively", r.Tablet, r.Owner, other.owner, key)
				}
			}
		}
	}
}

// assertNoWaiters checks a tablet that has lost its last holder. Nothing would wake a request that still waits there.
func (at *tablet) assertNoWaiters() {
	if invariants.Enabled && len(at.queue) > 0 {
		invariants.Violated("tablet %d: %s waits although nobody holds a lock", at.queue[0].Tablet, at.queue[0].Owner)
	}
}
