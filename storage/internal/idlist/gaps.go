package idlist

import (
	"encoding/binary"
	"errors"
	"math/bits"
)

// Sorting leaves the ids of each key in ascending order, with random gaps between them. A cascade packs those gaps to the width
// of the largest. A Rice code gives a gap about a bit more than the width of the mean, and is slower to decode.
//
// A gap counts the ids between one id and the next. It wraps around at the end of the frame's zone, so the step to the next key is a
// gap like any other. The stream has its least significant bits first:
//
//	group  a width k in 5 bits, then up to 32 gaps
//	gap    gap>>k zeros, a one, and the low k bits
//	end    7 bytes of padding, so that each gap is read with one load
const (
	groupGaps = 32
	widthBits = 5
	// maxSpan and maxZeros keep a gap within the 57 bits that one load holds at any offset.
	maxSpan  = 1 << (1<<widthBits - 1)
	maxZeros = 24
	padding  = 7
)

var errGaps = errors.New("the gaps between the ids are malformed")

// span returns the number of ids in a zone, and whether their gaps can be encoded.
func (z Zone) span() (n uint64, fits bool) { return z.Max - z.Min + 1, z.Max-z.Min < maxSpan }

// appendGaps appends the code of the ids of a frame, whose zone must fit.
func appendGaps(dst []byte, ids []int64, z Zone) []byte {
	span, _ := z.span()
	w := bitWriter{dst: dst}
	var group [groupGaps]uint64
	next := uint64(0) // the offset in the zone that a gap of 0 leads to
	for len(ids) > 0 {
		gaps := group[:min(len(ids), groupGaps)]
		for i := range gaps {
			offset := uint64(ids[i]) - z.Min
			gaps[i] = offset - next
			if offset < next {
				gaps[i] += span
			}
			next = offset + 1
		}
		k := bestWidth(gaps)
		w.put(uint64(k), widthBits)
		for _, gap := range gaps {
			zeros := int(gap >> k)
			w.put((gap&(1<<k-1)<<1|1)<<zeros, zeros+1+k)
		}
		ids = ids[len(gaps):]
	}
	return w.finish()
}

// bestWidth returns the width that gives a group its shortest code, with at most maxZeros in a gap.
func bestWidth(gaps []uint64) int {
	var sum, largest uint64
	for _, gap := range gaps {
		sum, largest = sum+gap, max(largest, gap)
	}
	k := max(bits.Len64(sum/uint64(len(gaps)))-2, 0)
	for largest>>k > maxZeros {
		k++
	}
	for zeros := countZeros(gaps, k); ; k++ {
		fewer := countZeros(gaps, k+1)
		if zeros-fewer <= uint64(len(gaps)) { // Another bit for each gap would not pay.
			return k
		}
		zeros = fewer
	}
}

func countZeros(gaps []uint64, k int) (n uint64) {
	for _, gap := range gaps {
		n += gap >> k
	}
	return n
}

// decodeGaps fills dst with the ids of a frame from a position on.
func decodeGaps(dst []int64, src []byte, z Zone, from int) error {
	span, fits := z.span()
	if !fits {
		return errGaps
	}
	var at, k uint // in bits
	next := uint64(0)
	for i := range from + len(dst) {
		if i%groupGaps == 0 {
			k = uint(load(src, at)) % (1 << widthBits)
			at += widthBits
		}
		word := load(src, at)
		zeros := uint(bits.TrailingZeros64(word))
		at += zeros + 1 + k
		next += uint64(zeros)<<k | word>>((zeros+1)&63)&(1<<k-1)
		if next >= span {
			next -= span
		}
		if zeros > maxZeros || next >= span {
			return errGaps
		}
		if i >= from {
			dst[i-from] = int64(z.Min + next)
		}
		next++
	}
	return nil
}

// load returns at least 57 bits from a position on, or 0 beyond the stream.
func load(src []byte, at uint) uint64 {
	if at/8+8 > uint(len(src)) {
		return 0
	}
	return binary.LittleEndian.Uint64(src[at/8:]) >> (at % 8)
}

type bitWriter struct {
	dst     []byte
	pending uint64
	bits    int // of pending, below 8
}

// put appends a value of up to 56 bits.
func (w *bitWriter) put(value uint64, width int) {
	w.pending |= value << w.bits
	w.bits += width
	whole := w.bits / 8
	w.dst = binary.LittleEndian.AppendUint64(w.dst, w.pending)[:len(w.dst)+whole]
	w.pending >>= 8 * whole
	w.bits %= 8
}

func (w *bitWriter) finish() []byte {
	return append(append(w.dst, byte(w.pending)), make([]byte, padding)...)
}
