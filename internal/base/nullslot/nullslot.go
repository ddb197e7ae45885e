// Package nullslot clears the bytes that lie under the NULLs of Arrow records.
//
// Arrow leaves those bytes unspecified. Storage fills them with a neighbouring row's value, and operators leave
// there what they computed before. That row may be hidden from the client that receives the buffers.
package nullslot

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// Clear returns an equal record with zeros, or no bytes, under each NULL. The caller must release it.
// The arrays must have the layouts of SQL types, and no offset. With inPlace, Clear may write to their buffers.
func Clear(r arrow.RecordBatch, inPlace bool) arrow.RecordBatch {
	var columns []arrow.Array
	for i, c := range r.Columns() {
		if data := cleared(c.Data(), nil, inPlace); data != c.Data() {
			if columns == nil {
				columns = slices.Clone(r.Columns())
			}
			columns[i] = array.MakeFromData(data)
			defer columns[i].Release()
		}
	}
	if columns == nil {
		r.Retain()
		return r
	}
	return array.NewRecordBatch(r.Schema(), columns, r.NumRows())
}

// cleared returns d or a copy. Live, unless nil, has a bit for each value that no NULL of a parent covers.
func cleared(d arrow.ArrayData, live []byte, inPlace bool) arrow.ArrayData {
	n := d.Len()
	if n == 0 || d.DataType().ID() == arrow.NULL {
		return d
	}
	if own := d.Buffers()[0]; own != nil && d.NullN() != 0 {
		live = both(own.Bytes(), live, n)
	}
	if live == nil && len(d.Children()) == 0 {
		return d
	}
	buffers, children := slices.Clone(d.Buffers()), slices.Clone(d.Children())
	switch dt := d.DataType().(type) {
	case *arrow.StructType:
		for i := range children {
			children[i] = cleared(children[i], live, inPlace)
		}
	case *arrow.ListType:
		children[0] = cleared(children[0], liveElements(offsetsOf(d), live, children[0].Len()), inPlace)
	case *arrow.BooleanType:
		buffers[1] = memory.NewBufferBytes(both(buffers[1].Bytes(), live, n))
	case arrow.FixedWidthDataType:
		values, width := buffers[1].Bytes()[:n*dt.Bytes()], dt.Bytes()
		if !inPlace {
			values = slices.Clone(values)
			buffers[1] = memory.NewBufferBytes(values)
		}
		for row := range nulls(live, n) {
			clear(values[row*width : (row+1)*width])
		}
	default:
		buffers[1], buffers[2] = clearedStrings(d, live)
	}
	if slices.Equal(buffers, d.Buffers()) && slices.Equal(children, d.Children()) {
		return d
	}
	return array.NewData(d.DataType(), n, buffers, children, d.NullN(), 0)
}

// clearedStrings returns offsets and bytes in which each NULL is empty.
func clearedStrings(d arrow.ArrayData, live []byte) (offsets, data *memory.Buffer) {
	from, empty := offsetsOf(d), true
	for row := range nulls(live, d.Len()) {
		empty = empty && from[row] == from[row+1]
	}
	if empty {
		return d.Buffers()[1], d.Buffers()[2]
	}
	ends, kept := make([]int32, len(from)), make([]byte, 0, from[d.Len()]-from[0])
	for row := range d.Len() {
		if bitutil.BitIsSet(live, row) {
			kept = append(kept, d.Buffers()[2].Bytes()[from[row]:from[row+1]]...)
		}
		ends[row+1] = int32(len(kept))
	}
	return memory.NewBufferBytes(arrow.Int32Traits.CastToBytes(ends)), memory.NewBufferBytes(kept)
}

// liveElements returns a bit for each element of the lists that are not NULL, or nil if the others have none.
func liveElements(offsets []int32, live []byte, elements int) (out []byte) {
	for row := range nulls(live, len(offsets)-1) {
		if from, to := offsets[row], offsets[row+1]; from < to {
			if out == nil {
				out = slices.Repeat([]byte{0xff}, (elements+7)/8)
			}
			bitutil.SetBitsTo(out, int64(from), int64(to-from), false)
		}
	}
	return out
}

func offsetsOf(d arrow.ArrayData) []int32 {
	return arrow.Int32Traits.CastFromBytes(d.Buffers()[1].Bytes())[:d.Len()+1]
}

// both returns the conjunction of the first n bits of two bitmaps. B may be nil.
func both(a, b []byte, n int) []byte {
	if b == nil {
		return a
	}
	out := slices.Clone(a[:(n+7)/8])
	for i := range out {
		out[i] &= b[i]
	}
	return out
}

// nulls yields the rows below n whose bits are clear. A nil bitmap has none.
func nulls(live []byte, n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; live != nil && at < n; at += 64 {
			var word [8]byte
			copy(word[:], live[at/8:])
			for unset := ^binary.LittleEndian.Uint64(word[:]); unset != 0; unset &= unset - 1 {
				if row := at + bits.TrailingZeros64(unset); row >= n || !yield(row) {
					return
				}
			}
		}
	}
}
