package statement

import (
	"cmp"
	"context"
	"errors"
	"runtime/debug"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ipcstream"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/sqlstate"
)

// smallResult is up to how many bytes Stream keeps a result until its query has ended.
const smallResult = 64 << 10

// errEnough ends a query whose client needs no more rows. The query counts as successful.
var errEnough = sqlstate.New(sqlstate.QueryCanceled, "the cursor was closed")

// Stream is Fetch for a client that may stall, and closes the query. Emit may block without holding up other
// statements. It may run on another goroutine, but not after Stream has returned. Stream returns the number of rows.
// A limit other than 0 stops the query after so many.
func (e *Executor) Stream(ctx context.Context, q *Query, limit int64, emit coordinator.BatchFunc) (int64, error) {
	s := &streamer{executor: e, caller: ctx, in: q.in, emit: emit, limit: limit}
	defer s.close()
	err := e.Fetch(ctx, q.ID, q, &batchWriter{executor: e, to: s})
	if q.Close(); errors.Is(err, errEnough) {
		err = nil
	}
	err = cmp.Or(s.finish(err), err)
	if fetch, ok := q.source.(*cursorFetch); ok && err != nil {
		fetch.cursor.fail() // It has moved past rows that the client may lack.
	}
	return s.rows, err
}

// keeper takes the result of a query in batches that it may keep.
type keeper interface {
	begin(ctx context.Context, state stmtstate.State, schema *arrow.Schema)
	keep(*columnar.Batch) error
}

// batchWriter is the Forwarder for a keeper.
type batchWriter struct {
	executor *Executor
	to       keeper
	schema   *flightproto.StreamSchema
	decoder  *ipcstream.Decoder // nil before the first message
}

func (w *batchWriter) Begin(ctx context.Context, state stmtstate.State, schema *coordinator.ResultSchema) error {
	w.schema = schema.Stream
	w.to.begin(ctx, state, w.schema.Schema())
	return nil
}

func (w *batchWriter) Write(b *columnar.Batch) error { return w.to.keep(b.Clone()) }

func (w *batchWriter) Forward(m *flightproto.Message) error {
	if w.decoder == nil {
		w.decoder = ipcstream.NewDecoder(w.schema)
	}
	return w.executor.guarded(func() error { // Each worker's stream has a goroutine.
		b, err := w.decoder.Decode(m)
		if err != nil || b.Rows() == 0 {
			return err
		}
		return w.to.keep(b)
	})
}

func (w *batchWriter) Close() error { return nil }

// streamer is the keeper of Stream. A small result needs neither a spool nor a goroutine.
type streamer struct {
	executor *Executor
	caller   context.Context
	in       *txn.Transaction // of the query, or nil
	emit     coordinator.BatchFunc
	limit    int64

	statement context.Context
	state     stmtstate.State
	schema    *arrow.Schema
	rows      int64
	first     []*columnar.Batch
	bytes     int64 // of first
	spool     *coordinator.Spool
	sent      chan error // has the outcome of send, and is closed then
}

func (s *streamer) begin(ctx context.Context, state stmtstate.State, schema *arrow.Schema) {
	s.statement, s.state, s.schema = ctx, state, schema
}

func (s *streamer) keep(b *columnar.Batch) error {
	if left := s.limit - s.rows; s.limit > 0 && int64(b.Rows()) > left {
		if left == 0 {
			return errEnough
		}
		return cmp.Or[error](s.keep(batchutil.SliceRows(b, 0, int(left))), errEnough)
	}
	s.rows += int64(b.Rows())
	if s.spool == nil {
		if s.bytes += batchutil.VectorBytes(b.Cols); s.bytes <= smallResult {
			s.first = append(s.first, b)
			return nil
		}
		s.spool, s.sent = s.executor.coordinator.NewSpool(s.schema, false), make(chan error, 1)
		go func() {
			defer close(s.sent)
			defer s.spool.Close()
			s.sent <- s.executor.guarded(s.send)
		}()
	}
	return s.spool.Put(s.statement, s.state, b)
}

// send passes all rows to emit.
func (s *streamer) send() error {
	if err := sendAll(s.first, s.emit); err != nil {
		return err
	}
	for s.spool != nil {
		b, err := s.spool.Next(s.caller)
		if err != nil || b == nil {
			return err
		}
		if s.in != nil {
			s.in.Cursors.Touch()
		}
		if err := s.emit(b); err != nil {
			return err
		}
	}
	return nil
}

// finish sends the rows that are left when the query has ended with an error or nil.
func (s *streamer) finish(err error) error {
	switch {
	case s.spool != nil:
		s.spool.End(err)
		return <-s.sent
	case err == nil:
		return s.send()
	}
	return nil
}

// close ends the goroutine, also after a panic.
func (s *streamer) close() {
	if s.spool != nil {
		s.spool.Close()
		<-s.sent
	}
}

// guarded turns a panic of f, which runs on a goroutine of its own, into an error.
func (e *Executor) guarded(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			e.log.Error("a result has panicked", "panic", r, "stack", string(debug.Stack()))
			err = sqlstate.New(sqlstate.InternalError, "internal error; the gateway's log has the details")
		}
	}()
	return f()
}
