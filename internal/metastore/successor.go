package metastore

import (
	"slices"

	"skein/catalog"
)

// Successor lists the tablets that replaced a split or merged tablet. They have the outcomes of its transactions.
type Successor struct {
	Tablet    catalog.TabletID   `json:"tablet"`
	Table     catalog.TableID    `json:"table"`
	Followers []catalog.TabletID `json:"followers"`
}

// Follow returns the tablets that now hold a tablet's rows: the tablet itself, or its successors. The result is empty
// for an unknown tablet or a dropped table.
func (s *MetaSnapshot) Follow(id catalog.TabletID) []catalog.TabletID {
	at, ok := successorList.Search(s.Successors, id)
	if !ok {
		if s.TableOf(id) == nil {
			return nil
		}
		return []catalog.TabletID{id}
	}
	var all []catalog.TabletID
	for _, next := range s.Successors[at].Followers { // successors have greater ids, so there is no cycle
		for _, id := range s.Follow(next) {
			if !slices.Contains(all, id) { // as after a split whose tablets were merged
				all = append(all, id)
			}
		}
	}
	return all
}

// Replaced reports whether other tablets have taken a tablet's place.
func (s *MetaSnapshot) Replaced(id catalog.TabletID) bool {
	_, ok := successorList.Search(s.Successors, id)
	return ok
}
