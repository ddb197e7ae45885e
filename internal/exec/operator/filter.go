package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/eval"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/planner"
)

// filterOp narrows the selection of its input's batches to the rows for which
// a predicate is true; columns are passed on as they are.
type filterOp struct {
	input     Operator
	planned   planner.Expr
	predicate *eval.Evaluator
	test      kernel.Predicate // applies the predicate; set by the first Next
	late      lateColumns
	quota     kernel.TextQuota
	rows      vec.BatchCursor
	sel       []int32
	out       columnar.Batch
}

// NewFilter returns an operator that keeps the rows for which predicate is true.
func NewFilter(input Operator, predicate planner.Expr, budget *mem.Budget) (Operator, error) {
	ev, err := eval.Compile(predicate, input.Schema())
	if err != nil {
		return nil, err
	}
	f := &filterOp{input: input, planned: predicate, predicate: ev}
	f.quota.Budget = budget
	eval.SetQuota(&f.quota, ev)
	return f, nil
}

func (f *filterOp) Schema() *arrow.Schema { return f.input.Schema() }

func (f *filterOp) Close() error {
	f.quota.Close()
	return f.input.Close()
}

func (f *filterOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if f.test == nil {
		f.test = f.predicate
		if f.late.begin(f.input); f.late.fill != nil {
			f.test = eval.NewLateFilter(f.predicate, f.Schema().NumFields(), f.late.fill)
		}
	}
	for {
		ok, err := fillCursor(ctx, &f.rows, f.input)
		if !ok {
			f.out = columnar.Batch{}
			f.quota.DropInput()
			eval.ReleaseResults(&f.quota, f.predicate)
			return nil, err
		}
		b := f.take()
		f.sel, err = f.quota.Filter(ctx, f.test, b, f.sel[:0])
		if err != nil {
			return nil, err
		}
		switch len(f.sel) {
		case 0:
			continue
		case b.Rows():
			return f.late.finish(b)
		}
		f.out = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: f.sel}
		return f.late.finish(&f.out)
	}
}

// take returns the next rows to test. Columns that are not filled have no size yet, so the splitOp above the scan bounds them.
func (f *filterOp) take() *columnar.Batch {
	if f.late.fill == nil {
		return f.rows.Take(f.rows.Left(), threshold.BatchBytes.Int())
	}
	b := f.rows.Peek(f.rows.Left())
	f.rows.Skip(b.Rows())
	return b
}
