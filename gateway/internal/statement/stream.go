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

// smallResult is the size up to which Stream buffers a result until its query has ended.
const smallResult = 64 << 10

// errNoMoreRows ends a query whose client needs no more rows. The query counts as successful.
var errNoMoreRows = sqlstate.New(sqlstate.QueryCanceled, "the cursor was closed")

// Stream is Fetch for a client that may stall, and closes the query. emit may block without holding up other
// statements. It may run on another goroutine, but not after Stream has returned. Stream returns the number of rows. A
// limit other than 0 stops the query after that many rows.
func (e *Executor) Stream(ctx context.Context, q *Query, limit int64, emit coordinator.BatchFunc) (int64, error) {
	s := &streamer{executor: e, caller: ctx, in: q.in, emit: emit, limit: limit}
	defer s.close()
	q.endsEarly = limit > 0
	err := e.Fetch(ctx, q.ID, q, &batchWriter{executor: e, to: s})
	if q.Close(); errors.Is(err, errNoMoreRows) {
		err = nil
	}
	err = cmp.Or(s.finish(err), err)
	if fetch, ok := q.source.(*cursorFetch); ok && err != nil {
		fetch.cursor.fail() // The cursor has moved past rows that the client may not have received.
	}
	return s.rows, err
}

// batchReceiver receives the result of a query in batches that it may retain.
type batchReceiver interface {
	begin(ctx context.Context, state stmtstate.State, schema *arrow.Schema)
	receive(*columnar.Batch) error
}

// batchWriter is the Forwarder that decodes or copies batches for a batchReceiver.
type batchWriter struct {
	executor *Executor
	to       batchReceiver
	schema   *flightproto.StreamSchema
	decoder  *ipcstream.Decoder // nil before the first message
}

func (w *batchWriter) Begin(ctx context.Context, state stmtstate.State, schema *coordinator.ResultSchema) error {
	w.schema = schema.Stream
	w.to.begin(ctx, state, w.schema.Schema())
	return nil
}

func (w *batchWriter) Write(b *columnar.Batch) error { return w.to.receive(b.Clone()) }

func (w *batchWriter) Forward(m *flightproto.Message) error {
	if w.decoder == nil {
		w.decoder = ipcstream.NewDecoder(w.schema)
	}
	return w.executor.guarded(func() error { // Each worker's stream has a goroutine.
		b, err := w.decoder.Decode(m)
		if err != nil || b.Rows() == 0 {
			return err
		}
		return w.to.receive(b)
	})
}

func (w *batchWriter) Close() error { return nil }

// streamer is the batchReceiver of Stream. A small result needs neither a spool nor a goroutine.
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
	sent      chan error // receives the result of send, and is then closed
}

func (s *streamer) begin(ctx context.Context, state stmtstate.State, schema *arrow.Schema) {
	s.statement, s.state, s.schema = ctx, state, schema
}

func (s *streamer) receive(b *columnar.Batch) error {
	if left := s.limit - s.rows; s.limit > 0 && int64(b.Rows()) > left {
		if left == 0 {
			return errNoMoreRows
		}
		return cmp.Or[error](s.receive(batchutil.SliceRows(b, 0, int(left))), errNoMoreRows)
	}
	s.rows += int64(b.Rows())
	if s.spool == nil {
		s.bytes += batchutil.VectorBytes(b.Cols)
		if s.bytes <= smallResult {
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

// finish sends the remaining rows after the query has ended with err, which may be nil.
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
