package tablewrite

import (
	"context"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/constraint"
	"skein/internal/base/writepath"
	"skein/internal/types/rowid"
)

// buffered is the path of a statement's few rows in a transaction, which takes them with Writer.Changes.
type buffered struct{}

func (buffered) name() writepath.Name { return writepath.Buffer }

// send stages rows that the transaction can buffer no longer.
func (buffered) send(ctx context.Context, w *Writer) error { return w.sendSmall(ctx) }

// Changes holds the writes to one table that a multi-statement transaction keeps between Writers.
type Changes struct {
	Rows    []*columnar.Batch // buffered on the gateway, not staged
	Deletes map[catalog.TabletID]*roaring64.Bitmap
	Staged  map[catalog.TabletID][]*pb.Subtransaction
	Pending constraint.Pending
}

// Changes removes and returns a subtransaction's deletes and, unless it is Large, its rows. The caller calls Stage for
// the rows of a Large one.
func (w *Writer) Changes(ctx context.Context) Changes {
	c := Changes{Deletes: map[catalog.TabletID]*roaring64.Bitmap{}, Pending: w.pending}
	w.path, w.deleted = w.choose(ctx, nil), 0
	if _, ok := w.path.(buffered); ok {
		w.countPath()
		c.Rows, w.held = w.held, nil
	}
	for _, p := range w.parts {
		if p != nil && !p.deletes.IsEmpty() {
			ids := *p.deletes.Set()
			c.Deletes[p.tablet], p.deletes = &ids, rowid.Collector{}
			w.deleted += int(ids.GetCardinality())
		}
	}
	return c
}

// Resume gives changes to a new Writer. The table must have all their tablets.
func (w *Writer) Resume(c Changes) {
	w.held, w.pending = c.Rows, c.Pending
	for _, b := range c.Rows {
		w.rows += int64(b.Rows())
	}
	for ordinal, tablet := range w.table.Tablets {
		if ids := c.Deletes[tablet.ID]; ids != nil && !ids.IsEmpty() {
			w.part(ordinal).deletes = rowid.CollectorOf(*ids)
			w.deleted += int(ids.GetCardinality())
		}
		if subs := c.Staged[tablet.ID]; len(subs) > 0 {
			p := w.part(ordinal)
			p.absorbs, p.begun, p.result = subs, true, &pb.WriteResult{}
		}
	}
}

// Staged is what a subtransaction has staged on one tablet.
type Staged struct {
	Tablet         catalog.TabletID
	Subtransaction *pb.Subtransaction
	Rows           uint64
}

// Stage waits until all rows of a subtransaction are staged. It ends the Writer.
func (w *Writer) Stage(ctx context.Context) (staged []Staged, err error) {
	defer w.txn.heartbeat.Stop()
	w.path = w.choose(ctx, nil)
	if err := w.path.send(ctx, w); err != nil {
		return nil, err
	}
	w.countPath()
	var empty []*writePart
	for _, p := range w.stagedParts() {
		if p.result.GetSegments() == 0 {
			empty = append(empty, p)
			continue
		}
		staged = append(staged, Staged{p.tablet, &pb.Subtransaction{Id: w.txn.id, Segments: p.result.GetSegments()}, p.result.GetRows()})
	}
	w.txn.abortParts(empty)
	return staged, nil
}

// CountSegments returns how many segments subtransactions have.
func CountSegments(subs []*pb.Subtransaction) (n uint32) {
	for _, s := range subs {
		n += s.GetSegments()
	}
	return n
}
