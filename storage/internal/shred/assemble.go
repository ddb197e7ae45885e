package shred

import (
	"errors"
	"math"
	"math/bits"
	"slices"

	"skein/internal/base/alloc"
	"skein/internal/types/docpath"
	"skein/internal/types/numeric"
)

// This file computes columns of text, one strip of rows at a time.

// startText begins an output of some rows.
func (r *Reader) startText(rows int) {
	const maxReserved = 256 << 20 // bounds what a malformed header can allocate
	p, out := r.plan, &r.out
	size := (p.assembled + p.copied) * rows / p.header.rows
	if rows < p.header.rows {
		size += size / 16 // These rows may be longer than the average.
	}
	if size = min(size, maxReserved); size > cap(out.data) {
		out.data = alloc.Uncleared[byte](size)
	}
	out.data, out.offsets = out.data[:0], append(slices.Grow(out.offsets[:0], rows+1), 0)
}

// assemble appends the text of the rows of a strip.
func (r *Reader) assemble(in strip) (valid uint64, _ error) {
	for row := range in.rows {
		r.lines[row] = r.lines[row][:0]
	}
	for i := range r.cursors {
		s, c := &r.plan.steps[i], &r.cursors[i]
		if rows := c.present(s.field, in); rows != 0 {
			written, err := r.write(s, c, in, rows)
			if err != nil {
				return 0, err
			}
			valid |= written
		}
	}
	out := &r.out
	for _, line := range r.lines[:in.rows] {
		out.data = append(out.data, line...)
		if len(line) == 0 && r.plan.path.As == docpath.AsNumeric {
			out.data = number{}.appendNumeric(out.data) // Numerics are fastest if even the NULLs have one size.
		}
		out.offsets = append(out.offsets, int32(len(out.data)))
	}
	if len(out.data) > math.MaxInt32 {
		return 0, errors.New("the documents of a segment exceed 2 GiB")
	}
	return valid, nil
}

func (n number) appendNumeric(dst []byte) []byte {
	return numeric.FromInt64(n.digits, n.scale).Append(dst)
}

// noTexts has empty values.
var noTexts = texts{data: make([]byte, shortText)}

// write takes a step for some rows of a strip, and returns those that it has given a value.
func (r *Reader) write(s *step, c *cursor, in strip, rows uint64) (written uint64, _ error) {
	if s.merged != none {
		remainder := &r.cursors[s.merged]
		remainder.noteStarts(&r.lines, rows&remainder.present(r.plan.steps[s.merged].field, in))
	}
	switch s.op {
	case writeFrame:
		r.lines.append(rows, &s.frame, &noTexts)
		return rows, nil
	case closeObject:
		r.lines.closeObjects(rows, &s.frame)
		return rows, nil
	}
	for rows != 0 {
		if !c.values.has(c.next) {
			if err := c.load(r.store, s.field); err != nil {
				return 0, err
			}
		}
		some := c.loaded(rows)
		set, err := r.writeLoaded(s, c, some)
		if err != nil {
			return 0, err
		}
		written, rows, c.next = written|set, rows&^some, c.next+bits.OnesCount64(some)
	}
	return written, nil
}

// writeLoaded is write for the next values of a window.
func (r *Reader) writeLoaded(s *step, c *cursor, rows uint64) (written uint64, _ error) {
	w, spans := &c.values, r.texts.spans[:bits.OnesCount64(rows)]
	switch s.op {
	case writeText:
		r.texts.data = w.data
		w.spans(spans, c.next)
	case writeBoolean:
		r.texts.data = booleanTexts.data
		for i := range spans {
			spans[i] = booleanTexts.spans[w.boolean(c.next+i)&1]
		}
	case writeInteger:
		r.texts.data = r.digits[:]
		r.digits.format(spans, w.words[w.at(c.next):], w.stride)
	default:
		return r.writeEach(s, c, rows)
	}
	r.lines.append(rows, &s.frame, &r.texts)
	return rows, nil
}

var booleanTexts = texts{append([]byte("falsetrue"), noTexts.data...), [stripRows]span{{0, 5}, {5, 9}}}

// writeEach is writeLoaded for the steps that take a call for each row.
func (r *Reader) writeEach(s *step, c *cursor, rows uint64) (written uint64, err error) {
	written = rows
	for i := c.next; rows != 0 && err == nil; i, rows = i+1, rows&(rows-1) {
		row := bits.TrailingZeros64(rows)
		dst := append(r.lines[row], s.frame.before...)
		switch s.op {
		case writeEscaped:
			dst = appendQuoted(dst, c.values.text(i))
		case writeDecimal:
			dst = c.number(s.field, i).appendDecimal(dst)
		case writeNumeric:
			dst = c.number(s.field, i).appendNumeric(dst)
		case mergeRemainder:
			dst, err = r.merge(dst, c.values.text(i), c.starts[row])
			c.starts[row] = c.starts[row][:0]
		default:
			var v found
			if v, err = r.search(s, &c.values, i); v.kind == 0 {
				written &^= 1 << row
			}
			dst = v.appendAs(dst, r.plan.path.As)
		}
		r.lines[row] = append(dst, s.frame.after[:s.frame.afterSize]...)
	}
	return written, err
}

// merge inserts the members of a remainder among those that dst ends with. The last of their starts is the end of dst.
func (r *Reader) merge(dst, remainder []byte, starts []int) ([]byte, error) {
	first, sizes := starts[0], starts[:len(starts)-1]
	if first <= 0 || first > len(dst) || dst[first-1] != '{' {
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
