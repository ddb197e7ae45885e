package window

import (
	"cmp"
	"context"

	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/types/coltype"
)

// sliding sorts the values once. It then passes to the function's Slider only the rows that enter and
// leave the frame.
func (c *windowCall) sliding(ctx context.Context, p *partition, result *rowstore.Column) error {
	rows, err := c.frameRows(p, c.slide)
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
	slider, err := c.slide.New(all)
	if err != nil {
		return err
	}
	defer slider.Free()
	out := slidResults{c: c, slider: slider, result: result, changed: true, picks: c.sources[:0], rows: threshold.BatchRows.Int()}
	aggregate.ResetVector(&c.value)
	if result.Width() > 0 || coltype.LayoutOf(c.out) == coltype.Bytes && (c.fn.Holistic == nil || !c.fn.Holistic.Concatenates) {
		out.bytes = threshold.BatchBytes.Int()
	}
	if err := rows.walk(c.frame, p, func(row int, count int32) {
		out.changed = slider.Add(int(ranks[row]), count) || out.changed
	}, out.next); err != nil {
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
	// picks has the position in c.value of each row that awaits a flush. -1 is the last result that was flushed.
	picks []int32
	// rows and bytes bound a flush. With 0 bytes, each result is flushed alone.
	rows, bytes int
}

func (s *slidResults) next() error {
	value, full := &s.c.value, false
	if s.changed {
		if err := s.slider.AppendResult(value); err != nil {
			return err
		}
		s.changed, full = false, len(value.Data) >= s.bytes
	}
	s.picks = append(s.picks, int32(value.Len-1))
	if full || len(s.picks) == s.rows {
		return s.flush()
	}
	return nil
}

// flush stores the results. Rows share a result of variable width, because it may be large.
func (s *slidResults) flush() (err error) {
	c := s.c
	if s.result.Width() > 0 {
		s.changed, err = true, s.result.Append(&c.value, s.picks, len(s.picks))
	} else {
		c.shared, err = mem.Grow(c.acct, c.shared, len(s.picks))
		if err == nil {
			for _, pick := range s.picks {
				c.shared = append(c.shared, int32(s.result.Len())+pick)
			}
			err = s.result.Append(&c.value, nil, c.value.Len)
		}
	}
	aggregate.ResetVector(&c.value)
	s.picks = s.picks[:0]
	return cmp.Or(err, mem.Interrupted(c.acct))
}
