package tablewrite

import (
	"bytes"
	"context"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/parallel"
	"skein/internal/types/rowid"
	"skein/planner"
)

// deletedSetSchema is the schema of a stream of encoded sets of row ids to delete.
func deletedSetSchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{{Name: planner.RowIDName, Type: arrow.BinaryTypes.Binary}}, nil)
}

// leadingRun returns how many values at the start of a list equal the first.
func leadingRun(values []int64) (n int) {
	if len(values) > 1 && bytes.Equal(columnar.Bytes(values[1:]), columnar.Bytes(values[:len(values)-1])) {
		return len(values)
	}
	for n < len(values) && values[n] == values[0] {
		n++
	}
	return n
}

// Delete adds rows to delete. The first two columns of the batch hold the tablet
// and the row id, as read at w.Snapshot. Deletes apply before any insert.
func (w *Writer) Delete(b *columnar.Batch) error {
	ids := &columnar.Batch{Cols: b.Cols[:2], Len: b.Len, Sel: b.Sel}
	if b.Sel != nil {
		ids = ids.Clone()
	}
	tablets, err := ids.Cols[0].Flatten()
	if err != nil {
		return err
	}
	rows, err := ids.Cols[1].Flatten()
	if err != nil {
		return err
	}
	of, id := columnar.Values[int64](tablets)[:ids.Len], columnar.Values[uint64](rows)
	for from, to := 0, 0; from < len(of); from = to {
		to += leadingRun(of[from:])
		ordinal := w.ordinalOf(catalog.TabletID(of[from]))
		if ordinal < 0 {
			return cluster.TabletsChanged(w.table)
		}
		w.part(ordinal).deletes.Add(id[from:to])
	}
	w.deleted += len(of)
	return nil
}

// sendDeletes stages the deletes of a large write through separate uploads. Every worker turns the same sets into the
// same lists, so the deletes can be resent to another worker after a failure.
func (w *Writer) sendDeletes(ctx context.Context) error {
	return retry.Keeping.Do(ctx, w.cluster.Pause(w.opts.State, nil), func(a retry.Attempt) (bool, error) {
		err := w.sendDeletesOnce(ctx)
		return retry.IsInterrupted(err) && a.N <= retry.MaxRestarts, err
	})
}

// sendDeletesOnce sends the rows to delete that are not staged yet.
func (w *Writer) sendDeletesOnce(ctx context.Context) error {
	parts := w.partsWith(func(p *writePart) bool { return !p.deletes.IsEmpty() })
	lists, from := make([]*writePart, len(parts)), make(map[*writePart]*writePart, len(parts))
	for i, p := range parts {
		lists[i] = &writePart{tablet: p.tablet}
		from[lists[i]] = p
	}
	var all uploads
	defer all.close()
	err := all.open(ctx, w, lists, func(header *pb.WriteHeader, parts []*writePart) {
		sentOnce(header, parts)
		header.Deletes, header.DeleteSets = true, true
	})
	if err != nil {
		return err
	}
	for list, p := range from {
		p.addr = list.addr
	}
	err = parallel.Each(len(all), twophase.Parallelism, func(i int) error {
		for _, list := range all[i].parts {
			if err := list.sendRowSets(from[list].deletes.Set()); err != nil {
				return err
			}
		}
		return all[i].finish()
	})
	for list, p := range from {
		if list.result == nil {
			continue
		}
		p.deletes = rowid.Collector{}
		p.lists = list.result.GetDeletes()
		if p.result == nil {
			p.result = &pb.WriteResult{} // a participant, with rows or without
		}
	}
	return err
}

func (p *writePart) sendRowSets(set *roaring64.Bitmap) error {
	for piece := range rowid.Pieces(set) {
		v := &columnar.Vector{Type: arrow.BinaryTypes.Binary, Len: 1, Data: piece, Offsets: []int32{0, int32(len(piece))}}
		if err := p.send(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: 1}); err != nil {
			return err
		}
	}
	return nil
}

// staged returns the number of delete lists that a participant holds.
func (p *writePart) staged() uint32 { return p.lists + p.result.GetDeletes() }

// segments returns the number of segments that a participant holds after absorbing its subtransactions.
func (p *writePart) segments() uint32 { return p.result.GetSegments() + CountSegments(p.absorbs) }
