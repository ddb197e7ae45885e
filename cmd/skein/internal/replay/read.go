package replay

import (
	"cmp"
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow/array"
	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/backupstore"
)

const (
	// readAhead is how many small files are requested at a time, to hide the latency of a bucket.
	readAhead = 16
	// aheadBytes bounds the files that are open before their turn.
	aheadBytes = 4 << 20

	// A group of files, which is one job or one ingest, ends at the first of these bounds.
	groupFiles = 1024
	groupRows  = 1 << 19
	groupBytes = 64 << 20
)

// Each calls f for the items of a sequence, several at a time, up to the first error. With a limit of 1 it keeps their order.
func Each[T any](ctx context.Context, limit int, items iter.Seq2[T, error], f func(context.Context, T) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	for item, err := range items {
		if err != nil || running.Err() != nil {
			return cmp.Or(group.Wait(), err, context.Cause(ctx))
		}
		group.Go(func() error { return f(running, item) })
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}

// groups collects the wanted files, in their order.
func groups(pieces iter.Seq2[*piece, error], wanted func(*piece) (bool, error)) iter.Seq2[[]*piece, error] {
	return func(yield func([]*piece, error) bool) {
		var group []*piece
		var rows, bytes int64
		for p, err := range pieces {
			ok := false
			if err == nil {
				ok, err = wanted(p)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if !ok {
				continue
			}
			if group != nil && (len(group) == groupFiles || rows+p.File.Rows > groupRows || bytes+p.File.Bytes > groupBytes) {
				if !yield(group, nil) {
					return
				}
				group, rows, bytes = nil, 0, 0
			}
			group, rows, bytes = append(group, p), rows+p.File.Rows, bytes+p.File.Bytes
		}
		if group != nil {
			yield(group, nil)
		}
	}
}

// opening is a file that a goroutine opens.
type opening struct {
	done chan struct{}
	rows array.RecordReader
	err  error
}

// groupReader reads the batches of a group in order.
type groupReader struct {
	// piece is the file of the current batch, and offset is the batch's first row in it.
	piece  *piece
	offset int64
	batch  batch

	ctx      context.Context
	cancel   context.CancelFunc
	table    *Table
	progress *backupstore.Progress
	// rest are the files that have not ended. The first of them are open, and have openBytes together.
	rest      []*piece
	open      []*opening
	openBytes int64
}

// read returns a reader that the caller must close.
func (t *Table) read(ctx context.Context, group []*piece, progress *backupstore.Progress) *groupReader {
	ctx, cancel := context.WithCancel(ctx)
	return &groupReader{ctx: ctx, cancel: cancel, table: t, progress: progress, rest: group}
}

func (r *groupReader) openAhead() {
	for _, p := range r.rest[len(r.open):min(readAhead, len(r.rest))] {
		if len(r.open) > 0 && r.openBytes+p.File.Bytes > aheadBytes {
			return
		}
		o := &opening{done: make(chan struct{})}
		r.open, r.openBytes = append(r.open, o), r.openBytes+p.File.Bytes
		go func() {
			defer close(o.done)
			o.rows, o.err = r.table.changes.replay.Files.OpenRows(r.ctx, p.File, r.progress)
		}()
	}
}

// next reads a batch. It reports false at the end, and with an error.
func (r *groupReader) next() (_ bool, err error) {
	for r.offset += int64(r.batch.rows); len(r.rest) > 0; r.offset = 0 {
		r.openAhead()
		r.piece = r.rest[0]
		o, f := r.open[0], r.piece.File
		if <-o.done; o.err != nil || r.ctx.Err() != nil {
			return false, cmp.Or(o.err, context.Cause(r.ctx))
		}
		switch more := o.rows.Next(); {
		case more && r.offset+o.rows.RecordBatch().NumRows() <= f.Rows:
			r.batch, err = r.table.layout.arrange(r.piece, o.rows.RecordBatch())
			return err == nil, err
		case o.rows.Err() != nil:
			return false, o.rows.Err()
		case more || r.offset != f.Rows:
			return false, inconsistent("%s does not have the %d rows that the archive lists", f.Path, f.Rows)
		}
		o.rows.Release()
		r.open[0] = nil
		r.rest, r.open, r.openBytes = r.rest[1:], r.open[1:], r.openBytes-f.Bytes
	}
	return false, nil
}

func (r *groupReader) close() {
	r.cancel()
	for _, o := range r.open {
		if <-o.done; o.err == nil {
			o.rows.Release()
		}
	}
}
