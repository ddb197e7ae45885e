package parquetread

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"skein/internal/base/simd"
)

// grow extends s by n elements of any value.
func grow[T any](s []T, n int) []T { return slices.Grow(s, n)[:len(s)+n] }

func fill[T any](s []T, value T) {
	if len(s) > 0 {
		s[0] = value
		for n := 1; n < len(s); n *= 2 {
			copy(s[n:], s[:n])
		}
	}
}

// unpack reads len(dst) numbers of width bits each from src, starting at number first.
// The caller checks that src holds them.
func unpack[T uint8 | int32 | int64](dst []T, src []byte, first, width int) {
	mask := uint64(1)<<width - 1
	bit := first * width
	for ; len(dst) > 0 && bit&7 != 0; dst, bit = dst[1:], bit+width {
		dst[0] = T(bitsAt(src, bit) & mask)
	}
	// Eight numbers take width bytes.
	at, w := bit>>3, uint(width)&63
	done := simd.Unpack(dst, src[min(at, len(src)):], 0, uint(width))
	dst, at = dst[done:], at+done/8*width
	switch {
	case width <= 8:
		for ; len(dst) >= 8 && at+8 <= len(src); dst, at = dst[8:], at+width {
			x := binary.LittleEndian.Uint64(src[at:])
			unpack4((*[4]T)(dst), x, mask, w)
			unpack4((*[4]T)(dst[4:]), x>>(4*w&63), mask, w)
		}
	case width <= 16:
		for ; len(dst) >= 8 && at+16 <= len(src); dst, at = dst[8:], at+width {
			unpack4((*[4]T)(dst), binary.LittleEndian.Uint64(src[at:]), mask, w)
			unpack4((*[4]T)(dst[4:]), binary.LittleEndian.Uint64(src[at+width/2:])>>(w&1*4), mask, w)
		}
	}
	bit = at << 3
	for i := range dst {
		if width <= 56 && bit>>3+8 <= len(src) {
			dst[i] = T(binary.LittleEndian.Uint64(src[bit>>3:]) >> (bit & 7) & mask)
		} else {
			dst[i] = T(bitsAt(src, bit) & mask)
		}
		bit += width
	}
}

func unpack4[T uint8 | int32 | int64](dst *[4]T, x, mask uint64, w uint) {
	w &= 63
	dst[0], dst[1], dst[2], dst[3] = T(x&mask), T(x>>w&mask), T(x>>w>>w&mask), T(x>>w>>w>>w&mask)
}

// bitsAt returns the 64 bits from a bit position on. Bits beyond src are 0.
func bitsAt(src []byte, bit int) uint64 {
	var p [9]byte
	copy(p[:], src[bit>>3:])
	return binary.LittleEndian.Uint64(p[:])>>(bit&7) | uint64(p[8])<<(64-bit&7)
}

// hybrid decodes the mix of run-length encoding and bit packing that holds levels,
// dictionary codes and booleans.
type hybrid[T uint8 | int32] struct {
	data  []byte
	width int
	// The current run.
	left   int
	value  T
	packed []byte // nil for a repeated value
	next   int    // position in packed
}

func (h *hybrid[T]) read(dst []T) error {
	for len(dst) > 0 {
		if h.left == 0 {
			if err := h.startRun(); err != nil {
				return err
			}
		}
		n := min(h.left, len(dst))
		if h.packed == nil {
			fill(dst[:n], h.value)
		} else {
			unpack(dst[:n], h.packed, h.next, h.width)
			h.next += n
		}
		h.left -= n
		dst = dst[n:]
	}
	return nil
}

func (h *hybrid[T]) startRun() error {
	header, n := binary.Uvarint(h.data)
	if n <= 0 || header > math.MaxUint32 {
		return errTruncated
	}
	h.data, h.left, h.packed = h.data[n:], int(header>>1), nil
	if header&1 == 0 {
		size := (h.width + 7) / 8
		if size > len(h.data) {
			return errTruncated
		}
		h.value, h.data = T(bitsAt(h.data[:size], 0)), h.data[size:]
		return nil
	}
	size := min(h.left*h.width, len(h.data)) // Some writers cut the last run short.
	h.left *= 8
	if h.width > 0 {
		h.left = size * 8 / h.width
	}
	h.packed, h.next, h.data = h.data, 0, h.data[size:]
	return nil
}

// delta decodes DELTA_BINARY_PACKED.
type delta struct {
	data               []byte // after the current miniblock
	perMiniblock, mini int    // values in a miniblock, miniblocks in a block
	left               int    // values of the whole stream
	last               int64
	started            bool
	minimum            int64
	widths             []byte // of the block's remaining miniblocks
	packed             []byte // the current miniblock
	width, next        int
}

var errDelta = errors.New("the delta encoding is malformed")

// newDelta starts to decode at most limit numbers.
func newDelta(data []byte, limit int) (delta, error) {
	t := thrift{data: data}
	block, mini, total, first := t.uvarint(), t.uvarint(), t.uvarint(), unzigzag(t.uvarint())
	if t.err != nil || mini == 0 || block == 0 || block > math.MaxInt32 || mini > block || block%(8*mini) != 0 || total > uint64(limit) {
		return delta{}, errDelta
	}
	per := int(block / mini)
	return delta{data: t.data, perMiniblock: per, mini: int(mini), left: int(total), last: first, next: per}, nil
}

// read decodes numbers. Those of a 32-bit column are right in their low bits.
func (d *delta) read(dst []int64) error {
	if len(dst) > d.left {
		return errTruncated
	}
	if !d.started && len(dst) > 0 {
		dst[0], d.started = d.last, true
		dst, d.left = dst[1:], d.left-1
	}
	for len(dst) > 0 {
		if d.next == d.perMiniblock {
			if err := d.startMiniblock(); err != nil {
				return err
			}
		}
		part := dst[:min(len(dst), d.perMiniblock-d.next)]
		unpack(part, d.packed, d.next, d.width)
		last, minimum := d.last, d.minimum
		for i, x := range part {
			last += minimum + x
			part[i] = last
		}
		d.last, d.next, d.left, dst = last, d.next+len(part), d.left-len(part), dst[len(part):]
	}
	return nil
}

func (d *delta) startMiniblock() error {
	if len(d.widths) == 0 {
		t := thrift{data: d.data}
		d.minimum, d.widths = unzigzag(t.uvarint()), t.take(uint64(d.mini))
		d.data = t.data
		if t.err != nil {
			return t.err
		}
	}
	d.width, d.widths, d.next = int(d.widths[0]), d.widths[1:], 0
	if d.width > 64 || min(d.left, d.perMiniblock)*d.width > 8*len(d.data) {
		return errDelta
	}
	d.packed, d.data = d.data, d.data[min(d.perMiniblock/8*d.width, len(d.data)):]
	return nil
}

// scanLengths reads a copy of the stream to its end. It returns the largest of the
// 32-bit numbers and the data that follows them.
func (d delta) scanLengths() (largest int, rest []byte, err error) {
	var buffer [256]int64
	for d.left > 0 {
		part := buffer[:min(d.left, len(buffer))]
		if err := d.read(part); err != nil {
			return 0, nil, err
		}
		for _, x := range part {
			largest = max(largest, int(uint32(x)))
		}
	}
	return largest, d.data, nil
}
