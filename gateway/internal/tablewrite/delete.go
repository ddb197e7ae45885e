package tablewrite

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/internal/base/batchsize"
	"skein/planner"
	"skein/storage"
)

// deletedSchema is what a stream of rows to delete holds.
func deletedSchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{{Name: planner.RowIDName, Type: catalog.BigInt}}, nil)
}

// part is the part of a tablet, by its place in the table's layout.
func (w *Writer) part(ordinal int) *writePart {
	if w.parts[ordinal] == nil {
		w.parts[ordinal] = &writePart{tablet: w.table.Tablets[ordinal].ID}
	}
	return w.parts[ordinal]
}

// header describes a stream to one tablet.
func (w *Writer) header(p *writePart, autoCommit bool) *pb.WriteHeader {
	header := &pb.WriteHeader{
		TransactionId: w.txn, TableId: uint64(w.table.ID), TabletId: uint64(p.tablet),
		MetadataVersion: max(w.table.Version, w.table.Layout), TableVersion: w.table.Version,
		AutoCommit: autoCommit, OnConflict: w.OnConflict, Snapshot: w.Snapshot, Draft: w.draft,
	}
	if w.collected() { // A subtransaction deletes nothing, and waits for locked keys.
		header.Snapshot = 0
	}
	return header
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
		for to < len(of) && of[to] == of[from] {
			to++
		}
		ordinal := slices.IndexFunc(w.table.Tablets, func(t catalog.Tablet) bool { return t.ID == catalog.TabletID(of[from]) })
		if ordinal < 0 {
			return cluster.TabletsChanged(w.table)
		}
		storage.AddRows(&w.part(ordinal).deletes, id[from:to])
	}
	w.deleted += len(of)
	return nil
}

// settleDeletes counts the rows to delete and reports whether the whole write is
// still small enough to go to each tablet in one message. If not, what was held
// back is streamed, and the rows to delete by streams of their own.
func (w *Writer) settleDeletes(ctx context.Context) (small bool, err error) {
	w.deleted = 0
	for _, p := range w.parts {
		if p != nil {
			w.deleted += int(p.deletes.GetCardinality())
		}
	}
	if !w.streaming() && w.deleted <= batchsize.InlineDeletes {
		return true, nil
	}
	w.startHeartbeat(ctx) // beyond the streams
	group, sending := errgroup.WithContext(ctx)
	for _, p := range w.parts {
		if p != nil && !p.deletes.IsEmpty() {
			group.Go(func() error { return w.sendDeletes(sending, p) })
		}
	}
	if err := group.Wait(); err != nil {
		return false, err
	}
	for _, h := range w.held {
		if err := w.send(ctx, h); err != nil {
			return false, err
		}
	}
	w.held, w.heldRows, w.heldBytes = nil, 0, 0
	return false, nil
}

// sendDeletes stages the rows to delete in one tablet.
func (w *Writer) sendDeletes(ctx context.Context, p *writePart) error {
	list := &writePart{tablet: p.tablet}
	header := w.header(list, false)
	header.Deletes = true
	if err := w.open(ctx, list, header); err != nil {
		return err
	}
	for rows, left := p.deletes.ManyIterator(), int(p.deletes.GetCardinality()); left > 0; left -= batchsize.HeldRows {
		ids := make([]uint64, min(left, batchsize.HeldRows))
		rows.NextMany(ids)
		v := &columnar.Vector{Type: catalog.BigInt, Len: len(ids), Data: columnar.Bytes(ids)}
		if err := list.stream.Send(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: len(ids)}); err != nil {
			w.cluster.Workers().ReportError(list.addr, err)
			return fmt.Errorf("sending rows to delete from table %s to worker %s: %w", w.table.QualifiedName(), list.addr, err)
		}
	}
	res, err := list.stream.Finish()
	if err != nil {
		w.cluster.Workers().ReportError(list.addr, err)
		return fmt.Errorf("deleting from table %s on worker %s: %w", w.table.QualifiedName(), list.addr, err)
	}
	w.cluster.Observe(res.GetClock())
	p.deletes.Clear()
	p.addr, p.lists = list.addr, res.GetDeletes()
	if p.result == nil {
		p.result = &pb.WriteResult{} // a participant, with rows or without
	}
	return nil
}

// staged is how many lists of rows to delete a participant holds.
func (p *writePart) staged() uint32 { return p.lists + p.result.GetDeletes() }

// segments is how many a participant holds once it has absorbed its subtransactions.
func (p *writePart) segments() uint32 { return p.result.GetSegments() + CountSegments(p.absorbs) }
