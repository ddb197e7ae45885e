package worker

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowrules"
	"skein/storage"
	"skein/worker/internal/rowbuffer"
)

// This file copies the rows of a tabletWriteOp's input into its write.

const writingRows = "writing rows"

// copier copies batches into a write. The parts of the input may call add concurrently.
type copier interface {
	table() *catalog.Table
	add(part int, b *columnar.Batch) error
	// flush passes on the rows that wait, after the last add.
	flush() error
}

// buffersRows reports whether the rows for a table go through a rowbuffer.Buffer. Those with keys do not, because locks
// on keys are taken as their rows arrive.
func buffersRows(table *catalog.Table) bool {
	return len(table.PrimaryKey)+len(table.Indexes) == 0
}

// copyRows adds the input to a write, which it starts at the first row.
func (o *tabletWriteOp) copyRows(ctx context.Context, start func() (*write, error)) error {
	parts, err := partsOf(ctx, o.input)
	if err != nil {
		return err
	}
	var to copier // nil before the first row
	open := sync.OnceValues(func() (copier, error) {
		w, err := start()
		switch {
		case err != nil:
		case buffersRows(w.table):
			to = newBufferCopier(o, w, len(parts))
		default:
			to = &batchCopier{op: o, write: w}
		}
		return to, err
	})
	copyPart := func(ctx context.Context, i int) error { return o.copyPart(ctx, parts[i], i, open) }
	if len(parts) == 1 {
		err = copyPart(ctx, 0)
	} else {
		err = operator.RunParallel(ctx, writingRows, len(parts), copyPart)
	}
	if err != nil || to == nil {
		return err
	}
	return to.flush()
}

// copyPart passes one part of the input through the table's rules to the copier.
func (o *tabletWriteOp) copyPart(ctx context.Context, input exec.Operator, part int, open func() (copier, error)) error {
	batch, err := input.Next(ctx)
	for err == nil && batch != nil && batch.Rows() == 0 {
		batch, err = input.Next(ctx)
	}
	if err != nil || batch == nil {
		return err
	}
	to, err := open()
	if err != nil {
		return err
	}
	add := func(b *columnar.Batch) error { return to.add(part, b) }
	rules, err := rowrules.New(ctx, to.table(), o.query.budget)
	for err == nil && batch != nil {
		if err = cmp.Or(rules.Apply(ctx, batch, add), execerr.Canceled(ctx)); err == nil {
			batch, err = input.Next(ctx)
		}
	}
	return err
}

// reachesBound reports whether a write of some size must end with errWriteBound.
func (o *tabletWriteOp) reachesBound(rows, bytes uint64) bool {
	return o.plan.MaxRows > 0 && rows >= o.plan.MaxRows || o.plan.MaxBytes > 0 && bytes >= o.plan.MaxBytes
}

// bufferCopier collects rows into whole segments. For a temporary table, each part has a buffer of its own if the write's
// memory allows it.
type bufferCopier struct {
	op          *tabletWriteOp
	write       *write
	staging     sync.Mutex // guards write
	buffers     []lockedBuffer
	rows, bytes atomic.Uint64 // so far
}

type lockedBuffer struct {
	sync.Mutex
	*rowbuffer.Buffer
}

func newBufferCopier(o *tabletWriteOp, w *write, parts int) *bufferCopier {
	affordable := 1 // A stored table's time goes to encoding, and it keeps its segments, so they should be large.
	if w.table.Temporary != nil {
		affordable = int(o.service.pendingShare()) / threshold.PartBufferBytes.Int()
	}
	c := &bufferCopier{op: o, write: w, buffers: make([]lockedBuffer, min(max(affordable, 1), parts))}
	for i := range c.buffers {
		c.buffers[i].Buffer = rowbuffer.New(o.input.Schema(), storage.SegmentRows, c.bufferBytes, c.stage)
	}
	return c
}

// bufferBytes is the share of one buffer in the write memory.
func (c *bufferCopier) bufferBytes() int64 {
	return min(segmentBytes, c.op.service.pendingShare()/int64(len(c.buffers)))
}

func (c *bufferCopier) stage(rows rowbuffer.Rows) error {
	c.staging.Lock()
	defer c.staging.Unlock()
	return c.write.addSegment(rows)
}

func (c *bufferCopier) table() *catalog.Table { return c.write.table }

func (c *bufferCopier) add(part int, b *columnar.Batch) error {
	buffer := &c.buffers[part%len(c.buffers)]
	buffer.Lock()
	defer buffer.Unlock()
	bytes, err := buffer.Add(b)
	if err == nil && c.op.reachesBound(c.rows.Add(uint64(b.Rows())), c.bytes.Add(uint64(bytes))) {
		return errWriteBound
	}
	return err
}

// flush joins the rest of all buffers, so that a small result is one segment.
func (c *bufferCopier) flush() error {
	first := c.buffers[0].Buffer
	for i := 1; i < len(c.buffers); i++ {
		if err := c.buffers[i].MoveTo(first); err != nil {
			return err
		}
	}
	return first.Flush()
}

// batchCopier adds a copy of each batch to a write.
type batchCopier struct {
	op    *tabletWriteOp
	mu    sync.Mutex // guards write and bytes
	write *write
	bytes uint64 // so far
}

func (c *batchCopier) table() *catalog.Table { return c.write.table }

func (c *batchCopier) add(_ int, b *columnar.Batch) error {
	b, err := flatCopy(b)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.write
	c.bytes += uint64(batchBytes(b))
	if c.op.reachesBound(w.total+uint64(b.Len), c.bytes) {
		return errWriteBound
	}
	if err := w.add(b); err != nil || w.bytes < c.op.service.pendingShare() {
		return err
	}
	return w.flush()
}

// flush leaves the last rows to write.finish.
func (c *batchCopier) flush() error { return nil }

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
