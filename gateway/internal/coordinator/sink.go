package coordinator

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/sqlstate"
)

// BatchFunc receives a query's batches in order. A batch is valid only during the
// call.
type BatchFunc func(*columnar.Batch) error

// Sink says where the rows of a query go and how they are read.
type Sink struct {
	// Snapshot is the read timestamp. With 0, each attempt takes a new one.
	Snapshot uint64
	// Validation, if not nil, names the uncommitted rows that the query reads. The query bypasses the admission queue.
	Validation *pb.Uncommitted
	// Others name the uncommitted rows of further tablets, if Validation is for one tablet.
	Others []*pb.Uncommitted
	// Sought, if not nil, lets the scans skip rows that the query does not need.
	Sought *pb.SoughtKeys
	// CheckAt, if not 0, replaces the snapshot of the transaction.
	CheckAt uint64
	// Verify, if not nil, fails unless the query was bound to the definitions that were current at a read timestamp.
	Verify func(at uint64) error
	// Schema is the schema that Message expects.
	Schema *arrow.Schema
	// Batch receives decoded batches.
	Batch BatchFunc
	// Message, if not nil, receives the workers' encoded batches when the gateway need not process them.
	Message func(*flightproto.Message) error
	// Analysis receives measurements. It may be nil.
	Analysis *Analysis
	// direct, if not nil, starts direct endpoints instead of running the attempt.
	direct func(context.Context, *run, *Template) error
	// resend includes the plan even for workers that should have cached it. Otherwise each retry could fail on yet
	// another worker that has lost its cache.
	resend bool
	// Retried says that an earlier attempt has failed. Followers then get no optional work.
	Retried bool
	// unrouted leaves the choice of the workers to the planner.
	unrouted bool
	// Resumable lets the query continue if it loses a worker after its first rows. It costs a hash of each row.
	Resumable bool
	// resumed is set for the later runs of such a query. They bypass the admission queue.
	resumed bool
}

// TrackOutput returns a sink that also sets *begun when it receives rows.
func (to Sink) TrackOutput(begun *bool) Sink { return to.beforeRows(func() { *begun = true }) }

// beforeRows returns a sink that calls note whenever it receives rows.
func (to Sink) beforeRows(note func()) Sink {
	return to.Guarded(func() error {
		note()
		return nil
	})
}

// Guarded returns a sink that calls check whenever it receives rows, and refuses them if that fails.
func (to Sink) Guarded(check func() error) Sink {
	batch, message := to.Batch, to.Message
	to.Batch = func(b *columnar.Batch) error {
		if err := check(); err != nil {
			return err
		}
		return batch(b)
	}
	if message != nil {
		to.Message = func(m *flightproto.Message) error {
			if err := check(); err != nil {
				m.Release()
				return err
			}
			return message(m)
		}
	}
	return to
}

// ResultSchema is a result's schema in its two wire encodings.
type ResultSchema struct {
	// Info is for a FlightInfo. It includes column metadata.
	Info []byte
	// Stream starts a stream. It omits the metadata, which would be larger than a small result.
	Stream *flightproto.StreamSchema
	// Ingested, if not nil, has the types that the client gets instead of those of Stream.
	Ingested *arrow.Schema
}

// Forwarded returns the schema in which workers may encode the result for the client. It is nil if
// the gateway must convert the rows.
func (r *ResultSchema) Forwarded() *arrow.Schema {
	if r.Ingested != nil {
		return nil
	}
	return r.Stream.Schema()
}

// ErrRedefined is wrapped by the error of a statement that must be bound again before a retry.
var ErrRedefined = errors.New("was changed while the statement was planned")

// Redefined returns the error of a Sink.Verify whose statement must be bound again.
func Redefined(relation *catalog.Table) error {
	return retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "%s %s %w", relation.Kind(), relation.QualifiedName(), ErrRedefined).
		WithHint("Run the statement again."))
}

// verifier returns the check that a query's definitions and rows are as of the same timestamp.
func (c *Coordinator) verifier(ctx context.Context, state stmtstate.State, to Sink) func(at uint64) error {
	return func(at uint64) error {
		if to.Verify == nil {
			return nil
		}
		if err := c.cluster.Lease.ConfirmAt(ctx, state, at); err != nil {
			return err
		}
		return to.Verify(at)
	}
}
