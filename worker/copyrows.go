package worker

import (
	"context"

	"skein/columnar"
	"skein/internal/exec/rowrules"
	"skein/storage"
	"skein/worker/internal/rowbuffer"
)

// This file copies the rows of a tabletWriteOp's input into its write.

// copyRows adds a batch and the rest of the input to a write.
func (o *tabletWriteOp) copyRows(ctx context.Context, w *write, batch *columnar.Batch) error {
	// Locks on keys are taken as their rows arrive, and a buffer's spare memory is repaid only where encoding is cheap.
	if w.table.Temporary == nil || len(w.table.PrimaryKey)+len(w.table.Indexes) > 0 {
		return o.eachBatch(ctx, w, batch, o.batchCopier(w))
	}
	var bytes uint64 // of the segments so far
	buffer := rowbuffer.New(o.input.Schema(), storage.SegmentRows, func(rows rowbuffer.Rows) error {
		bytes += uint64(rows.Bytes)
		return w.addSegment(rows)
	})
	err := o.eachBatch(ctx, w, batch, func(b *columnar.Batch) error {
		switch err := buffer.Add(b); {
		case err != nil:
			return err
		case o.reachesBound(w.total+uint64(buffer.Len()), bytes+uint64(buffer.Bytes())):
			return errWriteBound
		case buffer.Bytes() >= min(segmentBytes, o.service.pendingShare()):
			return buffer.Flush()
		}
		return nil
	})
	if err != nil {
		return err
	}
	return buffer.Flush()
}

// eachBatch passes a batch and the rest of the input through the table's rules to add.
func (o *tabletWriteOp) eachBatch(ctx context.Context, w *write, batch *columnar.Batch, add func(*columnar.Batch) error) error {
	rules, err := rowrules.New(ctx, w.table, o.query.budget)
	for err == nil && batch != nil {
		if err = rules.Apply(ctx, batch, add); err == nil {
			batch, err = o.input.Next(ctx)
		}
	}
	return err
}

// reachesBound reports whether a write of some size must end with errWriteBound.
func (o *tabletWriteOp) reachesBound(rows, bytes uint64) bool {
	return o.plan.MaxRows > 0 && rows >= o.plan.MaxRows || o.plan.MaxBytes > 0 && bytes >= o.plan.MaxBytes
}

// batchCopier returns a function that adds a copy of each batch to a write.
func (o *tabletWriteOp) batchCopier(w *write) func(*columnar.Batch) error {
	var bytes uint64
	return func(b *columnar.Batch) error {
		b, err := flatCopy(b)
		if err != nil {
			return err
		}
		bytes += uint64(batchBytes(b))
		if o.reachesBound(w.total+uint64(b.Len), bytes) {
			return errWriteBound
		}
		if err := w.add(b); err != nil || w.bytes < o.service.pendingShare() {
			return err
		}
		return w.flush()
	}
}

// flatCopy copies the selected rows of a batch into flat vectors.
func flatCopy(b *columnar.Batch) (*columnar.Batch, error) {
	out := b.Clone()
	for i, v := range out.Cols {
		var err error
		out.Cols[i], err = v.Flatten()
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}
