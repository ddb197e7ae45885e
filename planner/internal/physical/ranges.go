package physical

import "skein/catalog"

// TabletRange is the rows of a tablet whose ids are at least FirstRow and, unless EndRow is 0,
// below EndRow. A row has the same id in all replicas.
type TabletRange struct {
	Tablet           catalog.TabletID
	FirstRow, EndRow uint64
}

// ScanPeer names a scan on another worker by its Share.
type ScanPeer struct {
	Node  catalog.NodeID
	Share uint32
}

// Reads returns the ranges that the scan reads. There is at least one.
func (op *TabletScan) Reads() []TabletRange {
	if len(op.Ranges) > 0 {
		return op.Ranges
	}
	return []TabletRange{{Tablet: op.Tablet}}
}

// Reading returns a copy of the scan that reads other ranges, and shares them with no peer.
func (op *TabletScan) Reading(ranges []TabletRange) *TabletScan {
	out := &TabletScan{Table: op.Table, Tablet: ranges[0].Tablet, Projection: op.Projection, Filter: op.Filter, Keys: op.Keys, InOrder: op.InOrder}
	if len(ranges) > 1 || ranges[0] != (TabletRange{Tablet: out.Tablet}) {
		out.Ranges = ranges
	}
	return out
}

// Descriptors returns the tablet of each range that the scan reads, or nil for one that its table lacks.
func (op *TabletScan) Descriptors() []*catalog.Tablet {
	if len(op.Ranges) == 0 {
		tablet, _ := op.Table.Tablet(op.Tablet)
		return []*catalog.Tablet{tablet}
	}
	return FindTablets(op.Table, op.Tablets())
}

// Tablets returns the tablet of each range that the scan reads.
func (op *TabletScan) Tablets() []catalog.TabletID {
	ids := make([]catalog.TabletID, max(len(op.Ranges), 1))
	ids[0] = op.Tablet
	for i, r := range op.Ranges {
		ids[i] = r.Tablet
	}
	return ids
}

// searchedTablets is the most tablets for which a search each costs less than a map of all tablets.
const searchedTablets = 32

// FindTablets returns the descriptor of each id, or nil for one that the table lacks. It takes linear time.
func FindTablets(table *catalog.Table, ids []catalog.TabletID) []*catalog.Tablet {
	found := make([]*catalog.Tablet, len(ids))
	if len(ids) <= searchedTablets {
		for i, id := range ids {
			found[i], _ = table.Tablet(id)
		}
		return found
	}
	byID := make(map[catalog.TabletID]*catalog.Tablet, len(table.Tablets))
	for i := range table.Tablets {
		byID[table.Tablets[i].ID] = &table.Tablets[i]
	}
	for i, id := range ids {
		found[i] = byID[id]
	}
	return found
}
