package queryhistory

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// streamOp is an operator that reads a concurrently running query. It omits the columns beyond its schema.
type streamOp struct {
	schema  *arrow.Schema
	batches chan *columnar.Batch // closed when the query has ended
	err     error                // of the query
	cancel  context.CancelFunc
}

// newStream starts a query, which Close ends.
func newStream(ctx context.Context, schema *arrow.Schema, run func(context.Context, func(*columnar.Batch) error) error) *streamOp {
	s := &streamOp{schema: schema, batches: make(chan *columnar.Batch)}
	ctx, s.cancel = context.WithCancel(ctx)
	go func() {
		defer close(s.batches)
		s.err = run(ctx, func(b *columnar.Batch) error {
			own := (&columnar.Batch{Cols: b.Cols[:schema.NumFields()], Len: b.Len, Sel: b.Sel}).Clone()
			select {
			case s.batches <- own:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})
	}()
	return s
}

func (s *streamOp) Schema() *arrow.Schema { return s.schema }

func (s *streamOp) Next(ctx context.Context) (*columnar.Batch, error) {
	select {
	case b, ok := <-s.batches:
		if !ok {
			return nil, s.err
		}
		return b, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (s *streamOp) Close() error {
	s.cancel()
	for range s.batches {
	}
	return nil
}
