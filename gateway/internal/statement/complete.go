package statement

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/notice"
)

// Complete runs a query to its end, and returns a query with the buffered rows. Fetching those repeats no side effect.
// Rows beyond the first MiB spill to disk.
func (e *Executor) Complete(ctx context.Context, q *Query) (*Query, error) {
	spool := e.coordinator.NewSpool(q.stmt.Schema(), true)
	done := &Query{ID: q.ID, Text: q.Text, script: q.script, source: spooledRows{spool}}
	q.script, q.unsent = nil, true // The caller adds the outcome of a script to an error.
	var raised notice.List
	if err := e.Fetch(notice.With(ctx, &raised), q.ID, q, &storingWriter{to: done, spool: spool}); err != nil {
		done.Close()
		return nil, err
	}
	if texts := raised.All(); len(texts) > 0 {
		notice.From(ctx).Add(texts...)
		var all notice.List // Some notices are in both.
		all.Add(notice.Of(done.Schema.Stream.Schema())...)
		all.Add(texts...)
		done.Schema = q.stmt.EncodedSchemaWith(all.All())
	}
	return done, nil
}

// storingWriter is the ResultWriter of Complete.
type storingWriter struct {
	to        *Query
	spool     *coordinator.Spool
	statement context.Context
	state     stmtstate.State
}

func (w *storingWriter) Begin(ctx context.Context, state stmtstate.State, schema *coordinator.ResultSchema) error {
	w.statement, w.state, w.to.Schema = ctx, state, schema
	return nil
}

func (w *storingWriter) Write(b *columnar.Batch) error {
	return w.spool.Put(w.statement, w.state, b.Clone())
}

func (w *storingWriter) Close() error {
	w.spool.End(nil)
	return nil
}

// InMemory returns the rows of a statement that has run. It reports false if some are on disk. A fetch then consumes
// them.
func (q *Query) InMemory() ([]*columnar.Batch, bool) {
	if rows, ok := q.source.(bufferedSource); ok {
		return rows.InMemory()
	}
	return nil, true
}

// Evict moves the rows of Complete to disk, because their client may never fetch them.
func (q *Query) Evict() {
	if rows, ok := q.source.(spooledRows); ok {
		rows.Evict()
	}
}
