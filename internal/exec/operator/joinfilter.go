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
	"skein/planner"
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
		if from, ok := op.widened[col]; ok {
			op.input = PushFilter(op.input, from, f)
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
		// The producer may filter rows too, but those that arrive are filtered here.
		if planner.HasKeySets(op.Schema().Field(col).Type) && !f.MayMatchNull {
			op.all.want(col, f)
		}
	case *meterOp:
		op.input = PushFilter(op.input, col, f)
		if at, ok := op.input.(*joinFilterOp); ok {
			at.meter = op
		}
		return op
	}
	switch scan, column := scanBelow[SkippingScan](op, col); {
	case scan == nil || f.MayMatchNull:
	case planner.HasKeySets(op.Schema().Field(col).Type):
		scan.SkipUnless(column, f.mayHold)
	default:
		scan.SkipUnlessAmong(column, f.encodedKeys)
	}
	return &joinFilterOp{input: op, filters: []appliedFilter{{col: col, filter: f}}}
}

// descends reports whether a filter can be pushed below op.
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

// joinFilterOp applies the runtime filters of joins above. It applies the most selective filter first, and disables
// those that drop few rows.
type joinFilterOp struct {
	input   Operator
	filters []appliedFilter
	meter   *meterOp // counts the rows dropped; nil when nothing is measured
	seen    int      // rows since the filters were last ordered
	late    lateColumns
	early   *earlyFilterOp // nil unless the input is a condition on a scan
	scratch filterScratch
	sel     []int32
	out     columnar.Batch
}

// appliedFilter is a filter on one column, with its recent selectivity.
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

// begin finalizes the tree below. No filters are pushed down afterwards.
func (o *joinFilterOp) begin() {
	if !o.late.begun {
		o.early = insertEarlyFilter(o)
		o.late.begin(o.input)
	}
}

func (o *joinFilterOp) Next(ctx context.Context) (*columnar.Batch, error) {
	o.begin()
	for {
		b, err := o.input.Next(ctx)
		if b == nil || err != nil {
			return b, err
		}
		o.out = *b
		if o.early == nil || !o.early.first {
			if err := o.apply(&o.out, &o.late, &o.sel); err != nil {
				return nil, err
			}
		}
		if o.out.Rows() > 0 || b.Rows() == 0 {
			out, err := o.late.finish(&o.out)
			o.early.stopClock()
			return out, err
		}
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
	}
}

// apply narrows the selection of b to one in the memory of sel.
func (o *joinFilterOp) apply(b *columnar.Batch, late *lateColumns, sel *[]int32) error {
	before := b.Rows()
	for i := range o.filters {
		f, rows := &o.filters[i], b.Rows()
		set := f.filter.ready.Load()
		if set == nil || rows == 0 {
			continue
		}
		*sel = vec.Resize(*sel, b.Len)
		if err := late.read(f.col, b.Sel); err != nil {
			return err
		}
		n := set.choose(*sel, b.Cols[f.col], b.Sel, b.Len, &o.scratch)
		f.seen, f.passed = f.seen+rows, f.passed+n
		if n < rows {
			b.Sel = (*sel)[:n]
		}
	}
	if o.meter != nil {
		o.meter.dropped += uint64(before - b.Rows())
	}
	o.seen += before
	if o.seen >= threshold.FilterTrialRows.Int() {
		o.reorder()
	}
	return nil
}

func (o *joinFilterOp) reorder() {
	o.seen = 0
	trial := threshold.FilterTrialRows.Int()
	o.filters = slices.DeleteFunc(o.filters, func(f appliedFilter) bool { return f.seen >= trial && f.passRate() > filterPassable })
	slices.SortStableFunc(o.filters, func(a, b appliedFilter) int { return cmp.Compare(a.passRate(), b.passRate()) })
}
