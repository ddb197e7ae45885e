package window

import (
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
)

// presentRows numbers the rows whose argument is not NULL. With IGNORE NULLS a function counts
// in these numbers, so its cost does not depend on the NULLs that it skips.
type presentRows struct {
	rows   []int32 // by number
	before []int32 // by row, and for the end: how many of them precede it
}

// presentRows returns nil if the function respects NULLs.
func (c *windowCall) presentRows(p *partition) (_ *presentRows, err error) {
	if !c.call.IgnoreNulls {
		return nil, nil
	}
	r, values := &presentRows{}, p.w.store.Cols[c.call.Args[0]]
	r.rows, err = mem.Grow(c.acct, r.rows, p.w.ready)
	if err != nil {
		return nil, err
	}
	r.before, err = mem.Grow(c.acct, r.before, p.w.ready+1)
	if err != nil {
		return nil, err
	}
	r.before = append(r.before, 0)
	return r, mem.InChunks(c.acct, p.w.iota[:p.w.ready], func(_ int, rows []int32) {
		for _, row := range rows {
			if !values.IsNull(int(row)) {
				r.rows = append(r.rows, row)
			}
			r.before = append(r.before, int32(len(r.rows)))
		}
	})
}

func (r *presentRows) free(acct *mem.Account) {
	if r != nil {
		r.rows, r.before = mem.Free(acct, r.rows), mem.Free(acct, r.before)
	}
}

// shift returns the row that is offset values away from a row, in any partition, or -1.
func (r *presentRows) shift(row int, offset int64) int64 {
	number := int64(r.before[row]) + offset
	if offset > 0 {
		number = int64(r.before[row+1]) + offset - 1
	}
	if uint64(number) >= uint64(len(r.rows)) {
		return -1
	}
	return int64(r.rows[number])
}

// renumber turns spans of rows into spans of numbers, in place, and drops the empty ones.
func (r *presentRows) renumber(spans []aggregate.Span) []aggregate.Span {
	kept := spans[:0]
	for _, s := range spans {
		if start, end := r.before[s.Start], r.before[s.End]; start < end {
			kept = append(kept, aggregate.Span{Start: int(start), End: int(end)})
		}
	}
	return kept
}
