package window

import (
	"context"

	"skein/internal/aggregate"
	"skein/internal/exec/agg"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

// sliding sorts the partition's values once. It then passes to the function's Slider only
// the rows that enter and leave the frame.
func (c *windowCall) sliding(ctx context.Context, p *partition, state agg.Collector, result *rowstore.Column) error {
	defer c.state.Free()
	if err := c.state.Reserve(1); err != nil {
		return err
	}
	if err := c.fold(p, p.lo, p.hi); err != nil {
		return err
	}
	all, err := state.Groups(0, 1)
	if err != nil {
		return err
	}
	slider, err := c.fn.Holistic.Slide(all)
	if err != nil {
		return err
	}
	defer slider.Free()
	ranks, err := c.valueRanks(p, all.Order)
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, ranks)
	add := func(spans, except []aggregate.Span, count int32) {
		forEachExcept(spans, except, func(row int) {
			if rank := ranks[row-p.lo]; rank >= 0 {
				slider.Add(int(rank), count)
			}
		})
	}
	var last, spans []aggregate.Span
	for row := p.lo; row < p.hi; row++ {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		if spans, err = c.frame.spans(p, row, spans); err != nil {
			return err
		}
		add(last, spans, -1)
		add(spans, last, 1)
		aggregate.ResetVector(&c.value)
		if err := slider.AppendResult(&c.value); err != nil {
			return err
		}
		if err := result.Append(&c.value, nil, 1); err != nil {
			return err
		}
		last, spans = spans, last
	}
	return nil
}

// valueRanks returns each row's position in order, or -1 if its value is NULL. order
// numbers only the rows whose value is not NULL.
func (c *windowCall) valueRanks(p *partition, order []int32) ([]int32, error) {
	var ranks []int32
	if err := mem.Extend(c.acct, &ranks, p.rows()); err != nil {
		return nil, err
	}
	for rank, row := range order {
		ranks[row] = int32(rank)
	}
	values, next := p.w.store.Cols[c.call.Args[0]], len(order)
	for i := len(ranks) - 1; i >= 0; i-- {
		if values.IsNull(p.lo + i) {
			ranks[i] = -1
		} else {
			next--
			ranks[i] = ranks[next]
		}
	}
	return ranks, nil
}

// forEachExcept calls f for the rows of spans that are not in except. Both are ascending.
func forEachExcept(spans, except []aggregate.Span, f func(row int)) {
	for _, s := range spans {
		row := s.Start
		for _, x := range except {
			for ; row < min(x.Start, s.End); row++ {
				f(row)
			}
			row = max(row, x.End)
		}
		for ; row < s.End; row++ {
			f(row)
		}
	}
}
