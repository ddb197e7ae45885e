package constraint

import (
	"cmp"
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/internal/base/compat"
	"skein/internal/exec/indexkey"
)

// Prechecked has the committed rows with which a write does not collide, by tablet.
type Prechecked map[catalog.TabletID]precheckedRows

// precheckedRows are the rows with ids below end. All later rows get greater ids, whatever the clocks say. Only a recovery
// can use ids again, and it changes the tablet's generation.
type precheckedRows struct{ generation, end uint64 }

// in returns those rows for each present tablet of a table. An EndRow of 0 stands for no row.
func (p Prechecked) in(table *catalog.Table) []*pb.TabletRange {
	ranges := make([]*pb.TabletRange, len(table.Tablets))
	for i, tablet := range table.Tablets {
		ranges[i] = (&pb.TabletRange{TabletId: uint64(tablet.ID)})
		if p[tablet.ID].generation == tablet.Generation {
			ranges[i].EndRow = p[tablet.ID].end
		}
	}
	return ranges
}

// Precheck does the long part of Validate for the unique indexes of a large write, before the write locks values or
// prepares. Other statements wait for neither meanwhile. staged names all rows of the write.
//
// It decides nothing. After a collision or another error it returns nil, and Validate checks all rows.
func (k *Checker) Precheck(ctx context.Context, w Prepared, staged []*pb.Uncommitted) (Prechecked, error) {
	began := time.Now()
	snap := k.Cluster.Monitor.Polled(ctx)
	table, ok := snap.TableByID(w.Table.ID)
	if !ok || table.Version != w.Table.Version || !snap.Meta.Compatibility.Open(compat.SoughtKeys) {
		return nil, nil
	}
	checked, read := k.committedRows(snap, table, began), Read{Validation: staged[0], Others: staged[1:]}
	err := w.Pending.Unique.each(ctx, w.Table.Over(table), func(x *indexkey.Key, own *Keys) error {
		if own.Listed() {
			return nil
		}
		return collisionsIn(ctx, k.Queries(w.State), read, x, own)
	})
	latest, ok := k.Cluster.Current().TableByID(w.Table.ID)
	if err != nil || !ok || !hasTablets(table, staged) || !hasTablets(latest, staged) {
		return nil, err
	}
	return checked, nil
}

// committedRows returns rows that were committed before any later query of this gateway. It ignores a status from before
// since, which may be older than a recovery.
func (k *Checker) committedRows(snap *cluster.Snapshot, table *catalog.Table, since time.Time) Prechecked {
	rows := Prechecked{}
	for _, tablet := range table.Tablets {
		if status := snap.StatusSince(tablet.ID, since); status != nil && k.Cluster.Clock.Follow(status.LastCommit) == nil {
			rows[tablet.ID] = precheckedRows{tablet.Generation, status.EndRow}
		}
	}
	return rows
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
		missed := Read{Validation: &pb.Uncommitted{Prepared: w.Txn, Prechecked: w.Prechecked.in(table)}}
		switch late, err := readValues(ctx, query, missed, x, keyScan(x), &Keys{}, cmp.Or(len(own.hashes), MaxHashed)); {
		case err != nil:
			return err
		case late.all: // The own values are fewer, or both are too many.
			return collisionsIn(ctx, query, all, x, own)
		default:
			return collisionsAmong(ctx, query, all, x, late)
		}
	})
}
