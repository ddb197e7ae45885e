package constraint

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/internal/base/compat"
	"skein/internal/indexkey"
)

// Precheck does the long part of Validate for the unique indexes of a large write, before the write locks values or
// prepares. Other statements wait for neither meanwhile. staged names all rows of the write.
//
// It returns ranges of committed rows with which those rows do not collide, if they also differ from each other. It decides
// nothing: after a collision or an error it returns nil, and Validate checks all rows and reports the cause.
func (k *Checker) Precheck(ctx context.Context, w Prepared, staged []*pb.Uncommitted) []*pb.TabletRange {
	snap := k.Cluster.Monitor.Polled(ctx)
	table, ok := snap.TableByID(w.Table.ID)
	if !ok || table.Version != w.Table.Version || !snap.Meta.Compatibility.Open(compat.SoughtKeys) {
		return nil
	}
	checked, read := k.committedRows(snap, table), Read{Validation: staged[0], Others: staged[1:]}
	err := w.Pending.Unique.each(ctx, w.Table.Over(table), func(x *indexkey.Key, own *Keys) error {
		if own.Listed() {
			return nil
		}
		return collisionsIn(ctx, k.Queries(w.State), read, x, own)
	})
	latest, ok := k.Cluster.Current().TableByID(w.Table.ID)
	if err != nil || !ok || !hasTablets(table, staged) || !hasTablets(latest, staged) {
		return nil
	}
	return checked
}

// committedRows returns, for each tablet, row ids that were committed before any later query of this gateway. All further
// rows get greater ids, whatever the clocks say. An EndRow of 0 stands for no row.
func (k *Checker) committedRows(snap *cluster.Snapshot, table *catalog.Table) []*pb.TabletRange {
	ranges := make([]*pb.TabletRange, len(table.Tablets))
	for i, tablet := range table.Tablets {
		ranges[i] = &pb.TabletRange{TabletId: uint64(tablet.ID)}
		if status := snap.NewestStatus(tablet.ID); status != nil {
			if k.Cluster.Clock.Observe(status.LastCommit); status.LastCommit <= k.Cluster.Clock.Now() {
				ranges[i].EndRow = status.EndRow
			}
		}
	}
	return ranges
}

// hasTablets reports whether a scan of a table reads all staged rows. It would miss those of a replaced tablet.
func hasTablets(table *catalog.Table, staged []*pb.Uncommitted) bool {
	listed := make(map[catalog.TabletID]bool, len(table.Tablets))
	for _, tablet := range table.Tablets {
		listed[tablet.ID] = true
	}
	return !slices.ContainsFunc(staged, func(u *pb.Uncommitted) bool { return !listed[catalog.TabletID(u.GetTabletId())] })
}

// validateUnique checks the unique indexes of a prepared write. After a precheck, it searches only for the values of the
// rows that the precheck may have missed, so its cost follows the concurrent writes.
func (w Prepared) validateUnique(ctx context.Context, query QueryFunc, table *catalog.Table) error {
	all := Read{Validation: &pb.Uncommitted{Prepared: w.Txn}}
	return w.Pending.Unique.each(ctx, table, func(x *indexkey.Key, own *Keys) error {
		if w.Prechecked == nil || own.Listed() {
			return collisionsIn(ctx, query, all, x, own)
		}
		missed := Read{Validation: &pb.Uncommitted{Prepared: w.Txn, Prechecked: w.Prechecked}}
		switch late, err := readValues(ctx, query, missed, x, keyScan(x), &Keys{}); {
		case err != nil:
			return err
		case late.all:
			return collisionsIn(ctx, query, all, x, own)
		default:
			return collisionsAmong(ctx, query, all, x, late)
		}
	})
}
