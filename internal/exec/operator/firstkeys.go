package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
)

// firstKeysOp passes on the first row of each key as soon as it arrives.
type firstKeysOp struct {
	input  Operator
	enough int64 // keys; negative: read the whole input
	acct   *mem.Account
	seen   *hashing.Grouper // nil once memory has run out
	closed bool
	out    columnar.Batch
}

// NewFirstKeys returns an operator that drops the rows whose keys it has seen. Once it has passed on enough keys, or a
// batch more, it closes its input. A negative number is never enough.
//
// It does not spill. If memory runs out it passes on all further rows, so the caller must still remove duplicates.
func NewFirstKeys(input Operator, keys []int, enough int64, budget *mem.Budget) (Operator, error) {
	if err := execerr.CheckOrdinals("GROUP BY", keys, input.Schema()); err != nil {
		return nil, err
	}
	acct := mem.NewSpillingAccount(budget, "partial aggregation", 0)
	seen, err := hashing.NewGrouper(input.Schema(), keys, acct)
	if err != nil {
		acct.Close()
		return nil, err
	}
	return &firstKeysOp{input: input, enough: enough, acct: acct, seen: seen}, nil
}

func (f *firstKeysOp) Schema() *arrow.Schema { return f.input.Schema() }

func (f *firstKeysOp) Close() error {
	if f.closed {
		return nil
	}
	f.closed, f.seen = true, nil
	f.acct.Close()
	return f.input.Close()
}

func (f *firstKeysOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for !f.closed && !f.hasEnough() {
		b, err := f.input.Next(ctx)
		if b == nil || err != nil {
			f.forget()
			return nil, err
		}
		b, err = f.firstRows(b)
		if err != nil || b.Rows() > 0 {
			return b, err
		}
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
	}
	return nil, f.Close()
}

func (f *firstKeysOp) hasEnough() bool {
	return f.seen != nil && f.enough >= 0 && int64(f.seen.Len()) >= f.enough
}

// firstRows narrows a batch to the rows with new keys.
func (f *firstKeysOp) firstRows(b *columnar.Batch) (*columnar.Batch, error) {
	if f.seen == nil || b.Rows() == 0 {
		return b, nil
	}
	_, err := f.seen.Assign(b, func(int) error { return nil })
	switch {
	case mem.IsOutOfMemory(err):
		f.forget()
		return b, nil
	case err != nil:
		return nil, err
	case len(f.seen.NewRows()) == 0:
		f.out = columnar.Batch{}
	default:
		f.out = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: f.seen.NewRows()}
	}
	return &f.out, nil
}

// forget releases the memory of the keys.
func (f *firstKeysOp) forget() {
	if f.seen != nil {
		f.seen.Reset()
		f.seen = nil
	}
}
