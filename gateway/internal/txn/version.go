package txn

import (
	"reflect"
	"slices"

	"skein/catalog"
)

// writable reports whether rows that were written to one version of a table may be committed to
// another.
func writable(written, now *catalog.Table) bool {
	return written.Version == now.Version || written.Version < now.Version && written.WriteEpoch == now.WriteEpoch && SameRules(written, now)
}

// SameRules reports whether a table has the name, the columns and the constraints that it had. It
// may have gained indexes that are not unique.
func SameRules(was, now *catalog.Table) bool {
	kept := min(len(was.Indexes), len(now.Indexes))
	return was.Schema == now.Schema && was.Name == now.Name && reflect.DeepEqual(was.Columns, now.Columns) &&
		reflect.DeepEqual(was.Checks, now.Checks) && reflect.DeepEqual(was.ForeignKeys, now.ForeignKeys) &&
		slices.EqualFunc(was.Indexes, now.Indexes[:kept], sameIndex) &&
		!slices.ContainsFunc(now.Indexes[kept:], func(x catalog.Index) bool { return x.Unique })
}

// sameIndex ignores whether the stored rows have been validated, because writers enforce the index either way.
func sameIndex(was, now catalog.Index) bool {
	was.NotValid = now.NotValid
	return reflect.DeepEqual(was, now)
}

// passFence moves the transaction's earlier writes to a table into the epoch of its own write lock, so that the fence
// does not refuse them, even after the lock is released.
func (s *WriteSet) passFence(locked *catalog.Table) {
	fenced := *locked
	fenced.WriteEpoch, fenced.Lock = locked.Lock.Epoch, nil
	eachLayer(s.layers[locked.ID], func(writes *tableWrites) { writes.table = &fenced })
}

// FollowFence lets the transaction keep its writes to a table that it has itself locked and
// unlocked under an epoch. Now is the table's present version.
func (s *WriteSet) FollowFence(before, now *catalog.Table, epoch uint64) {
	if now.WriteEpoch != epoch || !SameRules(before, now) {
		return
	}
	eachLayer(s.layers[before.ID], func(writes *tableWrites) {
		if writable(writes.table, before) {
			writes.table = now
		}
	})
}
