package statement

import (
	"context"
	"errors"
	"slices"

	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/notice"
)

// ResultWriter receives the result of a query. After the query fails, no further method is called.
type ResultWriter interface {
	// Begin precedes the first rows, or the Close of an empty result. ctx and state are those of the statement.
	Begin(ctx context.Context, state stmtstate.State, schema *coordinator.ResultSchema) error
	// Write must not keep the batch, because operators reuse their buffers.
	Write(*columnar.Batch) error
	// Close ends a complete result.
	Close() error
}

// Forwarder is a ResultWriter that also takes rows as the workers have encoded them.
type Forwarder interface {
	ResultWriter
	Forward(*flightproto.Message) error
}

// Fetch runs a query as the registered statement id, and writes its result.
func (e *Executor) Fetch(ctx context.Context, id string, q *Query, to ResultWriter) error {
	out := &resultStream{to: to, query: q, cluster: e.cluster}
	if q.stmt == nil {
		// The statement has run, and may have committed. No limit on running statements may refuse its result.
		if q.Registered != nil {
			q.Registered()
		}
		err := e.stream(ctx, out)
		if held, ok := q.source.(*heldRows); !ok || held.err == nil {
			return err
		}
		return e.fetchFailed(ctx, q, err)
	}
	err := e.trackQuery(ctx, id, q, &out.rows, func(ctx context.Context, e *Executor) error {
		if err := e.stream(ctx, out); !errors.Is(retry.Cause(ctx, err), errNoMoreRows) {
			return err
		}
		return nil
	})
	return e.fetchFailed(ctx, q, err)
}

// fetchFailed is QueryFailed in the transaction of the query, if that is still open.
func (e *Executor) fetchFailed(ctx context.Context, q *Query, err error) error {
	if err != nil && q.in != nil && !q.in.Ended() {
		return e.QueryFailed(ctx, q.in, q, err)
	}
	return e.QueryFailed(ctx, nil, q, err)
}

func (e *Executor) stream(ctx context.Context, out *resultStream) error {
	out.waived = e.cluster.Lease.Waived()
	tx := out.query.in // A replanned query stays in the same transaction.
	q, err := e.stillPermitted(ctx, tx, out.query)
	if err != nil {
		return err
	}
	q, err = afterTrial(ctx, e, tx, q)
	if err != nil {
		return err
	}
	out.notices = q.notices
	out.isEarly = q.stmt != nil && e.mayReadEarly(tx, q.stmt) // The transaction may have taken its snapshot since Plan.
	send := func(b *columnar.Batch) error {
		out.rows += int64(b.Rows())
		if !out.query.unsent {
			e.metrics.RowsSent.Add(float64(b.Rows()))
		}
		if err := out.begin(ctx, e.state); err != nil {
			return err
		}
		return out.to.Write(b)
	}
	sink := coordinator.Sink{Batch: send, Resumable: true}
	// Rows cannot be forwarded if the gateway must convert them to their ingested types, or apply a select list.
	if to, ok := out.to.(Forwarder); ok && q.Schema.Ingested == nil && q.list == nil {
		sink.Schema, sink.Message = q.Schema.Forwarded(), func(m *flightproto.Message) error {
			out.rows += m.Rows
			if !out.query.unsent {
				e.metrics.RowsSent.Add(float64(m.Rows))
			}
			if err := out.begin(ctx, e.state); err != nil {
				return err
			}
			return to.Forward(m)
		}
	}
	if q.source != nil {
		if err := q.source.send(ctx, tx, e, q, sink); err != nil {
			return err
		}
	}
	if err := out.begin(ctx, e.state); err != nil {
		return err
	}
	return out.to.Close()
}

// resultStream is the state of one Fetch. It chooses the schema with the first rows, because a survey adds
// notices, and the gateway can lose the meta group's quorum between the planning of a query and its snapshot.
type resultStream struct {
	to      ResultWriter
	query   *Query
	cluster *cluster.Client
	waived  uint64   // Lease.Waived before the query ran
	notices []string // of the query that runs, which may have replaced query
	isEarly bool     // the query needs cluster.EarlyReadNotice
	rows    int64
	begun   bool
}

func (s *resultStream) begin(ctx context.Context, state stmtstate.State) error {
	if s.begun {
		return nil
	}
	s.begun = true
	q, schema := s.query, s.query.Schema
	var notices notice.List
	if s.cluster.Lease.Waived() != s.waived {
		notices.Add(s.cluster.Lease.UnconfirmedNotice())
	}
	if s.isEarly {
		notices.Add(cluster.EarlyReadNotice)
	}
	for _, text := range notices.All() {
		if !slices.Contains(q.notices, text) { // A PostgreSQL client gets the notices of ctx, and not those of the schema.
			notice.From(ctx).Add(text)
		}
	}
	notices.Add(q.notices...)
	notices.Add(s.notices...)
	if all := notices.All(); q.stmt != nil && !slices.Equal(all, q.notices) {
		schema = q.stmt.EncodedSchemaWith(all)
	}
	return s.to.Begin(ctx, state, schema)
}

// Batches runs a planned SELECT as a registered statement, and passes its rows to emit.
func (e *Executor) Batches(ctx context.Context, q *Query, emit coordinator.BatchFunc) error {
	var rows int64
	return e.trackQuery(ctx, q.ID, q, &rows, func(ctx context.Context, e *Executor) error {
		permitted, err := e.stillPermitted(ctx, q.in, q)
		if err != nil {
			return err
		}
		tried, err := afterTrial(ctx, e, q.in, permitted)
		if err != nil {
			return err
		}
		return tried.source.send(ctx, q.in, e, tried, coordinator.Sink{Batch: func(b *columnar.Batch) error {
			rows += int64(b.Rows())
			e.metrics.RowsSent.Add(float64(b.Rows()))
			return emit(b)
		}})
	})
}
