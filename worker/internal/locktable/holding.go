package locktable

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/internal/proto/lockmode"
)

// holding is the locks of one owner in one tablet.
type holding struct {
	owner string
	rows  rowLocks
	keys  map[string]lockmode.Set
	sets  []*KeySet
	open  bool
	// joined is set if the owner holds the table's Write lock. For protected, see Writer.
	joined, protected bool
	// staged is set if the primary keys of the owner's staged rows count as locked.
	staged bool
	// undo records the locks that each grant under a savepoint has added, oldest first.
	undo []undoRecord
	// copies are the tablets for which the locks were exported.
	copies []catalog.TabletID
}

// undoRecord names locks that were new under a savepoint.
type undoRecord struct {
	savepoint      uint64
	mode           lockmode.Mode     // of rows or keys
	rows           *roaring64.Bitmap // may be nil
	keys           []string
	set            *KeySet
	joined, staged bool
}

// onRollback records locks that are new under a savepoint.
func (h *holding) onRollback(u undoRecord) {
	if u.savepoint != 0 {
		h.undo = append(h.undo, u)
	}
}

// remove releases the locks of a record.
func (h *holding) remove(u undoRecord) {
	if u.rows != nil {
		h.rows[u.mode].AndNot(u.rows)
	}
	for _, name := range u.keys {
		h.dropKey(name, u.mode)
	}
	h.sets = slices.DeleteFunc(h.sets, func(s *KeySet) bool { return s == u.set })
	h.joined, h.staged = h.joined && !u.joined, h.staged && !u.staged
}

func (h *holding) join(savepoint uint64, protected bool) {
	if !h.joined {
		h.onRollback(undoRecord{savepoint: savepoint, joined: true})
	}
	h.joined, h.protected = true, protected
}

func (h *holding) lockStaged(savepoint uint64) {
	if !h.staged {
		h.onRollback(undoRecord{savepoint: savepoint, staged: true})
	}
	h.staged, h.open = true, true
}

// rollback releases the locks that were new under the savepoints from first to last.
func (h *holding) rollback(first, last uint64) {
	from := len(h.undo)
	for from > 0 && h.undo[from-1].savepoint >= first {
		from--
	}
	later := slices.DeleteFunc(h.undo[from:], func(u undoRecord) bool {
		if u.savepoint <= last {
			h.remove(u)
		}
		return u.savepoint <= last
	})
	h.undo = h.undo[:from+len(later)]
}

// add takes the locks of a request.
func (h *holding) add(r *Request) {
	h.open = h.open || r.Open
	if !r.Rows.IsEmpty() {
		held := &h.rows[r.Mode]
		if r.Savepoint != 0 {
			h.onRollback(undoRecord{savepoint: r.Savepoint, mode: r.Mode, rows: roaring64.AndNot(&r.Rows, held)})
		}
		held.Or(&r.Rows)
	}
	h.addKeys(r.Keys, lockmode.KeyExclusive, r.Savepoint)
	h.addKeys(r.SharedKeys, lockmode.KeyShare, r.Savepoint)
	if set := r.KeySet; set != nil && !slices.ContainsFunc(h.sets, set.equal) {
		h.sets = append(h.sets, set)
		h.onRollback(undoRecord{savepoint: r.Savepoint, set: set})
	}
}

func (h *holding) addKeys(keys [][]byte, mode lockmode.Mode, savepoint uint64) {
	var added []string
	for _, key := range keys {
		if held := h.keys[string(key)]; !held.Has(mode) {
			name := string(key)
			h.keys[name] = held | mode.Set()
			if savepoint != 0 {
				added = append(added, name)
			}
		}
	}
	if added != nil {
		h.onRollback(undoRecord{savepoint: savepoint, mode: mode, keys: added})
	}
}

// dropRows also removes the rows from the undo records, whose rollback would otherwise release a later lock on them.
func (h *holding) dropRows(rows *roaring64.Bitmap, mode lockmode.Mode) {
	h.rows[mode].AndNot(rows)
	for _, u := range h.undo {
		if u.rows != nil && u.mode == mode {
			u.rows.AndNot(rows)
		}
	}
}

func (h *holding) dropKey(name string, mode lockmode.Mode) {
	h.keys[name] &^= mode.Set()
	if h.keys[name] == 0 {
		delete(h.keys, name)
	}
}

// blocks reports whether the locks conflict with a request of another owner.
func (h *holding) blocks(r *Request) bool {
	return h.blocksSchemaChange(r) || h.blocksByStagedRows(r) || h.rows.block(r) || h.blocksKeys(r)
}

// blocksSchemaChange reports whether a request waits for the table's writers, and the owner is one that it cannot preempt.
func (h *holding) blocksSchemaChange(r *Request) bool {
	staysWriter := h.joined && (h.protected || !r.Preempt)
	return r.Writers && staysWriter && lockmode.Exclusive.Conflicts(lockmode.Write.Set())
}

// blocksByStagedRows reports whether a request waits for the keys of this owner's staged rows.
func (h *holding) blocksByStagedRows(r *Request) bool {
	return r.StagedBy == h.owner && h.staged
}

func (h *holding) blocksKeys(r *Request) bool {
	hasAny := func(keys [][]byte, mode lockmode.Mode) bool {
		return len(h.keys) > 0 && slices.ContainsFunc(keys, func(key []byte) bool { return mode.Conflicts(h.keys[string(key)]) })
	}
	if hasAny(r.Keys, lockmode.KeyExclusive) || hasAny(r.SharedKeys, lockmode.KeyShare) {
		return true
	}
	if set := r.KeySet; set != nil {
		for name, held := range h.keys {
			if set.Mode.Conflicts(held) && set.has([]byte(name)) {
				return true
			}
		}
	}
	return slices.ContainsFunc(h.sets, func(s *KeySet) bool { return s.blocks(r) })
}

// writes reports whether the owner holds any lock other than the KeyShare locks of foreign key checks.
func (h *holding) writes() bool {
	if h.joined || !h.rows.isEmpty() || slices.ContainsFunc(h.sets, func(s *KeySet) bool { return s.Mode == lockmode.KeyExclusive }) {
		return true
	}
	for _, held := range h.keys {
		if held.Has(lockmode.KeyExclusive) {
			return true
		}
	}
	return false
}
