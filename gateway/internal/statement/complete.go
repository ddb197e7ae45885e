package statement

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/coordinator"
)

// Complete runs a query to its end, and returns a query that has its rows. Fetching those repeats no effect.
// Rows beyond the first MiB wait on disk.
func (e *Executor) Complete(ctx context.Context, q *Query) (*Query, error) {
	done := &Query{ID: q.ID, Text: q.Text, script: q.script, stored: e.coordinator.NewSpool(q.stmt.Schema(), true)}
	q.script, q.unsent = nil, true // The caller tells what has become of a script.
	if err := e.Fetch(ctx, q.ID, q, &storingWriter{to: done}); err != nil {
		done.Close()
		return nil, err
	}
	return done, nil
}

// storingWriter is the ResultWriter of Complete.
type storingWriter struct {
	to        *Query
	statement context.Context
}

func (w *storingWriter) Begin(ctx context.Context, schema *coordinator.ResultSchema) error {
	w.statement, w.to.Schema = ctx, schema
	return nil
}

func (w *storingWriter) Write(b *columnar.Batch) error {
	return w.to.stored.Put(w.statement, b.Clone())
}

func (w *storingWriter) Close() error {
	w.to.stored.End(nil)
	return nil
}

// InMemory returns the rows of a statement that has run. It reports false if some are on disk. A fetch then uses them up.
func (q *Query) InMemory() ([]*columnar.Batch, bool) {
	if q.stored != nil {
		return q.stored.InMemory()
	}
	return q.held.Batches(), true
}

// Evict moves the rows of Complete to disk, because their client may never come.
func (q *Query) Evict() {
	if q.stored != nil {
		q.stored.Evict()
	}
}

// sendKept passes on the rows of a statement that has run.
func (q *Query) sendKept(ctx context.Context, send coordinator.BatchFunc) error {
	batches, all := q.InMemory()
	for _, b := range batches {
		if err := send(b); err != nil {
			return err
		}
	}
	for !all {
		b, err := q.stored.Next(ctx)
		if err != nil || b == nil {
			return err
		}
		if err := send(b); err != nil {
			return err
		}
	}
	return nil
}
