package rowstore

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Run is the rows [Lo, Hi).
type Run struct{ Lo, Hi int32 }

// GatherRuns is Gather for runs that have n rows together. Several goroutines may call it.
func (c *Column) GatherRuns(runs []Run, n int, out *columnar.Vector) {
	if c.IsConstant() {
		c.gatherConstant(n, out)
		return
	}
	if c.width == 0 && !c.isText() {
		rows := make([]int32, 0, n)
		for _, r := range runs {
			rows = vec.AppendRange(rows, int(r.Lo), int(r.Hi))
		}
		c.Gather(rows, out)
		return
	}
	codes, valid := out.Codes, out.Valid
	out.Type, out.Len, out.Const, out.Dict, out.Codes, out.Valid = c.typ, n, false, nil, nil, nil
	if c.valid != nil {
		out.Valid = gatherBitRuns(mem.ReuseBytes(valid, n/8+8), c.valid, runs)[:(n+7)/8]
	}
	switch {
	case c.width > 0:
		prefetchRuns(c.fixed, runs, func(row int32) int { return int(row) * c.width })
		out.Data = mem.ReuseBytes(out.Data, n*c.width)[:0]
		for _, r := range runs {
			out.Data = append(out.Data, c.fixed[int(r.Lo)*c.width:int(r.Hi)*c.width]...)
		}
	case c.dict != nil:
		prefetchRuns(columnar.Bytes(c.dict.codes), runs, func(row int32) int { return 4 * int(row) })
		out.Dict, out.Codes = c.dict.pool, vec.Resize(codes, n)[:0]
		for _, r := range runs {
			out.Codes = append(out.Codes, c.dict.codes[r.Lo:r.Hi]...)
		}
	default:
		prefetchRuns(columnar.Bytes(c.ends), runs, func(row int32) int { return 8 * int(row) })
		prefetchRuns(c.data, runs, func(row int32) int { return int(c.startOf(int(row))) })
		out.Offsets, out.Data = append(slices.Grow(out.Offsets[:0], n+1), 0)[:n+1], out.Data[:0]
		offsets := out.Offsets[1:]
		for _, r := range runs {
			start, ends := c.startOf(int(r.Lo)), c.ends[r.Lo:r.Hi]
			shift, part := int64(len(out.Data))-start, offsets[:len(ends)]
			for i, end := range ends {
				part[i] = int32(end + shift)
			}
			offsets, out.Data = offsets[len(ends):], append(out.Data, c.data[start:c.startOf(int(r.Hi))]...)
		}
	}
}

// prefetchRuns loads the bytes of short runs into the cache, given where a row starts in data. The processor foresees only
// long ones, so the copy of each would wait for memory.
func prefetchRuns(data []byte, runs []Run, startOf func(row int32) int) {
	const line, longRun = 64, 2 << 10
	if len(data) > math.MaxInt32 {
		return
	}
	var buffer [512]int32
	places := buffer[:0]
	for _, r := range runs {
		if len(places)+longRun/line > len(buffer) {
			simd.PrefetchWhole(data, places)
			places = places[:0]
		}
		from := startOf(r.Lo) &^ (line - 1)
		for at, to := from, min(startOf(r.Hi), from+longRun); at < to; at += line {
			places = append(places, int32(at))
		}
	}
	simd.PrefetchWhole(data, places)
}

// gatherBitRuns copies runs of bits to out, which has 8 bytes of room from the byte of the last one on.
func gatherBitRuns(out, bits []byte, runs []Run) []byte {
	const step = 56
	var at uint
	var pending uint64 // the bits of the byte at at
	for _, r := range runs {
		for from, to := uint(r.Lo), uint(r.Hi); from < to; from += step {
			var word [8]byte
			if source := bits[from/8:]; len(source) >= 8 {
				word = [8]byte(source)
			} else {
				copy(word[:], source)
			}
			n := min(step, to-from)
			pending |= binary.LittleEndian.Uint64(word[:]) >> (from % 8) & (1<<n - 1) << (at % 8)
			binary.LittleEndian.PutUint64(out[at/8:], pending)
			pending, at = pending>>((at%8+n)&^7), at+n
		}
	}
	return out
}

// Extrapolate reserves memory for a total of rows rows, assuming that they resemble the stored ones.
func (s *Store) Extrapolate(rows int) error {
	var err error
	for _, c := range s.Cols {
		err = cmp.Or(err, scale(c.acct, &c.fixed, rows, s.n), scale(c.acct, &c.ends, rows, s.n), scale(c.acct, &c.data, rows+rows/16, s.n))
		if err == nil && c.dict != nil {
			err = scale(c.acct, &c.dict.codes, rows, s.n)
		}
	}
	return err
}

// scale gives s the capacity for to/from times its length.
func scale[T any](acct *mem.Account, s *[]T, to, from int) (err error) {
	*s, err = mem.Grow(acct, *s, len(*s)*to/from-len(*s))
	return err
}
