package shred

import (
	"errors"
	"math"
	"math/bits"
	"slices"
	"strconv"

	"skein/internal/base/alloc"
	"skein/internal/base/numeric"
	"skein/internal/docpath"
)

// This file computes columns of text, one row at a time.

// startText begins an output of some rows.
func (r *Reader) startText(rows int) {
	const maxReserved = 256 << 20 // bounds what a malformed header can allocate
	p, out := r.plan, &r.out
	size := (p.assembled + p.copied) * rows / p.header.rows
	if rows < p.header.rows {
		size += size / 16 // These rows may be longer than the average.
	}
	if size = min(size, maxReserved) + 2*shortText; size > cap(out.data) {
		out.data = alloc.Uncleared[byte](size)
	}
	out.data, out.offsets = out.data[:0], append(slices.Grow(out.offsets[:0], rows+1), 0)
}

// listSteps returns bitmaps of steps, one after another: first those that all rows of a strip take, and then the further
// ones of each row. A row thus pays nothing for the fields that it lacks. It also returns the rows that certainly have a value.
func (r *Reader) listSteps(in strip) (common, own []uint64, valid uint64) {
	words := (len(r.cursors) + 63) / 64
	r.agenda = zeroed(r.agenda, words*(1+in.rows))
	common, own = r.agenda[:words], r.agenda[words:]
	for i := range r.cursors {
		s := &r.plan.steps[i]
		rows := r.cursors[i].present(s.field, in)
		if !s.member && !s.searches() {
			valid |= rows
		}
		if rows == in.all() {
			common[i/64] |= 1 << (i % 64)
			continue
		}
		for ; rows != 0; rows &= rows - 1 {
			own[bits.TrailingZeros64(rows)*words+i/64] |= 1 << (i % 64)
		}
	}
	return common, own, valid
}

// assemble appends the text of the rows of a strip.
func (r *Reader) assemble(in strip) (valid uint64, err error) {
	common, own, valid := r.listSteps(in)
	out := &r.out
	for row := range in.rows {
		for word, steps := range common {
			hit, err := r.takeSteps(64*word, steps|own[row*len(common)+word])
			if err != nil {
				return 0, err
			}
			if hit {
				valid |= 1 << row
			}
		}
		if r.plan.path.As == docpath.AsNumeric && valid&(1<<row) == 0 {
			out.data = number{}.appendNumeric(out.data) // Numerics are fastest if all have one size.
		}
		if len(out.data) > math.MaxInt32 {
			return 0, errors.New("the documents of a segment exceed 2 GiB")
		}
		out.offsets = append(out.offsets, int32(len(out.data)))
	}
	return valid, nil
}

func (n number) appendNumeric(dst []byte) []byte {
	return numeric.FromInt64(n.digits, n.scale).Append(dst)
}

// takeSteps takes a set of steps, counted from first, for the next row. It reports whether a search has found a value.
// A separator follows each member of an object, and closing the object removes the last one.
func (r *Reader) takeSteps(first int, set uint64) (hit bool, err error) {
	dst, steps, cursors := r.out.data, r.plan.steps[first:], r.cursors[first:]
	for ; set != 0; set &= set - 1 {
		s, c := &steps[bits.TrailingZeros64(set)], &cursors[bits.TrailingZeros64(set)]
		i, w := c.next, &c.values
		if !w.has(i) && s.field.values != none {
			if err := c.load(r.store, s.field); err != nil {
				return false, err
			}
		}
		if c.next++; s.merged != none {
			r.cursors[s.merged].starts = append(r.cursors[s.merged].starts, len(dst))
		}
		switch dst = appendText(dst, s.label, 0, s.labelSize); s.op {
		case writeString:
			from, to := w.span(i)
			dst = append(appendText(dst, w.data, from, to), '"')
		case writeText:
			from, to := w.span(i)
			dst = appendText(dst, w.data, from, to)
		case writeEscaped:
			dst = appendQuoted(dst, w.text(i))
		case writeInteger:
			dst = strconv.AppendInt(dst, w.word(i), 10)
		case writeDecimal:
			dst = c.number(s.field, i).appendDecimal(dst)
		case writeBoolean:
			dst = strconv.AppendBool(dst, w.boolean(i) != 0)
		case writeNull:
			dst = append(dst, "null"...)
		case writeNumeric:
			dst = c.number(s.field, i).appendNumeric(dst)
		case openObject:
			dst, c.starts = append(dst, '{'), c.starts[:0]
			continue
		case closeObject:
			if dst[len(dst)-1] != '{' {
				dst = dst[:len(dst)-len(separator)]
			}
			dst = append(dst, '}')
		case mergeRemainder:
			if dst, err = r.merge(dst, w.text(i), &r.cursors[s.merged]); err != nil {
				return false, err
			}
			continue
		default:
			v, err := r.search(s, w, i)
			if err != nil {
				return false, err
			}
			dst, hit = v.appendAs(dst, r.plan.path.As), hit || v.kind != 0
		}
		if s.member {
			dst = append(dst, separator[0], separator[1])
		}
	}
	r.out.data = dst
	return hit, nil
}

// merge inserts the members of a remainder among those that dst ends with. The object's last start is the end of dst.
func (r *Reader) merge(dst, remainder []byte, object *cursor) ([]byte, error) {
	starts := object.starts
	first, sizes := starts[0], starts[:len(starts)-1]
	inRow := int(r.out.offsets[len(r.out.offsets)-1]) < first && first <= len(dst)
	if object.starts = starts[:0]; !inRow || dst[first-1] != '{' {
		return dst, errRemainder
	}
	for i := range sizes {
		sizes[i] = starts[i+1] - starts[i]
	}
	r.members = append(r.members[:0], dst[first:]...)
	return appendMerged(dst[:first], remainder, r.members, sizes)
}

func (v found) appendAs(dst []byte, form docpath.Form) []byte {
	switch {
	case v.kind == 0:
		return dst
	case form == docpath.AsNumeric:
		return v.number.appendNumeric(dst)
	case form == docpath.AsText && v.kind == docpath.String:
		return appendUnquoted(dst, v.text)
	}
	return append(dst, v.text...)
}
