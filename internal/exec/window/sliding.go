package window

import (
	"cmp"
	"context"

	"skein/internal/aggregate"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

// sliding sorts the values once. It then passes to the function's Slider only the rows that enter and
// leave the frame.
func (c *windowCall) sliding(ctx context.Context, p *partition, result *rowstore.Column) error {
	rows, err := c.frameRows(p, c.fn.Slide)
	if err != nil {
		return err
	}
	defer rows.free()
	all, err := rows.sorted(ctx)
	if err != nil {
		return err
	}
	var ranks []int32 // by stored row
	defer func() { mem.Free(c.acct, all.Order); mem.Free(c.acct, ranks) }()
	if err := mem.Extend(c.acct, &ranks, len(all.Order)); err != nil {
		return err
	}
	if err := mem.InChunks(c.acct, all.Order, func(from int, order []int32) {
		for i, row := range order {
			ranks[row] = int32(from + i)
		}
	}); err != nil {
		return err
	}
	slider, err := c.fn.Slide.New(all)
	if err != nil {
		return err
	}
	defer slider.Free()
	out := slidResults{c: c, slider: slider, result: result, changed: true, picks: c.sources[:0], batch: threshold.BatchRows.Int()}
	aggregate.ResetVector(&c.value)
	reached := out.appendFixed
	if result.Width() == 0 {
		reached = out.appendShared
	}
	if err := rows.walk(c.frame, p, func(row int, count int32) {
		out.changed = slider.Add(int(ranks[row]), count) || out.changed
	}, reached); err != nil {
		return err
	}
	return out.flush()
}

// slidResults appends a Slider's result for each row. It computes a result only if it may have changed.
type slidResults struct {
	c       *windowCall
	slider  aggregate.Slider
	result  *rowstore.Column
	changed bool
	picks   []int32 // by row that awaits a flush: its position in c.value
	batch   int
}

// appendFixed collects results of fixed width, up to a batch.
func (s *slidResults) appendFixed() error {
	if s.changed {
		if err := s.slider.AppendResult(&s.c.value); err != nil {
			return err
		}
	}
	if s.changed, s.picks = false, append(s.picks, int32(s.c.value.Len-1)); len(s.picks) < s.batch {
		return nil
	}
	return s.flush()
}

func (s *slidResults) flush() error {
	err := s.result.Append(&s.c.value, s.picks, len(s.picks))
	aggregate.ResetVector(&s.c.value)
	s.changed, s.picks = true, s.picks[:0]
	return cmp.Or(err, mem.Interrupted(s.c.acct))
}

// appendShared stores one result of variable width, which may be large.
func (s *slidResults) appendShared() error {
	same := !s.changed
	if s.changed = false; !same {
		aggregate.ResetVector(&s.c.value)
		if err := s.slider.AppendResult(&s.c.value); err != nil {
			return err
		}
	}
	return cmp.Or(s.c.appendValue(s.result, same), mem.Interrupted(s.c.acct))
}
