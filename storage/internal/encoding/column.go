package encoding

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// Column is a validated chunk or block in the form that the cache holds. Integers of 32 and 64 bits,
// decimal doubles, numerics of one scale and dictionary codes stay bit-packed, and the rest is decoded. It is immutable.
type Column struct {
	vector *columnar.Vector // without Data and Codes if the column is packed
	frames []packedFrame    // nil unless it is packed
	bits   []byte           // of all frames, followed by packSlack bytes
	width  int              // bytes of an unpacked value or code
	scaled *decimals        // nil unless the integers stand for doubles
	words  bool             // the values are numerics that are all words; the vector then has no Offsets
}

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
	if len(src) > 0 && encoding(src[0]) == encBlocks {
		d, blocks, err := openWhole(dt, rows, src)
		if err != nil {
			return nil, err
		}
		return d.load(blocks)
	}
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

// packingPays reports whether numbers that are stored in some bytes are worth unpacking at each use.
func packingPays(dt arrow.DataType, rows, stored int) bool {
	return stored <= rows*columnar.Width(dt)*7/8
}

// loadPacked returns nil for a chunk that is better kept decoded.
func loadPacked(dt arrow.DataType, rows int, src []byte) (*Column, error) {
	if rows < FrameRows || columnar.Width(dt) > 0 && !packingPays(dt, rows, len(src)) {
		return nil, nil
	}
	c := &Column{vector: &columnar.Vector{Type: dt, Len: rows}}
	if packed, err := c.viewPacked(src, nil); !packed || err != nil {
		return nil, err
	}
	if d := c.scaled; d != nil {
		d.rows, d.exceptions = bytes.Clone(d.rows), bytes.Clone(d.exceptions)
	}
	c.bits = cloneBytes(c.bits)
	return c, nil
}

// viewPacked completes a Column that has only its type and length, if a block's encoding is packed. The Column then aliases
// src. dict is the chunk's shared dictionary, or nil.
func (c *Column) viewPacked(src []byte, dict *columnar.Vector) (packed bool, err error) {
	if len(src) < 2 || src[1]&^flagHasNulls != 0 {
		return false, nil
	}
	v, enc, flags, body := c.vector, encoding(src[0]), src[1], src[2:]
	switch layout := coltype.LayoutOf(v.Type); {
	case (enc == encCodes) != (dict != nil):
		return false, nil
	case enc == encCodes, enc == encDict && layout == coltype.Bytes:
		c.width, v.Dict = 4, dict
	case enc == encDecimals:
		c.width = 8
	case enc == encPacked && coltype.IsNumeric(v.Type):
		c.width, c.words = numeric.WordBytes, true
	case enc == encPacked && (layout == coltype.Int32 || layout == coltype.Int64):
		c.width = columnar.Width(v.Type)
	default:
		return false, nil
	}
	if flags&flagHasNulls != 0 {
		n := columnar.BitmapBytes(v.Len)
		if len(body) < n {
			return true, fmt.Errorf("validity of %d rows does not fit %d bytes", v.Len, len(body))
		}
		v.Valid, body = bytes.Clone(body[:n]), body[n:]
	}
	if enc == encDict {
		return true, c.viewDictionary(body)
	}
	if enc == encDecimals {
		c.scaled, body, err = readWholeDecimals(v, body)
		if err != nil {
			return true, err
		}
	}
	switch body, err = c.viewFrames(body); {
	case err != nil:
	case len(body) > 0:
		err = fmt.Errorf("%d bytes after packed integers", len(body))
	case dict != nil:
		err = c.checkCodes()
	}
	return true, err
}

// viewFrames refers to what AppendPacked wrote, and returns the rest of src.
func (c *Column) viewFrames(src []byte) ([]byte, error) {
	rows := c.vector.Len
	frames := (rows + FrameRows - 1) / FrameRows
	if len(src) < frames*9 {
		return nil, fmt.Errorf("packed integers: %d frame headers do not fit %d bytes", frames, len(src))
	}
	heads, src, size := src[:frames*9], src[frames*9:], 0
	c.frames = slices.Grow(c.frames[:0], frames)[:frames]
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
	c.bits = src[:size]
	return src[size:], nil
}

func (c *Column) viewDictionary(src []byte) error {
	if len(src) < 4 {
		return fmt.Errorf("dictionary header does not fit %d bytes", len(src))
	}
	n, v := binary.LittleEndian.Uint32(src), c.vector
	if n == 0 || n > maxDictionary {
		return fmt.Errorf("dictionary of %d entries of type %s", n, v.Type)
	}
	src, err := c.viewFrames(src[4:])
	if err != nil {
		return err
	}
	v.Dict = &columnar.Vector{Type: v.Type, Len: int(n)}
	if err := decodeBytes(v.Dict, src); err != nil {
		return err
	}
	return c.checkCodes()
}

var codeFrames = sync.Pool{New: func() any { return new([FrameRows]int32) }}

// checkCodes checks that all codes are inside the dictionary, so that reading them cannot fail.
func (c *Column) checkCodes() error {
	v, frame := c.vector, codeFrames.Get().(*[FrameRows]int32)
	defer codeFrames.Put(frame)
	for i, f := range c.frames {
		if entries := uint64(v.Dict.Len); f.mask < entries && uint64(f.base) < entries-f.mask {
			continue
		}
		codes := frame[:min(FrameRows, v.Len-i*FrameRows)]
		unpackRows(c, codes, i*FrameRows, nil)
		if low, high := simd.MinMax(codes); low < 0 || int(high) >= v.Dict.Len {
			return fmt.Errorf("codes %d to %d of a dictionary of %d", low, high, v.Dict.Len)
		}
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

// Values returns all rows as an immutable vector.
func (c *Column) Values() *columnar.Vector {
	if c.frames == nil && !c.words {
		return c.vector
	}
	return c.Range(0, c.vector.Len)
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
	w.words = c.words
	if c.frames == nil {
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
}

// Show points the window at the rows [from, to) of a vector.
func (w *Window) Show(v *columnar.Vector, from, to int) {
	v.SliceTo(&w.Vector, from, to)
	w.column, w.words = nil, false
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

// packedAt returns the value of a row of a column. viewFrames has checked that its bits hold all rows.
func packedAt(frames []packedFrame, bits unsafe.Pointer, row uint) int64 {
	f := &frames[row/FrameRows]
	bit := row % FrameRows * uint(f.width)
	return f.base + int64(*(*uint64)(unsafe.Add(bits, uint(f.at)+bit>>3))>>(bit&7)&f.mask)
}
