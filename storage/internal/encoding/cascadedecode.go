package encoding

import (
	"encoding/binary"

	"skein/internal/base/simd"
)

// integers reads a cascade of n values, and returns those in [from, to) in the reader's memory.
func (r *blockReader) integers(n, from, to int) []int64 {
	out := r.take(to - from)
	r.cascade(out, n, from, 0)
	return out
}

// cascade reads a cascade of n values, and sets out to those from a row on.
func (r *blockReader) cascade(out []int64, n, from, depth int) {
	head := r.bytes(1)
	if depth > maxDepth {
		r.fail("integers are nested too deeply")
	}
	if r.err != nil {
		return
	}
	defer r.release(r.used)
	switch method(head[0]) {
	case byPacking:
		readPacked(r, out, n, from)
	case bySequence:
		noteRead(readSequence)
		first, step := r.varint(), r.varint()
		first += int64(from) * step
		for i := range out {
			out[i], first = first, first+step
		}
	case byFactor:
		noteRead(readFactor)
		base, factor := r.varint(), r.varint()
		r.cascade(out, n, from, depth+1)
		for i, quotient := range out {
			out[i] = base + quotient*factor
		}
	case byDifferences:
		r.differences(out, n, from, depth+1)
	case byRuns:
		r.runs(out, n, from, depth+1)
	case byExceptions:
		r.exceptions(out, n, from, depth+1)
	default:
		r.fail("unknown method %d of integers", head[0])
	}
}

// readPacked reads what AppendPacked wrote for n values, and sets out to those from a row on.
func readPacked[T packable](r *blockReader, out []T, n, from int) {
	heads := r.bytes((n + FrameRows - 1) / FrameRows * 9)
	for f := range len(heads) / 9 {
		base, width, err := frameHead(heads, f)
		rows := min(FrameRows, n-f*FrameRows)
		size := blockBytes(rows, width)
		if err != nil || size+packSlack > len(r.src) {
			r.fail("frame %d of packed integers is malformed", f)
			return
		}
		row := from - f*FrameRows
		for ; row%8 != 0 && row < rows && len(out) > 0; row, from, out = row+1, from+1, out[1:] {
			bit := uint(row) * width
			out[0] = T(base + int64(binary.LittleEndian.Uint64(r.src[bit/8:])>>(bit%8)&(1<<width-1)))
		}
		if count := min(len(out), rows-row); count > 0 {
			unpackBlock(out[:count], r.src[row/8*int(width):], base, width)
			from, out = from+count, out[count:]
		}
		r.src = r.src[size:]
	}
	r.bytes(packSlack)
}

func (r *blockReader) differences(out []int64, n, from, depth int) {
	noteRead(readDifferences)
	start, sum := from/anchorRows*anchorRows, int64(0)
	for row := 0; row < n && r.err == nil; row += anchorRows {
		if step := r.varint(); row <= start {
			sum += step
		}
	}
	values := out
	if start < from {
		values = r.take(from - start + len(out))
	}
	if r.cascade(values, n, start, depth); len(values) == 0 {
		return
	}
	values[0] = 0
	for i, difference := range values {
		sum += difference
		values[i] = sum
	}
	if start < from {
		copy(out, values[from-start:])
	}
}

func (r *blockReader) runs(out []int64, n, from, depth int) {
	noteRead(readRuns)
	lengths := r.take(r.count(n))
	count, first := len(lengths), 0
	if r.cascade(lengths, count, 0, depth); len(out) < n {
		if r.sum(lengths) != n {
			r.fail("the lengths of %d runs do not add up to %d integers", count, n)
			return
		}
		first, lengths = clipRuns(lengths, int64(from), int64(len(out)))
	}
	values := r.take(len(lengths))
	if r.cascade(values, count, first, depth); !simd.ExpandRuns(out, lengths, values) {
		r.fail("the lengths of %d runs do not add up to %d integers", count, n)
	}
}

// clipRuns shortens the runs to some rows after skipped ones. It returns the runs that remain, and the position of the first.
func clipRuns(lengths []int64, skipped, rows int64) (first int, _ []int64) {
	for ; first < len(lengths) && 0 < lengths[first] && lengths[first] <= skipped; first++ {
		skipped -= lengths[first]
	}
	end := first
	for ; end < len(lengths) && rows > 0; end++ {
		lengths[end], skipped = min(lengths[end]-skipped, rows), 0
		rows -= lengths[end]
	}
	return first, lengths[first:end]
}

func (r *blockReader) exceptions(out []int64, n, from, depth int) {
	noteRead(readExceptions)
	count := r.count(n)
	r.cascade(out, n, from, depth)
	rows, values := r.take(count), r.take(count)
	r.cascade(rows, count, 0, depth)
	r.cascade(values, count, 0, depth)
	for i, row := range rows {
		if at := uint64(row - int64(from)); at < uint64(len(out)) {
			out[at] = values[i]
		}
	}
}
