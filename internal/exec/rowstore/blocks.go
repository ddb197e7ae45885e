package rowstore

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// This file supports rows that are kept in a series of small, preallocated stores, called blocks. The stores must not
// pack integers.

// FitsBlocks reports whether the functions in this file handle a physical type.
func FitsBlocks(dt arrow.DataType) bool {
	return columnar.Width(dt) > 0 || coltype.LayoutOf(dt) == coltype.Bytes
}

// Successor returns an empty store for the rows that follow those of s, with room for n rows
// like them. The stores share their dictionaries, so only one goroutine may append to them.
func (s *Store) Successor(n int) (_ *Store, err error) {
	next := s.CloneEmpty()
	for i, c := range s.Cols {
		to := next.Cols[i]
		switch to.keepsConstant = c.keepsConstant; {
		case c.IsConstant():
		case c.width > 0:
			to.fixed, err = mem.Grow(c.acct, to.fixed, n*c.width)
		case c.dict != nil:
			to.dict = &dictColumn{dictionary: c.dict.dictionary}
			to.dict.codes, err = mem.Grow(c.acct, to.dict.codes, n)
		default:
			to.ends, err = mem.Grow(c.acct, to.ends, n)
			if err == nil {
				size := min(len(c.data)*n/max(c.n, 1), threshold.BatchBytes.Int()) // Short strings may follow long ones.
				to.data, err = mem.Grow(c.acct, to.data, size+size/8)
			}
		}
		if err != nil {
			next.Free()
			return nil, err
		}
	}
	return next, nil
}

// Reorderer permutes stored rows in place. The zero value is ready for use. Its memory is that of
// one column of the rows that it has permuted at once.
type Reorderer struct {
	bytes []byte
	ends  []int64
}

// Reorder moves row lo+order[i] to lo+i. order must be a permutation.
func (r *Reorderer) Reorder(s *Store, lo int, order []int32) {
	n := len(order)
	for _, c := range s.Cols {
		if c.IsConstant() {
			continue
		}
		if c.valid != nil {
			size := (n + 7) / 8
			r.bytes = mem.ReuseBytes(r.bytes, 2*size)
			old, moved := r.bytes[:size], r.bytes[size:]
			columnar.CopyBits(old, 0, c.valid, lo, n)
			bitmap.Gather(moved, 0, old, order)
			columnar.CopyBits(c.valid, lo, moved, 0, n)
		}
		switch {
		case c.width > 0:
			r.fixed(c.fixed[lo*c.width:][:n*c.width], c.width, order)
		case c.dict != nil:
			r.fixed(columnar.Bytes(c.dict.codes[lo:lo+n]), 4, order)
		default:
			r.text(c, lo, order)
		}
	}
}

func (r *Reorderer) fixed(values []byte, width int, order []int32) {
	r.bytes = mem.ReuseBytes(r.bytes, len(values))
	copy(r.bytes, values)
	copyFixed(values, &columnar.Vector{Data: r.bytes}, order, len(order), width)
}

func (r *Reorderer) text(c *Column, lo int, order []int32) {
	start, end, ends := c.startOf(lo), c.startOf(lo+len(order)), c.ends[lo:][:len(order)]
	r.bytes = mem.ReuseBytes(r.bytes, int(end-start))
	copy(r.bytes, c.data[start:end])
	r.ends = append(append(r.ends[:0], start), ends...)
	old, oldEnds, data := r.bytes, r.ends, c.data[:end:end]
	at := start
	for i, row := range order {
		s := old[oldEnds[row]-start : oldEnds[row+1]-start]
		copyString(data[at:], s)
		at += int64(len(s))
		ends[i] = at
	}
}

// AppendRange copies rows [lo, hi) of a store with the same columns. It only reads that store,
// to which nothing may be appended any more.
func (s *Store) AppendRange(from *Store, lo, hi int) error {
	if lo == hi {
		return nil
	}
	for i, c := range s.Cols {
		if err := c.appendRange(from.Cols[i], lo, hi); err != nil {
			return err
		}
	}
	s.n += hi - lo
	return nil
}

var notConstant columnar.Vector

func (c *Column) appendRange(from *Column, lo, hi int) (err error) {
	n := hi - lo
	if from.IsConstant() {
		return c.Append(from.constant, nil, n)
	}
	if c.constant != nil {
		_, err = c.appendConstant(&notConstant, n)
	} else if c.dict != nil && from.dict == nil {
		err = c.expandText()
	} else if c.dict == nil && from.dict != nil && c.n == 0 && !c.plain {
		c.dict = newDictColumn(c.typ)
	}
	if err == nil && (c.valid != nil || from.valid != nil) {
		if err = c.growValidity(n); err == nil && from.valid == nil {
			vec.FillBits(c.valid, c.n, c.n+n)
		} else if err == nil {
			columnar.CopyBits(c.valid, c.n, from.valid, lo, n)
		}
	}
	switch {
	case err != nil:
	case c.width > 0:
		c.fixed, err = mem.Grow(c.acct, c.fixed, n*c.width)
		if err == nil {
			c.fixed = append(c.fixed, from.fixed[lo*c.width:hi*c.width]...)
		}
	case c.dict != nil:
		c.dict.codes, err = mem.Grow(c.acct, c.dict.codes, n)
		if err == nil {
			gather(c.dict.codes[c.n:c.n+n], c.translation(from.dict.dictionary), from.dict.codes[lo:hi])
			c.dict.codes = c.dict.codes[:c.n+n]
		}
	default:
		err = c.appendTextRange(from, lo, hi)
	}
	c.n += n
	return err
}

// translation returns the column's code for each code of another dictionary.
func (c *Column) translation(from *dictionary) []int32 {
	d := c.dict
	codes, ok := d.translations[from]
	if ok {
		return codes
	}
	codes = make([]int32, max(from.pool.Len, 1))
	for i := range from.pool.Len {
		codes[i] = d.code(from.pool.BytesAt(i), c.acct)
	}
	if d.translations == nil {
		d.translations = map[*dictionary][]int32{}
	}
	d.translations[from] = codes
	mem.Charge(c.acct, int64(4*len(codes)))
	d.bytes += int64(4 * len(codes))
	return codes
}

func (c *Column) appendTextRange(from *Column, lo, hi int) (err error) {
	c.ends, err = mem.Grow(c.acct, c.ends, hi-lo)
	if err != nil {
		return err
	}
	c.data, err = mem.Grow(c.acct, c.data, from.RangeBytes(lo, hi))
	if err != nil {
		return err
	}
	if from.dict != nil {
		for row := lo; row < hi; row++ {
			c.data = append(c.data, from.BytesAt(row)...)
			c.ends = append(c.ends, int64(len(c.data)))
		}
		return nil
	}
	start := from.startOf(lo)
	shift, ends := int64(len(c.data))-start, c.ends[len(c.ends):][:hi-lo]
	for i, end := range from.ends[lo:hi] {
		ends[i] = end + shift
	}
	c.data, c.ends = append(c.data, from.data[start:from.ends[hi-1]]...), c.ends[:len(c.ends)+hi-lo]
	return nil
}

// Strings returns the bytes of a text column without a dictionary, and the end of each value in them.
func (c *Column) Strings() (data []byte, ends []int64) { return c.data, c.ends }
