package consensus

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// placedTablet is a tablet that its nodes must run.
type placedTablet struct {
	table  *catalog.Table
	tablet *catalog.Tablet
}

func appendTablets(list []placedTablet, table *catalog.Table, tablets []catalog.Tablet) []placedTablet {
	for i := range tablets {
		list = append(list, placedTablet{table, &tablets[i]})
	}
	return list
}

// transientTablets returns the tablets whose replicas can change without a change of their table: those that move, the
// targets of running splits and merges, replaced sources that may still have readers, and dropped tablets that await
// their hand-over.
func transientTablets(s *metastore.MetaSnapshot) map[catalog.TabletID]placedTablet {
	var list []placedTablet
	for i := range s.Jobs {
		job := &s.Jobs[i]
		if job.State != metastore.JobRunning {
			continue
		}
		r, reshapes := job.Reshape()
		if table, ok := s.Stored(job.Table); ok && reshapes && job.Phase == metastore.PhasePublished {
			list = appendTablets(list, table, r.Sources)
		} else if ok && reshapes {
			list = appendTablets(list, table, r.Targets)
		}
	}
	for _, move := range s.Moves {
		if table := s.TableOf(move.Tablet); table != nil {
			tablet, _ := table.Tablet(move.Tablet)
			list = append(list, placedTablet{table, tablet})
		}
	}
	for _, d := range s.Dropped {
		list = appendTablets(list, d.Table, d.Table.Tablets)
	}
	byID := make(map[catalog.TabletID]placedTablet, len(list))
	for _, p := range list {
		byID[p.tablet.ID] = p
	}
	return byID
}

// changedTablets returns the tablets whose descriptors or replicas may differ between two snapshots, by id. Its cost
// follows their number. placed has those of after, and former the ids of those of before.
func changedTablets(before, after *metastore.MetaSnapshot) (placed []placedTablet, former []catalog.TabletID) {
	for was, is := range metastore.ChangedTables(before, after) {
		for i := 0; was != nil && i < len(was.Tablets); i++ {
			former = append(former, was.Tablets[i].ID)
		}
		if is != nil {
			placed = appendTablets(placed, is, is.Tablets)
		}
	}
	for _, p := range transientTablets(after) {
		placed = append(placed, p)
	}
	for id := range transientTablets(before) {
		former = append(former, id)
		if table := after.TableOf(id); table != nil {
			tablet, _ := table.Tablet(id)
			placed = append(placed, placedTablet{table, tablet})
		}
	}
	slices.SortStableFunc(placed, func(a, b placedTablet) int { return cmp.Compare(a.tablet.ID, b.tablet.ID) })
	return slices.CompactFunc(placed, func(a, b placedTablet) bool { return a.tablet.ID == b.tablet.ID }), former
}
