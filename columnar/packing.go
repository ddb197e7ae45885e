package columnar

import (
	"math"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// Packing describes a frame-of-reference encoding: each integer is stored as its unsigned difference from Base, in
// Width little-endian bytes. The zero Packing means unpacked integers.
type Packing struct {
	Base  int64
	Width int // 1, 2 or 4, and less than the integers' own
}

// Packable reports whether values of a physical type are integers that can be packed.
func Packable(dt arrow.DataType) bool {
	switch coltype.LayoutOf(dt) {
	case coltype.Int32, coltype.Int64:
		return true
	}
	return false
}

// Range returns the minimum and maximum of the values at sel, or of all values if sel is nil. Without values, low is
// above high.
func Range[T int32 | int64](values []T, sel []int32) (low, high int64) {
	low, high = math.MaxInt64, math.MinInt64
	if sel == nil {
		for _, v := range values {
			low, high = min(low, int64(v)), max(high, int64(v))
		}
		return low, high
	}
	for _, row := range sel {
		v := int64(values[row])
		low, high = min(low, v), max(high, v)
	}
	return low, high
}

// PackedWidth is how many bytes the differences in a range of integers take: 1, 2, 4
// or 8.
func PackedWidth(low, high int64) int {
	switch span := uint64(high) - uint64(low); {
	case span < 1<<8:
		return 1
	case span < 1<<16:
		return 2
	case span < 1<<32:
		return 4
	}
	return 8
}

// Pack fills dst with the values at sel, or with all values if sel is nil. It reports whether all of them fit. If not,
// the content of dst is unspecified.
func Pack[T int32 | int64](dst []byte, values []T, sel []int32, p Packing) bool {
	switch p.Width {
	case 1:
		return packAs(dst, values, sel, p.Base)
	case 2:
		return packAs(packedAs[uint16](dst), values, sel, p.Base)
	default:
		return packAs(packedAs[uint32](dst), values, sel, p.Base)
	}
}

func packAs[W uint8 | uint16 | uint32, T int32 | int64](dst []W, values []T, sel []int32, base int64) bool {
	all := uint64(0) // bits that any difference has
	if sel == nil {
		dst = dst[:len(values)]
		for i, v := range values {
			d := uint64(int64(v) - base)
			all |= d
			dst[i] = W(d)
		}
	} else {
		dst = dst[:len(sel)]
		for i, row := range sel {
			d := uint64(int64(values[row]) - base)
			all |= d
			dst[i] = W(d)
		}
	}
	return all <= uint64(^W(0))
}

// Unpack fills values with what Pack made of them.
func Unpack[T int32 | int64](values []T, packed []byte, p Packing) {
	switch p.Width {
	case 1:
		unpackFrom(values, packed, p.Base)
	case 2:
		unpackFrom(values, packedAs[uint16](packed), p.Base)
	default:
		unpackFrom(values, packedAs[uint32](packed), p.Base)
	}
}

func unpackFrom[W uint8 | uint16 | uint32, T int32 | int64](values []T, packed []W, base int64) {
	packed = packed[:len(values)]
	least := T(base)
	for i, d := range packed {
		values[i] = least + T(d)
	}
}

// packedAs reinterprets bytes as integers. They may be unaligned, which amd64 and arm64 allow.
func packedAs[W uint16 | uint32](b []byte) []W {
	return unsafe.Slice((*W)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/int(unsafe.Sizeof(W(0))))
}

// PackedBatch is a batch without a selection whose integer columns may be packed. The Data of such a column is the
// output of Pack, so ordinary code must read the batch through an Unpacker.
type PackedBatch struct {
	Batch
	Packed []Packing // by column; nil where none is packed
}

// Unpacker decodes the rows of packed batches. It unpacks integers into its own memory, and shares the other columns
// with the batch.
type Unpacker struct {
	out    Batch
	memory [][]uint64 // by column
}

// Rows returns the rows [from, to) of a batch. They are valid until the next call.
func (u *Unpacker) Rows(b *PackedBatch, from, to int) *Batch {
	for len(u.memory) < len(b.Cols) {
		u.memory = append(u.memory, nil)
		u.out.Cols = append(u.out.Cols, &Vector{})
	}
	u.out = Batch{Cols: u.out.Cols, Len: to - from}
	for i, v := range b.Cols {
		out := u.out.Cols[i]
		if b.Packed == nil || b.Packed[i].Width == 0 {
			v.SliceTo(out, from, to)
			continue
		}
		*out = Vector{Type: v.Type, Len: to - from}
		if v.Valid != nil {
			out.Valid = sliceBits(v.Valid, from, to-from)
		}
		size, p := Width(v.Type), b.Packed[i]
		if need := ((to-from)*size + 7) / 8; need > len(u.memory[i]) {
			u.memory[i] = make([]uint64, need)
		}
		out.Data = Bytes(u.memory[i])[:(to-from)*size]
		if packed := v.Data[from*p.Width : to*p.Width]; size == 4 {
			Unpack(Values[int32](out), packed, p)
		} else {
			Unpack(Values[int64](out), packed, p)
		}
	}
	return &u.out
}
