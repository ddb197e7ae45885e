package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
)

// rootOp is the top of a fragment. It converts panics to errors, and waits for the consumers' dynamic filters.
type rootOp struct {
	input  Operator
	keys   func(context.Context) *KeyUnion // nil once it was called
	scans  mem.ScanLease
	closed bool
}

// NewRoot returns the top operator of a fragment, which converts panics to errors.
// Before its first read it calls keys, if not nil, and pushes the result down as dynamic
// filters. Closing it releases scans.
func NewRoot(input Operator, keys func(context.Context) *KeyUnion, scans mem.ScanLease) Operator {
	return &rootOp{input: input, keys: keys, scans: scans}
}

func (r *rootOp) Schema() *arrow.Schema { return r.input.Schema() }

func (r *rootOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	var b *columnar.Batch
	err := execerr.Guard("running a query", func() (err error) {
		if err = r.awaitKeys(ctx); err == nil {
			b, err = r.input.Next(ctx)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	assertComplete(r.input, b)
	return b, nil
}

// Parts takes the place of op's first Next. It returns operators that share op's rows, for
// the caller to run in parallel and to guard against panics. op still owns them.
func Parts(ctx context.Context, op Operator) ([]Operator, error) {
	if root, ok := op.(*rootOp); ok {
		if err := root.awaitKeys(ctx); err != nil {
			return nil, err
		}
		op = root.input
	}
	below := op
	if meter, ok := op.(*meterOp); ok { // that of MeteredUnion
		below = meter.input
	}
	if union, ok := below.(*unionOp); ok {
		return union.in.inputs, nil
	}
	return []Operator{op}, nil
}

func (r *rootOp) awaitKeys(ctx context.Context) error {
	if r.keys == nil {
		return nil
	}
	keys := r.keys(ctx)
	r.keys = nil
	if keys != nil {
		r.input = pushKeys(keys, r.input)
	}
	return execerr.Canceled(ctx)
}

func (r *rootOp) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	r.scans.Release()
	return execerr.Guard("closing a query", r.input.Close)
}
