package operator

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/vec"
)

// FilterPusher is an operator that can pass a dynamic filter on to its inputs.
type FilterPusher interface {
	Operator
	// PushFilter applies a filter on output column col to the operator's inputs. It
	// returns false if that is not possible.
	PushFilter(col int, f *DynamicFilter) bool
}

// PushFilter applies f to output column col of op, as deep in the tree as possible. It
// returns the operator to use in place of op. Dropping a row early is safe: at most it
// becomes a row with a NULL key, which the join also drops.
func PushFilter(op Operator, col int, f *DynamicFilter) Operator {
	switch op := op.(type) {
	case *filterOp:
		if descends(op.input) {
			op.input = PushFilter(op.input, col, f)
			return op
		}
	case *projectOp:
		if op.exprs[col] == nil {
			op.input = PushFilter(op.input, op.direct[col], f)
			return op
		}
	case FilterPusher:
		if op.PushFilter(col, f) {
			return op
		}
	case *unionOp:
		for i, in := range op.in.inputs {
			op.in.inputs[i] = PushFilter(in, col, f)
		}
		return op
	case *joinFilterOp:
		op.input = PushFilter(op.input, col, f)
		if below, ok := op.input.(*joinFilterOp); ok {
			op.input, op.filters = below.input, append(op.filters, below.filters...)
		}
		return op
	case *rootOp:
		op.input = PushFilter(op.input, col, f)
		return op
	case *splitOp:
		op.input = PushFilter(op.input, col, f)
		return op
	case *compactOp:
		op.input = PushFilter(op.input, col, f)
		return op
	case *announceOp:
		// The producer may drop rows first; what still comes is filtered here.
		op.all.want(col, f)
	case *meterOp:
		op.input = PushFilter(op.input, col, f)
		if at, ok := op.input.(*joinFilterOp); ok {
			at.meter = op
		}
		return op
	}
	if scan, column := ScanBelow(op, col); scan != nil {
		scan.SkipUnless(column, f.mayHold)
	}
	return &joinFilterOp{input: op, filters: []appliedFilter{{col: col, filter: f}}}
}

// descends reports whether a filter can go below an operator's top.
func descends(op Operator) bool {
	switch op := op.(type) {
	case *meterOp:
		return descends(op.input)
	case *splitOp:
		return descends(op.input)
	case *filterOp, *projectOp, FilterPusher, *joinFilterOp, *unionOp, *announceOp:
		return true
	}
	return false
}

// joinFilterOp drops rows that joins further up would drop. It applies the most selective
// filter first, and gives up those that drop few rows.
type joinFilterOp struct {
	input   Operator
	filters []appliedFilter
	meter   *meterOp // counts the rows dropped; nil when nothing is measured
	seen    int      // rows since the filters were last ordered
	late    lateColumns
	sel     []int32
	out     columnar.Batch
}

// appliedFilter is a filter on one column, with its recent record.
type appliedFilter struct {
	col          int
	filter       *DynamicFilter
	seen, passed int
}

func (f appliedFilter) passRate() float64 { return float64(f.passed+1) / float64(f.seen+1) }

// filterPassable is the share of its trial rows that a filter may let pass.
const filterPassable = 0.8

func (o *joinFilterOp) Schema() *arrow.Schema { return o.input.Schema() }
func (o *joinFilterOp) Close() error          { return o.input.Close() }

func (o *joinFilterOp) Next(ctx context.Context) (*columnar.Batch, error) {
	o.late.begin(o.input)
	for {
		b, err := o.input.Next(ctx)
		if b == nil || err != nil {
			return b, err
		}
		o.out = *b
		o.apply()
		if o.meter != nil {
			o.meter.dropped += uint64(b.Rows() - o.out.Rows())
		}
		if o.seen += b.Rows(); o.seen >= threshold.FilterTrialRows.Int() {
			o.reorder()
		}
		if o.out.Rows() > 0 || b.Rows() == 0 {
			o.late.finish(len(o.out.Cols), o.out.Sel)
			return &o.out, nil
		}
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
	}
}

// apply narrows the selection of o.out.
func (o *joinFilterOp) apply() {
	for i := range o.filters {
		f, rows := &o.filters[i], o.out.Rows()
		set := f.filter.ready.Load()
		if set == nil || rows == 0 {
			continue
		}
		o.sel = vec.Resize(o.sel, o.out.Len)
		o.late.read(f.col, o.out.Sel)
		n := set.choose(o.sel, o.out.Cols[f.col], o.out.Sel, o.out.Len)
		if f.seen, f.passed = f.seen+rows, f.passed+n; n < rows {
			o.out.Sel = o.sel[:n]
		}
	}
}

func (o *joinFilterOp) reorder() {
	o.seen = 0
	trial := threshold.FilterTrialRows.Int()
	o.filters = slices.DeleteFunc(o.filters, func(f appliedFilter) bool { return f.seen >= trial && f.passRate() > filterPassable })
	slices.SortStableFunc(o.filters, func(a, b appliedFilter) int { return cmp.Compare(a.passRate(), b.passRate()) })
}
