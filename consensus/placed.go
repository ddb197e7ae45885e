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

// transientTablets returns the tablets whose replicas can change without a change of their table: those that move, and
// those that no table lists.
func transientTablets(s *metastore.MetaSnapshot) map[catalog.TabletID]placedTablet {
	byID := map[catalog.TabletID]placedTablet{}
	metastore.EachUnlistedTablet(s, func(table *catalog.Table, tablet *catalog.Tablet) { byID[tablet.ID] = placedTablet{table, tablet} })
	for _, move := range s.Moves {
		if table := s.TableOf(move.Tablet); table != nil {
			tablet, _ := table.Tablet(move.Tablet)
			byID[tablet.ID] = placedTablet{table, tablet}
		}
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
		for i := 0; is != nil && i < len(is.Tablets); i++ {
			placed = append(placed, placedTablet{is, &is.Tablets[i]})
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
