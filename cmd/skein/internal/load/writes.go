package load

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"golang.org/x/sync/errgroup"

	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/files/reader"
)

// store sends the rows and returns how many were stored.
func (l *loader) store(ctx context.Context, c *client.Client) (int64, error) {
	if l.Workers > 0 && l.rejects == nil {
		// The writes commit separately, so a bad row must be found before the first.
		if _, err := l.count(ctx); err != nil {
			return 0, err
		}
	}
	if !l.target.appends {
		// Only a write to an existing table can be repeated.
		withRows := l.Workers == 0 && l.journal == nil
		if n, err := l.create(ctx, c, withRows); err != nil || withRows {
			return n, err
		}
	}
	if l.journal != nil {
		if err := l.checkResumed(ctx, c); err != nil {
			return 0, err
		}
	}
	if l.Workers > 0 {
		return l.parallel(ctx)
	}
	return l.once(ctx, 0, func() (array.RecordReader, error) { return l.open(ctx) })
}

// create makes or replaces the table.
func (l *loader) create(ctx context.Context, c *client.Client, withRows bool) (int64, error) {
	settings, err := l.settings()
	if err != nil {
		return 0, err
	}
	rows := NewRecords(ctx, nil, l.dataset, reader.ReadOptions{})
	if withRows {
		if rows, err = l.open(ctx); err != nil {
			return 0, err
		}
	}
	defer rows.Release()
	return c.IngestWithOptions(ctx, l.target.Table, l.Mode, settings, rows)
}

// once stores the rows of a numbered write exactly once, also across failures of the
// connection and of earlier processes. Each attempt calls open.
func (l *loader) once(ctx context.Context, number int, open func() (array.RecordReader, error)) (int64, error) {
	retry := client.Retry{Elapsed: l.Retry, Notify: func(err error) {
		l.bar.Note("skein: trying again: " + render.EscapeName(err.Error()))
	}}
	if l.journal != nil {
		last := l.journal.writes[number]
		if last.Stored != nil {
			return *last.Stored, nil
		}
		retry.Last = last.Attempt
		retry.Begin = func(w client.Write) error { return l.journal.note(journalEntry{Write: number, Attempt: &w}) }
	}
	n, err := client.IngestOnce(ctx, l.Dial, l.target.Table, l.OnConflict, retry, open)
	if err == nil && l.journal != nil {
		err = l.journal.note(journalEntry{Write: number, Stored: &n})
	}
	return n, err
}

// parallel loads the rows in separately committed writes. Writes that were stored before a failure remain.
func (l *loader) parallel(ctx context.Context) (int64, error) {
	rows, err := l.open(ctx)
	if err != nil {
		return 0, err
	}
	defer rows.Release()
	var stored atomic.Int64
	group, groupCtx := errgroup.WithContext(ctx)
	writes := make(chan numberedWrite)
	group.Go(func() error {
		defer close(writes)
		return l.cut(groupCtx, rows, writes)
	})
	for range l.Workers {
		group.Go(func() error {
			for w := range writes {
				n, err := l.write(groupCtx, rows.Schema(), w)
				if err != nil {
					return err
				}
				stored.Add(n)
			}
			return nil
		})
	}
	err = group.Wait()
	for w := range writes { // the cutter has ended
		releaseAll(w.batches)
	}
	if err != nil {
		return 0, fmt.Errorf("%w (%d rows are stored)", err, stored.Load())
	}
	return stored.Load(), nil
}

// numberedWrite is the rows of one write; writes are numbered in the file's order.
type numberedWrite struct {
	number  int
	batches []arrow.RecordBatch
}

// cut groups rows into writes. The receiver of a write owns its rows.
func (l *loader) cut(ctx context.Context, rows *Records, writes chan<- numberedWrite) error {
	var batches []arrow.RecordBatch
	held, number := 0, 0
	flush := func() error {
		if held == 0 {
			return nil
		}
		if l.rejects != nil { // before the rows around them are stored
			if err := l.rejects.sync(); err != nil {
				return err
			}
		}
		select {
		case writes <- numberedWrite{number, batches}:
			batches, held, number = nil, 0, number+1
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer func() { releaseAll(batches) }()
	for rows.Next() {
		for from, n := 0, int(rows.RecordBatch().NumRows()); from < n; {
			to := min(n, from+l.BatchRows-held)
			b, err := rows.copyRows(from, to)
			if err != nil {
				return err
			}
			batches, held = append(batches, b), held+to-from
			from = to
			if held < l.BatchRows {
				continue
			}
			if err := flush(); err != nil {
				return err
			}
		}
	}
	if err := rows.Err(); err != nil {
		return err
	}
	return flush()
}

func releaseAll(batches []arrow.RecordBatch) {
	for _, b := range batches {
		b.Release()
	}
}

// write stores the rows of a write, and releases them.
func (l *loader) write(ctx context.Context, schema *arrow.Schema, w numberedWrite) (int64, error) {
	defer releaseAll(w.batches)
	return l.once(ctx, w.number, func() (array.RecordReader, error) {
		return array.NewRecordReader(schema, w.batches)
	})
}
