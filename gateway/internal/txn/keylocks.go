package txn

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/constraint"
	"skein/sqlstate"
)

// The values of a unique index and of a referenced key are locked by their hashes, on the first tablet of
// their table. The name of such a lock is one of these bytes, the name of the key, and the hash. No
// primary key begins with either byte.
const (
	referencedValue = 0xfe
	uniqueValue     = 0xff
)

// claimKey adds the locks on some values of a key to wanted.
func (l *LockSet) claimKey(wanted claims, table *catalog.Table, kind byte, name string, values *constraint.Keys, shared bool) {
	c, prefix := wanted.of(table.Tablets[0].ID), slices.Clip(append([]byte{kind}, name...))
	hashes, all := values.Hashes()
	if !values.Listed() {
		c.sets = append(c.sets, &pb.LockRequest_KeySet{Prefix: prefix, Hashes: hashes, All: all, Shared: shared})
		return
	}
	to := &c.keys
	if shared {
		to = &c.shared
	}
	for _, hash := range hashes {
		*to = append(*to, binary.BigEndian.AppendUint64(prefix, hash))
	}
}

// claimValues adds the locks on the new values of unique indexes to wanted.
func (l *LockSet) claimValues(wanted claims, table *catalog.Table, values constraint.UniqueKeys) {
	for name, keys := range values {
		l.claimKey(wanted, table, uniqueValue, name, keys, false)
	}
}

// claimReferenced returns the locks that block new children of some values of a table's referenced keys.
func (l *LockSet) claimReferenced(table *catalog.Table, values constraint.ReferencedKeys) claims {
	wanted := claims{}
	if !l.optimistic && !l.catalog.created(table.ID) {
		for name, keys := range values {
			l.claimKey(wanted, table, referencedValue, name, keys, false)
		}
	}
	return wanted
}

// lockReference locks the keys of a check: in mode KeyShare for new children, and in mode KeyExclusive if they are removed.
func (l *LockSet) lockReference(ctx context.Context, c constraint.ReferenceCheck, noWait bool) error {
	if l.optimistic || l.catalog.created(c.Parent.ID) {
		return nil
	}
	wanted := claims{}
	l.claimKey(wanted, c.Parent, referencedValue, constraint.ColumnsName(c.Key.ParentColumns), c.Locked(), !c.Removed)
	return l.lock(ctx, c.Parent, LockMode{NoWait: noWait, keysOnly: true}, wanted)
}

// LockReferenced blocks new children of all rows of a table. The caller has already waited for the children's writers
// within its lock timeout, so a short timeout is extended to cover the request itself.
func (l *LockSet) LockReferenced(ctx context.Context, id catalog.TableID) error {
	if limit := l.state.LockTimeout; limit > 0 {
		l.state.LockTimeout = max(limit, lockTimeout)
		defer func() { l.state.LockTimeout = limit }()
	}
	for _, r := range l.catalog.present().ReferencesTo(id) {
		if err := l.lockReference(ctx, constraint.ReferenceCheck{Reference: r, Keys: constraint.Many(), Removed: true}, false); err != nil {
			return err
		}
	}
	return nil
}

// lockWithKeys locks rows together with their referenced values. It never holds one set while it waits for the other.
// That could deadlock, because the holder of a row may still add a child, and the writer of a child may still change
// the row.
func (l *LockSet) lockWithKeys(ctx context.Context, table *catalog.Table, how LockMode, rows, keys claims) error {
	if len(keys) == 0 {
		return l.lock(ctx, table, how, rows)
	}
	ctx, stop := withRowLockTimeout(ctx, l.state, table) // for all rounds together
	defer stop()
	for first, second, waited := rows, keys, false; ; first, second, waited = second, first, true {
		savepoint, attempt := l.newSavepoint(), how
		contended, err := l.lockTablets(ctx, table, attempt, first)
		if err != nil && !IsConflict(err) {
			return l.finish(ctx, table, how, false, err)
		}
		attempt.NoWait = true
		if err == nil {
			var again bool
			again, err = l.lockTablets(ctx, table, attempt, second)
			contended = contended || again
		}
		if err != nil {
			l.releaseSince(savepoint)
		}
		if err == nil || how.NoWait || ctx.Err() != nil || sqlstate.CodeOf(err) != sqlstate.LockNotAvailable {
			return l.finish(ctx, table, how, contended || waited, err)
		}
	}
}

// BusyKeys reports, for each of some values of a referenced key, whether another transaction has locked it. name is the
// key's constraint.ColumnsName, and hashes has the constraint.Hash of each value.
func (l *LockSet) BusyKeys(ctx context.Context, table *catalog.Table, name string, hashes []uint64) (busy []bool, err error) {
	keys, prefix := make([][]byte, len(hashes)), slices.Clip(append([]byte{referencedValue}, name...))
	for i, hash := range hashes {
		keys[i] = binary.BigEndian.AppendUint64(prefix, hash)
	}
	return l.busyValues(ctx, table, keys)
}

// busyValues is BusyKeys for the names of any locks on values.
func (l *LockSet) busyValues(ctx context.Context, table *catalog.Table, keys [][]byte) (busy []bool, err error) {
	if busy = make([]bool, len(keys)); l.catalog.created(table.ID) {
		return busy, nil
	}
	request := l.lockRequest(table, table.Tablets[0].ID, pb.LockRequest_SKIP, 0, roaring64.New())
	request.Keys = keys
	response, err := l.requestLocks(ctx, request)
	for _, at := range response.GetBusyKeys() {
		if int(at) < len(busy) {
			busy[at] = true
		}
	}
	return busy, err
}
