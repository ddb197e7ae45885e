package txn

import (
	"context"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/compat"
	"skein/internal/base/parallel"
	"skein/internal/metastore"
	"skein/internal/proto/lockmove"
	"skein/internal/types/rowid"
)

// A split or merge gives rows new ids in new tablets. The worker that drives it moves the locks there, and keeps the new
// ids of the locked rows. A transaction has locked every row that it deletes, so it can translate its write set when it
// next needs it. Buffered rows have no tablet yet, and staged rows keep theirs from being replaced.
// Package lockmove has the steps and an example.

// reroute moves the deleted and locked rows of replaced tablets to their successors.
func (l *LockSet) reroute(ctx context.Context) error {
	meta := l.manager.cluster.Current().Meta
	if !l.writes.namesReplaced(meta) {
		return nil
	}
	moved, err := l.manager.movedRows(ctx, meta, l.id)
	if err != nil {
		return err
	}
	return l.writes.translate(meta, moved)
}

// rerouting calls lock again, with the table's present tablets, for as long as a split or merge makes it fail. A stream
// of rows needs that, because its statement cannot run again.
func (l *LockSet) rerouting(ctx context.Context, table *catalog.Table, lock func(now *catalog.Table) error) error {
	return retry.Keeping.Do(ctx, l.manager.cluster.Backoff, func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil {
			now, ok := l.catalog.stored(table.ID)
			if !ok || now.Version != table.Version {
				return false, a.Cause
			}
			if table, err = now, l.reroute(ctx); err != nil {
				return false, err
			}
		}
		err = lock(table)
		return mayBeRerouted(err), err
	})
}

// mayBeRerouted reports whether a split or merge can be the cause of an error.
func mayBeRerouted(err error) bool {
	return err != nil && retry.NeedsReplan(err) && !cluster.IsLocked(err)
}

// movedRows asks all workers for the new ids of a transaction's rows. Those that only an unreachable worker has are missing.
func (m *Manager) movedRows(ctx context.Context, meta *metastore.MetaSnapshot, id string) ([]lockmove.MovedRows, error) {
	if !meta.Compatibility.Open(compat.ReroutedWrites) {
		return nil, nil
	}
	envelope, err := m.cluster.Signer.SignOwn(flightproto.SubjectKeep)
	if err != nil {
		return nil, err
	}
	asking, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	nodes := meta.InUse()
	found := make([][]lockmove.MovedRows, len(nodes))
	_ = parallel.Each(len(nodes), twophase.Parallelism, func(i int) error {
		var reply lockmove.Reply
		conn, err := m.cluster.Workers().Conn(nodes[i].FlightAddress)
		if err == nil {
			reply, err = conn.MoveLocks(asking, lockmove.Request{Authorization: envelope, RowsOf: id})
		}
		found[i] = reply.Rows
		if err != nil {
			m.log.Info("a worker did not tell where the rows of a transaction have moved", "txn", id, "err", err)
		}
		return nil
	})
	unpublished := func(rows lockmove.MovedRows) bool { // It belongs to an attempt that has failed, or is still running.
		now := meta.Follow(rows.Target)
		return len(now) == 0 || !slices.Contains(meta.Follow(rows.Source), now[0])
	}
	return slices.DeleteFunc(slices.Concat(found...), unpublished), retry.Cause(ctx, ctx.Err())
}

// namesReplaced reports whether some writes belong to a tablet that was split or merged.
func (s *WriteSet) namesReplaced(meta *metastore.MetaSnapshot) bool {
	for _, stack := range s.layers {
		for _, writes := range stack {
			for id := range writes.tablets {
				if meta.Replaced(id) {
					return true
				}
			}
		}
	}
	return false
}

// translate gives the rows of replaced tablets their new ids. A covered layer is translated when a rollback uncovers it.
func (s *WriteSet) translate(meta *metastore.MetaSnapshot, moved []lockmove.MovedRows) error {
	for _, stack := range s.layers {
		for _, writes := range stack {
			switch {
			case writes.translate(meta.Replaced, moved):
			case writes.level >= len(s.levels)-s.running: // The running statement had yet to lock the row.
				return cluster.TabletsChanged(writes.table)
			default:
				return errChanged(writes.table, "was split or merged")
			}
		}
	}
	return nil
}

// translate gives the rows that one layer has in replaced tablets their new ids. It reports false if the writes to some replaced
// tablet cannot be moved, and leaves those unchanged.
func (w *tableWrites) translate(replaced func(catalog.TabletID) bool, moved []lockmove.MovedRows) bool {
	for { // A successor may have been replaced in turn.
		ids := slices.Sorted(maps.Keys(w.tablets))
		at := slices.IndexFunc(ids, replaced)
		if at < 0 {
			return true
		}
		routes := slices.DeleteFunc(slices.Clone(moved), func(m lockmove.MovedRows) bool { return m.Source != ids[at] })
		successors := newLayer(w.table, w.level)
		if !w.tablets[ids[at]].copyTo(successors, routes) {
			return false
		}
		delete(w.tablets, ids[at])
		w.add(successors)
	}
}

// copyTo adds the committed rows to a layer under their new ids. It reports false if something would be lost.
func (t *tabletWrites) copyTo(to *tableWrites, routes []lockmove.MovedRows) bool {
	for kind, rows := range t.rowSets() {
		for ids := rows.Iterator(); ids.HasNext() && ids.PeekNext() < rowid.Uncommitted; {
			row := ids.Next()
			at := slices.IndexFunc(routes, func(m lockmove.MovedRows) bool { _, ok := m.IDs[row]; return ok })
			if at < 0 {
				return false
			}
			to.tablet(routes[at].Target).rowSets()[kind].Add(routes[at].IDs[row])
		}
	}
	return len(t.staged) == 0
}

func (t *tabletWrites) rowSets() [3]*roaring64.Bitmap {
	return [...]*roaring64.Bitmap{&t.deleted, &t.locked, &t.shared}
}
