// Package shorttext holds a string of up to 15 bytes in two words, as column stores do with inlined strings. Reading one
// costs a single cache miss, and comparing or copying one needs no call and no branch on its length.
package shorttext

import (
	"encoding/binary"
	"math/bits"
	"unsafe"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/vec"
)

const (
	// Size is the size of a Text in bytes.
	Size = 16
	// MaxLen is the length of the longest string that a Text holds.
	MaxLen = Size - 1

	lengthShift = 56
)

// Text has the bytes of a string in little-endian order, then zeros, and the length in its last byte. Two short strings
// are equal exactly if their Texts are. The zero value is the empty string.
type Text struct{ Low, High uint64 }

// Long is the high word of a Text that stands for a longer string. The caller may use the other 15 bytes.
const Long = Size << lengthShift

// IsLong reports whether t stands for a string that it cannot hold.
func (t Text) IsLong() bool { return t.High >= Long }

// Len returns the length of a short string.
func (t Text) Len() int { return int(t.High >> lengthShift) }

// Bytes returns a short string, in the memory of t.
func (t *Text) Bytes() []byte { return (*[Size]byte)(unsafe.Pointer(t))[:t.Len()] }

// Less returns 1 if the short string t sorts before u, and otherwise 0. The length decides last, as it should if one
// string is the other with trailing zeros.
func (t Text) Less(u Text) uint64 {
	_, borrow := bits.Sub64(bits.ReverseBytes64(t.High), bits.ReverseBytes64(u.High), 0)
	_, borrow = bits.Sub64(bits.ReverseBytes64(t.Low), bits.ReverseBytes64(u.Low), borrow)
	return borrow
}

// Of packs one string.
func Of(s []byte) Text {
	if len(s) > MaxLen {
		return Text{High: Long}
	}
	var packed [Size]byte
	copy(packed[:], s)
	return load(&packed, uint(len(s)))
}

// masks keep the first n bytes.
var masks = func() (masks [Size]Text) {
	for n := range masks {
		masks[n] = Text{1<<(8*n) - 1, 1<<(8*max(n-8, 0)) - 1}
	}
	return masks
}()

// load packs the first n bytes of p.
func load(p *[Size]byte, n uint) Text {
	mask := &masks[n%Size]
	return Text{binary.LittleEndian.Uint64(p[:8]) & mask.Low, binary.LittleEndian.Uint64(p[8:])&mask.High | uint64(n)<<lengthShift}
}

// window returns data[from:from+Size]. The caller has checked the bounds. A slice expression would check them twice more,
// which is a third of the instructions of the loops here.
func window(data []byte, from uint) *[Size]byte {
	return (*[Size]byte)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(data)), from))
}

// Pack packs some rows of a vector in any encoding, and reports whether all were short. NULL is the empty string.
func Pack(dst []Text, v *columnar.Vector, rows []int32) bool {
	if v.Valid == nil && v.Dict == nil && !v.Const && len(rows) > 0 {
		return PackRanges(dst, v.Data, v.Offsets, v.Offsets[1:], rows)
	}
	text, short := vec.TextOf(v), true
	if v.Const && len(rows) > 0 {
		value := Of(text.At(0))
		for i := range rows {
			dst[i] = value
		}
		return !value.IsLong()
	}
	for i, row := range rows {
		if s := text.At(int(row)); len(s) <= MaxLen && cap(s) >= Size {
			dst[i] = load((*[Size]byte)(s[:Size]), uint(len(s)))
		} else {
			dst[i], short = Of(s), short && len(s) <= MaxLen
		}
	}
	return short
}

// PackRanges is Pack for the strings data[starts[row]:ends[row]].
func PackRanges(dst []Text, data []byte, starts, ends, rows []int32) bool {
	short := true
	for i := 0; ; {
		if i += packWindows(dst[i:], data, starts, ends, rows[i:]); i == len(rows) {
			return short
		}
		dst[i] = Of(data[starts[rows[i]]:ends[rows[i]]])
		short = short && !dst[i].IsLong()
		for i++; i < len(rows) && ends[rows[i]]-starts[rows[i]] > MaxLen; i++ {
			dst[i], short = Text{High: Long}, false
		}
	}
}

// packWindows packs and counts the first rows that are short and not at the end of data. Its loop has no call, so it
// stays in registers.
func packWindows(dst []Text, data []byte, starts, ends, rows []int32) int {
	dst, starts = dst[:len(rows)], starts[:len(ends)]
	for i, row := range rows {
		from := uint(uint32(starts[row]))
		n := uint(uint32(ends[row])) - from
		if n > MaxLen || from+Size > uint(len(data)) {
			return i
		}
		dst[i] = load(window(data, from), n)
	}
	return len(rows)
}

// AllShort reports whether Pack would succeed.
func AllShort(v *columnar.Vector, rows []int32) bool {
	lengths := 0
	if v.Valid == nil && v.Dict == nil && !v.Const {
		offsets := v.Offsets
		if mostRows := 4*len(rows) > v.Len; mostRows && simd.LongestStep(offsets[:v.Len+1]) <= MaxLen {
			return true
		}
		for _, row := range rows {
			lengths |= int(offsets[row+1] - offsets[row])
		}
		return lengths <= MaxLen
	}
	text := vec.TextOf(v)
	for _, row := range rows {
		lengths |= len(text.At(int(row)))
	}
	return lengths <= MaxLen
}

// Unpack writes the short strings at some positions to data, and their ends to ends. It returns their total length.
// data needs Size bytes for each string.
func Unpack(data []byte, ends []int32, texts []Text, positions []int32) int {
	data, ends = data[:Size*len(positions)], ends[:len(positions)]
	at := uint(0)
	for i, position := range positions {
		t, out := texts[position], window(data, at)
		binary.LittleEndian.PutUint64(out[:8], t.Low)
		binary.LittleEndian.PutUint64(out[8:], t.High)
		at += uint(t.Len()) % Size
		ends[i] = int32(at)
	}
	return int(at)
}

// Append copies rows of a plain vector to the spare capacity of dst, and writes their ends in dst to ends. It stops at a
// string of over Size bytes, or near the end of a buffer. It returns the longer dst and the number of rows copied.
func Append(dst []byte, ends []int64, v *columnar.Vector, rows []int32) ([]byte, int) {
	rows = rows[:min(len(rows), (cap(dst)-len(dst))/Size)]
	at, n := appendWindows(dst, ends, v, rows)
	return dst[:at], n
}

func appendWindows(dst []byte, ends []int64, v *columnar.Vector, rows []int32) (at uint, copied int) {
	data, offsets := v.Data, v.Offsets
	at, ends = uint(len(dst)), ends[:len(rows)]
	for i, row := range rows {
		from := uint(uint32(offsets[row]))
		n := uint(uint32(offsets[row+1])) - from
		if n > Size || from+Size > uint(len(data)) {
			return at, i
		}
		*window(dst, at) = *window(data, from)
		at += n
		ends[i] = int64(at)
	}
	return at, len(rows)
}
