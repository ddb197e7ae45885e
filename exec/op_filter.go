package exec

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/planner"
)

// filterOp narrows the selection of its input's batches to the rows for which
// a predicate is true; columns are passed on as they are.
type filterOp struct {
	input     Operator
	predicate *Evaluator
	quota     textQuota
	rows      batchCursor
	sel       []int32
	out       columnar.Batch
}

func newFilter(input Operator, predicate planner.Expr) (*filterOp, error) {
	ev, err := Compile(predicate, input.Schema())
	if err != nil {
		return nil, err
	}
	f := &filterOp{input: input, predicate: ev}
	f.quota.watch(ev)
	return f, nil
}

func (f *filterOp) Schema() *arrow.Schema { return f.input.Schema() }

func (f *filterOp) Close() error {
	f.quota.close()
	return f.input.Close()
}

func (f *filterOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		ok, err := f.rows.fill(ctx, f.input)
		if !ok {
			f.out, f.quota.filtered = columnar.Batch{}, batchCursor{}
			return nil, err
		}
		b := f.rows.take(f.rows.left, batchBytes)
		if f.sel, err = f.quota.filter(ctx, f.predicate, b, f.sel[:0]); err != nil {
			return nil, err
		}
		switch len(f.sel) {
		case 0:
			continue
		case b.Rows():
			return b, nil
		}
		f.out = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: f.sel}
		return &f.out, nil
	}
}
