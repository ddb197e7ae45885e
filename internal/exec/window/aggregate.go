package window

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/types/coltype"
	"skein/planner"
)

func (c *windowCall) prepareAggregate(op *planner.WindowOp, in *arrow.Schema) error {
	call, _ := c.call.Aggregate()
	var err error
	c.state, err = agg.NewAccumulator(call, in, c.out, c.acct, c.acct)
	if err != nil {
		return err
	}
	c.fn = aggregate.Get(call.Func)
	if call.Arg >= 0 {
		width := columnar.Width(in.Field(call.Arg).Type)
		c.narrow = c.out.ID() == arrow.FLOAT64 && width <= 8 || width > 0 && 2*width <= columnar.Width(c.out) || coltype.IsNumeric(c.out)
		if c.fn.Slide.Serves(in.Field(call.Arg).Type, len(call.OrderBy) > 0) {
			c.slide = c.fn.Slide
		}
	}
	c.frame, err = newFramer(c.call.Frame, op.OrderBy, in)
	if err != nil {
		return fmt.Errorf("preparing window function %s: %w", c.call.Func, err)
	}
	c.columns = slices.Clone(c.call.Args)
	for _, k := range call.OrderBy {
		c.columns = append(c.columns, k.Column)
	}
	if call.Decomposable() {
		c.tree, err = newSegmentTree(call, in, c.acct)
		return err
	}
	call.Distinct = false
	if !call.Decomposable() || c.slide != nil || c.fn.OrderSensitive {
		return nil
	}
	state, err := agg.NewAccumulator(call, in, c.out, c.acct, c.acct)
	if err != nil {
		return err
	}
	c.distinct = &distinctTree{state: state}
	c.distinct.segmentTree, err = newSegmentTree(call, in, c.acct)
	return err
}

// batches calls f with the function's arguments in rows [s, e), one batch at a time,
// and with the batch's first row.
func (c *windowCall) batches(p *partition, s, e int, f func(b *columnar.Batch, first int) error) error {
	cols := p.w.store.Cols
	for s < e {
		end := rowstore.BatchEnd(cols, s, e)
		for _, a := range c.columns {
			cols[a].View(s, end, c.args.Cols[a])
		}
		c.args.Len = end - s
		if err := f(&c.args, s); err != nil || end == e {
			return err
		}
		if err := mem.Interrupted(c.acct); err != nil {
			return err
		}
		s = end
	}
	return nil
}

// fold adds rows [s, e) to group 0 of the state.
func (c *windowCall) fold(p *partition, s, e int) error {
	return c.batches(p, s, e, func(b *columnar.Batch, _ int) error { return c.state.Update(b, nil) })
}

func (c *windowCall) aggregate(ctx context.Context, p *partition, result *rowstore.Column) error {
	plain := c.frame.frame.Exclude == planner.ExcludeNothing
	growing := plain && c.frame.frame.Start.Kind == planner.UnboundedPreceding
	state, invertible := c.state.(aggregate.Invertible)
	whole := growing && (c.frame.frame.End.Kind == planner.UnboundedFollowing ||
		len(p.w.op.OrderBy) == 0 && c.frame.frame.Mode == planner.RangeFrame)
	// The floats of a short frame are summed in row order.
	inOrder := c.fn.RoundsFloats && c.frame.byRows && c.frame.to-c.frame.from <= threshold.ShortFrameRows.Int() &&
		arrow.IsFloating(p.w.store.Cols[c.call.Args[0]].Type().ID())
	slider, slides := c.state.(aggregate.FrameSlider)
	switch {
	case whole:
		return c.wholePartitions(p, result)
	case c.cumulates() && c.sumsExactly(p.w.store):
		return c.sumUp(p, result)
	case c.cumulates():
		return c.cumulate(p, result)
	case invertible:
		return c.combineRows(ctx, p, state.CombineFrames, result)
	case slides && plain:
		return c.combineRows(ctx, p, slider.SlideFrames, result)
	case c.fn.Extremum != aggregate.NoExtremum && plain && (!growing || columnar.Width(c.out) > 0):
		return c.extremes(ctx, p, result)
	case c.slide != nil:
		return c.sliding(ctx, p, result)
	case c.tree != nil && !growing:
		return c.fromTree(p, result)
	case c.distinct != nil && !growing && !inOrder:
		return c.distinct.compute(c, p, result)
	}
	return c.running(ctx, p, result)
}

// wholePartitions computes each partition as one group, and repeats its result.
func (c *windowCall) wholePartitions(p *partition, result *rowstore.Column) error {
	groups, err := c.picks(p)
	if err != nil {
		return err
	}
	n := int32(0)
	for row, bound := range p.w.bounds[:len(groups)] {
		n += int32(kernel.BoolToInt(bound == newPartition))
		groups[row] = n - 1
	}
	defer c.state.Free()
	if err := mem.Overcommit(c.acct, func() error { return c.state.Reserve(int(n)) }); err != nil {
		return err
	}
	if err := c.batches(p, 0, len(groups), func(b *columnar.Batch, first int) error {
		return c.state.Update(b, groups[first:][:b.Len])
	}); err != nil {
		return err
	}
	if result.Width() == 0 {
		c.shared, c.rows = groups, nil
		return c.appendGroups(int(n), result)
	}
	if err := c.state.EmitResult(0, int(n), &c.value); err != nil {
		return err
	}
	return result.Append(&c.value, groups, len(groups))
}

// appendGroups appends the results of the first n groups, a batch at a time.
func (c *windowCall) appendGroups(n int, result *rowstore.Column) (err error) {
	for lo, hi := 0, n; lo < n; lo, hi = hi, n {
		if limiter, ok := c.state.(aggregate.BatchLimiter); ok {
			if hi, err = limiter.BatchEnd(lo, hi); err != nil {
				return err
			}
		}
		if err := c.state.EmitResult(lo, hi, &c.value); err != nil {
			return err
		}
		if err := result.Append(&c.value, nil, hi-lo); err != nil {
			return err
		}
	}
	return nil
}

// cumulates reports whether the call is a running total that its accumulator can compute incrementally.
func (c *windowCall) cumulates() bool {
	_, ok := c.state.(aggregate.Cumulative)
	f := &c.frame.frame
	return ok && c.tree != nil && f.Exclude == planner.ExcludeNothing && f.Start.Kind == planner.UnboundedPreceding && f.End.Kind == planner.CurrentRow
}

// cumulate computes running totals. Rows with the same frame form a group, and group 0 is the
// total of the rows before them.
func (c *windowCall) cumulate(p *partition, result *rowstore.Column) error {
	w, state, least := p.w, c.state.(aggregate.Cumulative), newPeers
	if c.frame.byRows {
		least = sameGroup
	}
	if err := result.Append(columnar.NewNull(c.out, w.from), nil, w.from); err != nil {
		return err
	}
	for lo, hi := w.from, 0; lo < w.to; lo = hi {
		for hi = min(lo+threshold.BatchRows.Int(), w.to); hi < w.to && w.bounds[hi] < least; {
			hi++
		}
		var err error
		c.groups, err = mem.Grow(c.acct, c.groups[:0], hi-lo)
		if err != nil {
			return err
		}
		ids, starts := c.groups[:hi-lo], append(c.starts[:0], true)
		for i, bound := range w.bounds[lo:hi] {
			if bound >= least {
				starts = append(starts, bound == newPartition)
			}
			ids[i] = int32(len(starts) - 1)
		}
		c.starts = starts
		if err := c.tree.reserve(c.state, len(starts)); err != nil {
			return err
		}
		if err := c.batches(p, lo, hi, func(b *columnar.Batch, first int) error {
			return c.state.Update(b, ids[first-lo:][:b.Len])
		}); err != nil {
			return err
		}
		if err := state.Accumulate(starts); err != nil {
			return err
		}
		if err := c.state.EmitResult(0, len(starts), &c.value); err != nil {
			return err
		}
		if err := result.Append(&c.value, ids, len(ids)); err != nil {
			return err
		}
		state.KeepLast()
	}
	return result.Append(columnar.NewNull(c.out, w.ready-w.to), nil, w.ready-w.to)
}

// combineRows gives each row a state of its own. combine replaces it with the state of the
// row's frame.
func (c *windowCall) combineRows(ctx context.Context, p *partition, combine func(int, aggregate.FrameFunc) error, result *rowstore.Column) error {
	n := p.w.ready
	defer c.state.Free()
	if err := c.state.Reserve(n); err != nil {
		return err
	}
	if err := c.batches(p, 0, p.w.ready, func(b *columnar.Batch, first int) error {
		return c.state.Update(b, p.w.iota[first:][:b.Len])
	}); err != nil {
		return err
	}
	var spans []aggregate.Span
	if err := combine(0, func(row int) (_ []aggregate.Span, err error) {
		if row%columnar.BatchRows == 0 {
			if err := execerr.Canceled(ctx); err != nil {
				return nil, err
			}
		}
		spans, err = c.frame.spans(p, row, spans)
		return spans, err
	}); err != nil {
		return err
	}
	for lo, step := 0, threshold.BatchRows.Int(); lo < n; lo += step {
		hi := min(lo+step, n)
		if err := c.state.EmitResult(lo, hi, &c.value); err != nil {
			return err
		}
		if err := result.Append(&c.value, nil, hi-lo); err != nil {
			return err
		}
	}
	return nil
}

// running aggregates only the rows that a frame adds to the previous row's frame. It starts over if the frame is not an
// extension of that one.
func (c *windowCall) running(ctx context.Context, p *partition, result *rowstore.Column) error {
	defer c.state.Free()
	var last, spans []aggregate.Span
	fresh := true
	for row := range p.w.ready {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		var err error
		if spans, err = c.frame.spans(p, row, spans); err != nil {
			return err
		}
		from := 0 // spans before it are folded already
		grows := !fresh && len(spans) == 1 && len(last) == 1 && spans[0].Start == last[0].Start && spans[0].End >= last[0].End
		same := !fresh && slices.Equal(spans, last)
		switch {
		case same:
			from = p.hi
		case grows:
			from = last[0].End
		default:
			c.state.Free()
			if err := c.state.Reserve(1); err != nil {
				return err
			}
		}
		for _, s := range spans {
			s.Start = max(s.Start, from)
			if s.Start < s.End {
				if err := c.fold(p, s.Start, s.End); err != nil {
					return err
				}
			}
		}
		if !same {
			if err := c.state.EmitResult(0, 1, &c.value); err != nil {
				return err
			}
		}
		if err := c.appendValue(result, same); err != nil {
			return err
		}
		last, spans, fresh = spans, last, false
	}
	return nil
}

// appendValue appends c.value as the next row's result. One of variable width may be as large as its
// frame, so consecutive rows with the same result share one copy.
func (c *windowCall) appendValue(result *rowstore.Column, same bool) error {
	if result.Width() > 0 {
		return result.Append(&c.value, nil, 1)
	}
	var err error
	c.shared, err = mem.Grow(c.acct, c.shared, 1)
	if err != nil {
		return err
	}
	if !same {
		err = result.Append(&c.value, nil, 1)
	}
	c.shared = append(c.shared, int32(result.Len()-1))
	return err
}
