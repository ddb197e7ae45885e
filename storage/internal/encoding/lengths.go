package encoding

import (
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
)

// This file serves readers that ask only how long each string is, or whether it is NULL. Most encodings have the lengths
// in front of the text, which then stays compressed.

// ReadLengths returns the lengths of the strings in a chunk with a directory, as a Column of 32-bit integers. It verifies
// the chunk like ReadDirectory and Load.
func ReadLengths(dt arrow.DataType, rows int, ref DirectoryRef, chunk *Buffer) (*Column, error) {
	read := func(from, to int, use func([]byte) error) error {
		src, err := chunk.Slice(from, to)
		if err != nil {
			return err
		}
		return use(src)
	}
	var m measurer
	d, err := readDirectory(dt, rows, chunk.Len(), ref, read, m.setShared)
	if err != nil {
		return nil, err
	}
	out := &columnar.Vector{Type: arrow.PrimitiveTypes.Int32, Len: rows, Data: columnar.Bytes(alloc.Uncleared[int32](rows))}
	for b := 0; b < d.Blocks() && err == nil; b++ {
		err = read(d.Start(b), d.Start(b+1), func(src []byte) error {
			if err := d.Verify(b, src); err != nil {
				return err
			}
			valid, err := m.measure(columnar.Values[int32](out)[b<<d.shift:][:d.rowsIn(b)], dt, src, d.shared)
			setValid(out, b<<d.shift, valid, d.rowsIn(b))
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return packLengths(out)
}

// LengthsOf is ReadLengths for decoded strings.
func LengthsOf(v *columnar.Vector) (*Column, error) {
	lengths := alloc.Uncleared[int32](v.Len)
	valid := setLengths(lengths, v)
	return packLengths(&columnar.Vector{Type: arrow.PrimitiveTypes.Int32, Len: v.Len, Valid: valid, Data: columnar.Bytes(lengths)})
}

func packLengths(v *columnar.Vector) (*Column, error) {
	c := &Column{vector: &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid}, width: 4}
	_, err := c.viewFrames(cloneBytes(AppendPacked(nil, columnar.Values[int32](v))))
	return c, err
}

// measurer finds the lengths in one block after another.
type measurer struct {
	entries []int32         // the lengths in the chunk's dictionary, if it has one
	text    columnar.Vector // of a block that has to be decoded
}

// setShared is Directory.setShared, but leaves a dictionary without its text.
func (m *measurer) setShared(d *Directory, src []byte) error {
	if src[0] != sharedDictionary {
		return d.setShared(src)
	}
	n, block, err := cutDictionary(src)
	if err != nil {
		return err
	}
	entries := make([]int32, n)
	if len(block) > 0 && encoding(block[0]) == encBlocks {
		err = m.measureBlocks(entries, d.dt, block)
	} else {
		_, err = m.measure(entries, d.dt, block, nil)
	}
	m.entries, d.shared = entries, &shared{dict: &columnar.Vector{Type: d.dt, Len: n}}
	return err
}

// measureBlocks is measure for entries that are a chunk with a directory.
func (m *measurer) measureBlocks(lengths []int32, dt arrow.DataType, chunk []byte) error {
	d, blocks, err := openWhole(dt, len(lengths), chunk)
	for b := 0; err == nil && b < d.Blocks(); b++ {
		src, _ := blocks(b) // Those of openWhole cannot fail.
		_, err = m.measure(lengths[b<<d.shift:][:d.rowsIn(b)], dt, src, d.shared)
	}
	return err
}

// measure sets the length of each row of a block. It returns their validity, which may alias src.
func (m *measurer) measure(lengths []int32, dt arrow.DataType, src []byte, sh *shared) (valid []byte, _ error) {
	if len(src) < 2 {
		return nil, fmt.Errorf("block of %d bytes", len(src))
	}
	enc := encoding(src[0])
	if coded := enc == encCodes || enc == encCodeCascade; coded != (m.entries != nil) {
		return nil, fmt.Errorf("a block of encoding %d does not fit its chunk's dictionary", enc)
	}
	if hasLengths := enc.holdsStrings(); !hasLengths && m.entries == nil {
		m.text = columnar.Vector{Type: dt, Len: len(lengths), Data: m.text.Data, Offsets: m.text.Offsets}
		if err := decodeBlock(&m.text, src, sh); err != nil {
			return nil, err
		}
		return setLengths(lengths, &m.text), nil
	}

	r := openBlock(src, len(lengths), sh)
	valid = r.validity()
	switch {
	case m.entries != nil:
		if readCodes(r, lengths, 0); r.err == nil {
			for row, code := range lengths {
				lengths[row] = m.entries[code]
			}
		}
	case enc == encPrefixes:
		b := r.entriesOfBlock()
		if r.sum(b.lengths); r.err == nil {
			for row := range lengths {
				lengths[row] = int32(b.lengths[b.entryOf(row)])
			}
		}
	case enc == encSymbols:
		r.measureSymbols(lengths)
	default:
		wide := r.integers(r.rows, 0, r.rows)
		r.sum(wide)
		convert(lengths, wide)
	}
	r.src = nil // The rest is the text.
	return valid, r.close()
}

// measureSymbols reads the body of encSymbols, which has the codes of each row and not its length.
func (r *blockReader) measureSymbols(lengths []int32) {
	counts := r.integers(r.rows, 0, r.rows)
	size := r.sum(counts)
	total := r.count(math.MaxInt32)
	codes := r.bytes(size)
	if r.err != nil || r.shared.symbols == nil {
		r.fail("compressed text without its symbols")
		return
	}
	ends := r.takeInt32(len(codes) + 1)
	ends[0] = 0
	if !r.shared.symbols.Measure(codes, ends[1:]) || int(ends[len(codes)]) != total {
		r.check(errSymbols)
		return
	}
	at := int64(0)
	for row, n := range counts {
		lengths[row] = ends[at+n] - ends[at]
		at += n
	}
}

// setLengths sets the length of each string of a vector, and returns a bit of validity for each, or nil.
func setLengths(lengths []int32, v *columnar.Vector) (valid []byte) {
	switch {
	case v.Const && v.IsNull(0):
		clear(lengths)
		return make([]byte, columnar.BitmapBytes(len(lengths)))
	case v.Const || v.Dict != nil:
		for row := range lengths {
			lengths[row] = int32(len(v.BytesAt(row)))
		}
	default:
		for row := range lengths {
			lengths[row] = v.Offsets[row+1] - v.Offsets[row]
		}
	}
	if v.Const {
		return nil
	}
	return v.Valid
}

// Blanks shows a Column of lengths as strings of zero bytes. It reuses its memory. The zero value is ready.
type Blanks struct {
	lengths Window
	offsets []int32
	zeros   []byte // never written
}

// Range returns the rows [from, to) as strings of a type. They are valid until the next call.
func (b *Blanks) Range(dt arrow.DataType, lengths *Column, from, to int) (columnar.Vector, error) {
	b.lengths.Move(lengths, from, to)
	b.lengths.Fill(nil)
	b.offsets = resized(b.offsets, to-from+1)
	b.offsets[0] = 0
	size, ends := 0, b.offsets[1:]
	for row, n := range columnar.Values[int32](&b.lengths.Vector)[:len(ends)] {
		size += int(n)
		ends[row] = int32(size)
	}
	if size > math.MaxInt32 {
		return columnar.Vector{}, errLongText
	}
	if size > len(b.zeros) {
		b.zeros = make([]byte, size+size/4)
	}
	return columnar.Vector{Type: dt, Len: to - from, Valid: b.lengths.Vector.Valid, Offsets: b.offsets, Data: b.zeros[:size:size]}, nil
}
