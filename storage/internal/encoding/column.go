package encoding

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/base/coltype"
	"skein/internal/base/numeric"
	"skein/internal/base/simd"
	"skein/internal/numericvec"
)

// Column is a validated chunk in the form that the cache holds. Integers of 32 and 64 bits,
// decimal doubles, numerics of one scale and dictionary codes stay bit-packed, and the rest is decoded. It is immutable.
type Column struct {
	vector *columnar.Vector // without Data and Codes if the column is packed
	frames []packedFrame    // nil unless it is packed
	bits   []byte           // of all frames, followed by packSlack bytes
	width  int              // bytes of an unpacked value or code
	scaled *decimals        // nil unless the integers stand for doubles
	long   bool             // an entry of the dictionary is longer than shortEntry
	words  bool             // the values are numerics that are all words; the vector then has no Offsets
}

// shortEntry is the longest dictionary entry whose rows may be filled late. Operators bound the
// bytes of a batch before they fill it, and need the codes of longer entries for that.
const shortEntry = 32

type packedFrame struct {
	base  int64
	mask  uint64 // of width bits
	at    uint32 // in Column.bits
	width uint32
}

// Decoded returns a Column of values that are decoded already.
func Decoded(v *columnar.Vector) *Column {
	if coltype.IsNumeric(v.Type) {
		if words := numericvec.Words(v, v.Len); words != nil {
			return &Column{vector: &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Data: columnar.Bytes(words)}, words: true}
		}
	}
	return &Column{vector: v}
}

// Load returns the Column of a chunk of the physical type dt. It does not alias src.
func Load(dt arrow.DataType, rows int, src []byte) (*Column, error) {
	c, err := loadPacked(dt, rows, src)
	if c != nil || err != nil {
		return c, err
	}
	v, err := Decode(dt, rows, src)
	if err != nil {
		return nil, err
	}
	return Decoded(v), nil
}

// loadPacked returns nil for a chunk that is better kept decoded.
func loadPacked(dt arrow.DataType, rows int, src []byte) (*Column, error) {
	if len(src) < 2 || rows < FrameRows {
		return nil, nil
	}
	enc, flags, body := encoding(src[0]), src[1], src[2:]
	c := &Column{vector: &columnar.Vector{Type: dt, Len: rows}, width: 4}
	switch layout := coltype.LayoutOf(dt); {
	case enc == encDict && layout == coltype.Bytes:
	case enc == encDecimals:
		c.width = 8
	case enc == encPacked && coltype.IsNumeric(dt):
		c.width, c.words = numeric.WordBytes, true
	case enc == encPacked && (layout == coltype.Int32 || layout == coltype.Int64):
		if c.width = columnar.Width(dt); len(body) > rows*c.width*7/8 {
			return nil, nil
		}
	default:
		return nil, nil
	}
	if flags&flagHasNulls != 0 {
		n := columnar.BitmapBytes(rows)
		if len(body) < n {
			return nil, fmt.Errorf("validity of %d rows does not fit %d bytes", rows, len(body))
		}
		c.vector.Valid, body = append([]byte(nil), body[:n]...), body[n:]
	}
	if enc == encDict {
		return c, c.loadDictionary(body)
	}
	if enc == encDecimals {
		d, integers, err := readWholeDecimals(c.vector, body)
		if err != nil {
			return nil, err
		}
		c.scaled, body = &decimals{d.scale, bytes.Clone(d.rows), bytes.Clone(d.exceptions)}, integers
	}
	rest, err := c.loadFrames(body)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes after packed integers", len(rest))
	}
	return c, err
}

// loadFrames copies what AppendPacked wrote, and returns the rest of src.
func (c *Column) loadFrames(src []byte) ([]byte, error) {
	rows := c.vector.Len
	frames := (rows + FrameRows - 1) / FrameRows
	if len(src) < frames*9 {
		return nil, fmt.Errorf("packed integers: %d frame headers do not fit %d bytes", frames, len(src))
	}
	heads, src, size := src[:frames*9], src[frames*9:], 0
	c.frames = make([]packedFrame, frames)
	for f := range c.frames {
		base, width, err := frameHead(heads, f)
		if err != nil {
			return nil, err
		}
		c.frames[f] = packedFrame{base, 1<<width - 1, uint32(size), uint32(width)}
		size += blockBytes(min(FrameRows, rows-f*FrameRows), width)
	}
	if size += packSlack; size > len(src) {
		return nil, fmt.Errorf("packed integers of %d bytes do not fit %d", size, len(src))
	}
	c.bits = alloc.Uncleared[byte](size)
	return src[copy(c.bits, src):], nil
}

// loadDictionary also checks all codes, so that reading them cannot fail.
func (c *Column) loadDictionary(src []byte) error {
	if len(src) < 4 {
		return fmt.Errorf("dictionary header does not fit %d bytes", len(src))
	}
	n, v := binary.LittleEndian.Uint32(src), c.vector
	if n == 0 || n > maxDictionary {
		return fmt.Errorf("dictionary of %d entries of type %s", n, v.Type)
	}
	src, err := c.loadFrames(src[4:])
	if err != nil {
		return err
	}
	frame := make([]int32, FrameRows)
	for from := 0; from < v.Len; from += FrameRows {
		codes := frame[:min(FrameRows, v.Len-from)]
		unpackRows(c, codes, from, nil)
		if low, high := simd.MinMax(codes); low < 0 || high >= int32(n) {
			return fmt.Errorf("codes %d to %d of a dictionary of %d", low, high, n)
		}
	}
	v.Dict = &columnar.Vector{Type: v.Type, Len: int(n)}
	if err := decodeBytes(v.Dict, src); err != nil {
		return err
	}
	for i := 0; i < v.Dict.Len && !c.long; i++ {
		c.long = len(v.Dict.BytesAt(i)) > shortEntry
	}
	return nil
}

// Memory returns the decoded part of the column, and the bytes of the rest.
func (c *Column) Memory() (decoded *columnar.Vector, packed int) {
	if c.scaled != nil {
		packed = len(c.scaled.rows) + len(c.scaled.exceptions)
	}
	return c.vector, packed + len(c.bits) + int(unsafe.Sizeof(packedFrame{}))*len(c.frames)
}

// Range returns the rows [from, to) as an immutable vector.
func (c *Column) Range(from, to int) *columnar.Vector {
	if c.frames == nil && !c.words {
		return c.vector.Slice(from, to)
	}
	w := new(Window)
	w.Move(c, from, to)
	w.Fill(nil)
	return &w.Vector
}

// Window shows consecutive rows of one Column after another in memory that it reuses. The zero
// value is ready.
type Window struct {
	// Vector is valid until the next Move. It is well formed, but has its values only after Fill.
	Vector columnar.Vector

	column *Column // nil once all rows are filled
	from   int
	values []byte           // the memory of Data or Codes
	dict   *columnar.Vector // that the codes in values belong to
	words  bool             // see Column
}

// Move points the window at the rows [from, to) of a column.
func (w *Window) Move(c *Column, from, to int) {
	if w.words = c.words; c.frames == nil {
		c.sliceDecoded(&w.Vector, from, to)
		w.column = nil
		return
	}
	v, size := c.vector, (to-from)*c.width
	if from < 0 || to > v.Len {
		panic(fmt.Sprintf("encoding: rows %d to %d of %d", from, to, v.Len))
	}
	switch {
	case size > cap(w.values):
		w.values = columnar.Bytes(make([]uint64, (size+7)/8))
	case v.Dict != w.dict:
		clear(w.values[:cap(w.values)]) // rows that are not filled must have codes inside the dictionary
	}
	w.column, w.from, w.values, w.dict = c, from, w.values[:size], v.Dict
	w.Vector = columnar.Vector{Type: v.Type, Len: to - from, Data: w.values[:size:size], Dict: v.Dict}
	if v.Dict != nil {
		w.Vector.Codes, w.Vector.Data = columnar.Values[int32](&w.Vector), nil
	} else if c.words {
		setWordOffsets(&w.Vector)
	}
	switch n := columnar.BitmapBytes(to - from); {
	case v.Valid == nil:
	case from%8 == 0:
		w.Vector.Valid = v.Valid[from/8:][:n]
	default:
		w.Vector.Valid = make([]byte, n)
		columnar.CopyBits(w.Vector.Valid, 0, v.Valid, from, to-from)
	}
	if c.long {
		w.Fill(nil)
	}
}

// sliceDecoded sets out to the rows [from, to) of a column that is not packed.
func (c *Column) sliceDecoded(out *columnar.Vector, from, to int) {
	if !c.words {
		c.vector.SliceTo(out, from, to)
		return
	}
	integers := *c.vector
	integers.Type = arrow.PrimitiveTypes.Int64
	integers.SliceTo(out, from, to)
	out.Type = c.vector.Type
	setWordOffsets(out)
}

// singleCost is about how many values a vector kernel unpacks in the time of a single one.
const singleCost = 16

// Fill unpacks at least the rows in sel, or all if sel is nil.
func (w *Window) Fill(sel []int32) {
	c := w.column
	if c == nil {
		return
	}
	if sel == nil || len(sel)*singleCost > w.Vector.Len {
		sel, w.column = nil, nil
	}
	values := columnar.Vector{Data: w.values}
	if c.width == 4 {
		unpackRows(c, columnar.Values[int32](&values), w.from, sel)
		return
	}
	unpackRows(c, columnar.Values[int64](&values), w.from, sel)
	if c.scaled != nil {
		c.scaled.restore(columnar.Values[int64](&values), w.from, sel)
	}
}

// unpackRows sets out[i] to row from+i, for each i in sel or, if sel is nil, in out.
func unpackRows[T int32 | int64](c *Column, out []T, from int, sel []int32) {
	frames, bits := c.frames, unsafe.Pointer(unsafe.SliceData(c.bits))
	if sel != nil {
		for _, i := range sel {
			out[i] = T(packedAt(frames, bits, uint(from)+uint(i)))
		}
		return
	}
	for ; from%8 != 0 && len(out) > 0; from, out = from+1, out[1:] {
		out[0] = T(packedAt(frames, bits, uint(from)))
	}
	for len(out) > 0 {
		f, skip := &c.frames[from/FrameRows], from%FrameRows
		n := min(len(out), FrameRows-skip)
		unpackBlock(out[:n], c.bits[int(f.at)+skip/8*int(f.width):], f.base, uint(f.width))
		from, out = from+n, out[n:]
	}
}

// packedAt returns the value of a row of a column. loadFrames has checked that its bits hold all rows.
func packedAt(frames []packedFrame, bits unsafe.Pointer, row uint) int64 {
	f := &frames[row/FrameRows]
	bit := row % FrameRows * uint(f.width)
	return f.base + int64(*(*uint64)(unsafe.Add(bits, uint(f.at)+bit>>3))>>(bit&7)&f.mask)
}
