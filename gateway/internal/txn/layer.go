package txn

import (
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/tablewrite"
	"skein/internal/base/batchsize"
	"skein/internal/types/rowid"
)

// tableWrites is a layer: the writes to one table of one level, or of a folded run of levels.
//
// Small inserts stay in a buffer on the gateway. They are staged before any scan that could return their ids, so a
// buffered row has never been deleted.
type tableWrites struct {
	table   *catalog.Table
	buffer  []*columnar.Batch
	keys    map[string]struct{} // of the buffer
	rows    int                 // of the buffer
	bytes   int64               // of the buffer
	tablets map[catalog.TabletID]*tabletWrites
	pending constraint.Pending
	// unchecked becomes part of pending when its statement ends.
	unchecked constraint.References

	level  int            // the index of its level, or of the last one of its run
	rank   int            // how often its writes have been folded
	covers []*tableWrites // the layers that replace it if its level is rolled back
}

type tabletWrites struct {
	staged         []*pb.Subtransaction
	small          []*pb.Subtransaction // those of staged that have few rows
	deleted        roaring64.Bitmap
	locked, shared roaring64.Bitmap // by FOR UPDATE and FOR SHARE
}

func (w *tableWrites) tablet(id catalog.TabletID) *tabletWrites {
	if w.tablets[id] == nil {
		w.tablets[id] = &tabletWrites{}
	}
	return w.tablets[id]
}

// add takes over later writes.
func (w *tableWrites) add(later *tableWrites) {
	w.assertCanAdd(later)
	w.buffer, w.rows, w.bytes = append(w.buffer, later.buffer...), w.rows+later.rows, w.bytes+later.bytes
	if len(w.buffer) > batchsize.BufferedBatches {
		if all, err := batchutil.Concat(w.buffer); err == nil { // On an error the batches stay separate.
			w.buffer = []*columnar.Batch{all}
		}
	}
	if w.keys == nil {
		w.keys = later.keys
	} else {
		maps.Copy(w.keys, later.keys)
	}
	w.pending.Merge(later.pending)
	for id, from := range later.tablets {
		to := w.tablet(id)
		to.staged, to.small = append(to.staged, from.staged...), append(to.small, from.small...)
		to.deleted.Or(&from.deleted)
		to.locked.Or(&from.locked)
		to.shared.Or(&from.shared)
	}
}

// uncommitted describes writes to one tablet for its worker.
func uncommitted(all []*tableWrites, id catalog.TabletID) *pb.Uncommitted {
	u := &pb.Uncommitted{TabletId: uint64(id)}
	var deleted roaring64.Bitmap
	for _, writes := range all {
		if w := writes.tablets[id]; w != nil {
			u.Subtransactions = append(u.Subtransactions, w.staged...)
			deleted.Or(&w.deleted)
		}
	}
	u.Deleted = flightproto.EncodeRowSet(&deleted)
	return u
}

func newLayer(table *catalog.Table, level int) *tableWrites {
	return &tableWrites{table: table, level: level, tablets: map[catalog.TabletID]*tabletWrites{}}
}

// eachLayerSince calls f for the layers that have writes of the levels from one on.
func (s *WriteSet) eachLayerSince(level int, f func(*tableWrites)) {
	for _, id := range slices.Sorted(maps.Keys(s.layers)) {
		for _, layer := range s.layers[id] {
			if layer.level >= level {
				f(layer)
			}
		}
	}
}

// eachLayer calls f for the layers of a stack, and for those that they cover.
func eachLayer(stack []*tableWrites, f func(*tableWrites)) {
	for _, layer := range stack {
		f(layer)
		eachLayer(layer.covers, f)
	}
}

// unwind returns a stack as it was before a level began, and adds the later layers to removed.
func unwind(stack []*tableWrites, level int, removed *[]*tableWrites) []*tableWrites {
	for len(stack) > 0 && stack[len(stack)-1].level >= level {
		last := stack[len(stack)-1]
		stack[len(stack)-1] = nil
		stack, *removed = append(stack[:len(stack)-1], last.covers...), append(*removed, last)
	}
	return stack
}

func (w *tableWrites) changesRows() bool {
	for _, tablet := range w.tablets {
		if len(tablet.staged) > 0 || !tablet.deleted.IsEmpty() {
			return true
		}
	}
	return w.rows > 0
}

// changes returns the writes in the form that the commit takes. Locked rows are sent among the deletes, with the flag
// rowid.Locked.
func (w *tableWrites) changes() tablewrite.Changes {
	c := tablewrite.Changes{
		Rows: w.buffer, Pending: w.pending, Deletes: map[catalog.TabletID]*roaring64.Bitmap{}, Staged: map[catalog.TabletID][]*pb.Subtransaction{},
	}
	for id, tablet := range w.tablets {
		deletes := tablet.deleted.Clone()
		for ids := roaring64.Or(&tablet.locked, &tablet.shared).Iterator(); ids.HasNext(); {
			if row := ids.Next(); row < rowid.Uncommitted {
				deletes.Add(row | rowid.Locked)
			}
		}
		c.Deletes[id], c.Staged[id] = deletes, tablet.staged
	}
	return c
}
