package shred

import (
	"errors"
	"math"
	"math/bits"

	"skein/internal/types/docpath"
)

// This file computes columns of a fixed width, and the codes of dictionaries, one field at a time.

// scatter moves the values of each field to the rows of a strip that have them.
func (r *Reader) scatter(in strip) (valid uint64, _ error) {
	at := in.from - r.from
	for i := range r.cursors {
		s, c := &r.plan.steps[i], &r.cursors[i]
		rows := c.present(s.field, in)
		if r.plan.path.As == docpath.AsPresence && !s.searches() {
			for valid |= rows; rows != 0; rows &= rows - 1 {
				r.out.data[at+bits.TrailingZeros64(rows)] = 1
			}
		}
		for rows != 0 {
			if !c.values.has(c.next) {
				if err := c.values.load(r.store, s.field.values, c.next, c.limit); err != nil {
					return 0, err
				}
			}
			some := c.loaded(rows)
			set, err := r.scatterLoaded(s, c, at, some)
			if err != nil {
				return 0, err
			}
			valid, rows, c.next = valid|set, rows&^some, c.next+bits.OnesCount64(some)
		}
	}
	return valid, nil
}

// scatterLoaded is scatter for the next values of a window. The rows are counted from a position in the output.
func (r *Reader) scatterLoaded(s *step, c *cursor, at int, rows uint64) (valid uint64, _ error) {
	out, w := &r.out, &c.values
	switch first := w.at(c.next); {
	case out.dict != nil:
		return r.scatterCodes(w, c.next, at, rows)
	case s.searches():
		return r.scatterFound(s, c, at, rows)
	case s.field.kind == docpath.Boolean:
		spread(out.data[at:], w.data[first:], w.stride, rows)
	case s.field.kind == docpath.Integer && r.plan.path.As == docpath.AsDouble:
		for i, left := c.next, rows; left != 0; i, left = i+1, left&(left-1) {
			out.words[at+bits.TrailingZeros64(left)] = int64(math.Float64bits(float64(w.word(i))))
		}
	default:
		spread(out.words[at:], w.words[first:], w.stride, rows)
	}
	return rows, nil
}

func spread[T any](dst, values []T, stride int, rows uint64) {
	const fewRuns = 6 // A run costs as much as about ten single values.
	if runs := bits.OnesCount64(rows &^ (rows << 1)); runs <= fewRuns && stride == 1 {
		for rows != 0 {
			first := bits.TrailingZeros64(rows)
			length := bits.TrailingZeros64(^(rows >> first))
			values = values[copy(dst[first:first+length], values[:length]):]
			rows &= rows + 1<<first // The carry clears the run.
		}
		return
	}
	for i := 0; rows != 0; i, rows = i+stride, rows&(rows-1) {
		dst[bits.TrailingZeros64(rows)] = values[i]
	}
}

func (r *Reader) scatterCodes(w *window, next, at int, rows uint64) (valid uint64, _ error) {
	switch {
	case w.codes != nil && w.vector.Dict.Len == r.out.dict.Len:
		spread(r.out.codes[at:], w.codes[w.at(next):], w.stride, rows)
	case !w.vector.Const:
		return 0, errors.New("the blocks of a path have different dictionaries")
	}
	for left := rows; left != 0 && w.vector.Valid != nil; next, left = next+1, left&(left-1) {
		if w.vector.IsNull(next - w.first) {
			rows &^= left & -left
		}
	}
	return rows, nil
}

func (r *Reader) scatterFound(s *step, c *cursor, at int, rows uint64) (valid uint64, _ error) {
	for i := c.next; rows != 0; i, rows = i+1, rows&(rows-1) {
		v, err := r.search(s, &c.values, i)
		if err != nil {
			return 0, err
		}
		if v.kind == 0 {
			continue
		}
		valid |= rows & -rows
		switch row := at + bits.TrailingZeros64(rows); r.plan.path.As {
		case docpath.AsBigInt:
			r.out.words[row] = v.number.digits
		case docpath.AsDouble:
			r.out.words[row] = v.number.double()
		case docpath.AsBool:
			r.out.data[row] = truth(v.text)
		default:
			r.out.data[row] = 1
		}
	}
	return valid, nil
}
