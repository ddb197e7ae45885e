package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/base/sorted"
)

// replicaList has the statuses of a worker's replicas, by tablet. It is immutable, and its versions share the statuses.
type replicaList []*flightproto.TabletStatus

var byTablet = sorted.By(func(r *flightproto.TabletStatus) catalog.TabletID { return r.Tablet })

// find returns nil for a tablet without a replica.
func (l replicaList) find(id catalog.TabletID) *flightproto.TabletStatus {
	r, _ := byTablet.Find(l, id)
	return r
}

// apply is flightproto.StatusChanges.Apply for a replicaList. It also returns the tablets that may have left.
func (l replicaList) apply(changes *flightproto.StatusChanges) (_ replicaList, removed []catalog.TabletID, _ error) {
	var put replicaList
	for _, r := range changes.Worker.Tablets {
		r.ShareEmptyColumns()
		put = append(put, &r) // A pointer into the message would keep all of it alive.
	}
	for _, p := range changes.Progress {
		r := l.find(catalog.TabletID(p[0]))
		if r == nil {
			return nil, nil, fmt.Errorf("worker %d reports the progress of tablet %d, which it has not described", changes.Worker.Node, p[0])
		}
		r = new(*r)
		r.Applied, r.Leader = p[1], catalog.NodeID(p[2])
		put = append(put, r)
	}
	slices.SortFunc(put, func(a, b *flightproto.TabletStatus) int { return cmp.Compare(a.Tablet, b.Tablet) })
	if removed = changes.Removed; changes.Present != nil {
		for _, r := range l {
			if _, present := slices.BinarySearch(changes.Present, r.Tablet); !present {
				removed = append(removed, r.Tablet)
			}
		}
	}
	return byTablet.Patch(l, removed, put), removed, nil
}

func (l replicaList) values() []flightproto.TabletStatus {
	values := make([]flightproto.TabletStatus, len(l))
	for i, r := range l {
		values[i] = *r
	}
	return values
}
