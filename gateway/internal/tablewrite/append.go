package tablewrite

import (
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/planner"
)

// With one worker, a scan reads the tablets of a keyless table one after the other. Writes therefore append to the last
// tablet, and add another when that is full.

// wantedTablets returns how many tablets a keyless table should have for some more rows.
func (l *layout) wantedTablets(policy metastore.SpreadPolicy, incoming metastore.Size) int {
	if !l.snap.KeepsOrder() {
		return policy.KeylessTablets(l.tableSize().Plus(incoming))
	}
	last := len(l.parts) - 1
	if last > 0 && l.tabletSize(0).Rows == 0 {
		// Each reload of a truncated table would leave more empty tablets. Those of a split are merged again.
		return len(l.parts)
	}
	return min(last+policy.KeylessTablets(l.tabletSize(last).Plus(incoming)), metastore.MaxTablets)
}

// lastTablet is chooseTablet for one worker. The anchor of a key is the last tablet that stems from those that it lists.
func (l *layout) lastTablet(stay bool, named *IdempotencyKey) int {
	anchors := map[catalog.TabletID]bool{}
	if named != nil {
		for _, listed := range named.Tablets {
			for _, id := range l.snap.Meta.Follow(listed) {
				anchors[id] = true
			}
		}
	}
	fenced, last := l.snap.FencedVersion(l.table), 0
	for i, t := range slices.Backward(l.table.Tablets) {
		if t.Added > fenced {
			continue
		}
		if anchors[t.ID] || named == nil && stay && l.parts[i].participates() {
			return i
		}
		last = max(last, i)
	}
	return last
}

// appendTarget lets a delegated write fill the last tablet, and then those that were added for it. end was the
// last one before that.
func (l *layout) appendTarget(to *planner.WriteTarget, end catalog.TabletID, rows uint64) {
	last := l.lastTablet(false, nil)
	first := slices.IndexFunc(l.table.Tablets[:last], func(t catalog.Tablet) bool { return t.ID == end })
	if first < 0 {
		first = last
	}
	to.Tablets, to.InOrder = l.table.Tablets[first:last+1], true
	to.RunRows = uint32(min(rows/uint64(len(to.Tablets))+1, math.MaxInt32))
}
