package encoding

import (
	"fmt"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/types/coltype"
)

// Scratch is the memory in which one block after another is decoded. The zero value is ready.
type Scratch struct {
	// OwnDictionaries lets View give a block of repeated strings a dictionary that no other block has.
	OwnDictionaries bool

	column Column
	vector columnar.Vector
	frames [1 << maxBlockShift / FrameRows]packedFrame
	values []byte          // the memory of Data or Codes
	text   columnar.Vector // has the memory of the last strings
}

// maxKeptText bounds the strings whose memory a Scratch reuses.
const maxKeptText = 2 << 20

// View returns the Column of a verified block. It is valid while src is unchanged, and until the next use of s.
func (d *Directory) View(s *Scratch, block int, src []byte) (*Column, error) {
	s.vector = columnar.Vector{Type: d.dt, Len: d.rowsIn(block)}
	s.column = Column{vector: &s.vector, frames: s.frames[:0]}
	if packed, err := s.column.viewPacked(src, d.dict); packed || err != nil {
		return &s.column, err
	}
	if size := s.vector.Len * max(columnar.Width(d.dt), 4); size > cap(s.values) {
		s.values = alloc.Uncleared[byte](size)
	}
	if d.HasStrings() {
		return &s.column, d.viewStrings(s, src)
	}
	if err := d.decodeInto(&s.vector, s.values, src); err != nil {
		return nil, err
	}
	return Decoded(&s.vector), nil
}

// HasStrings reports whether the blocks hold text or bytes of their own, and not codes of the chunk's dictionary.
func (d *Directory) HasStrings() bool { return isText(d.dt) && !coltype.IsNumeric(d.dt) && !d.Coded() }

// viewStrings is View for such a block.
func (d *Directory) viewStrings(s *Scratch, src []byte) error {
	v := &s.vector
	s.column.frames = nil
	if s.OwnDictionaries {
		room := columnar.Values[int32](&columnar.Vector{Data: s.values})
		if repeated, err := viewRepeated(v, room, src, d.shared); repeated || err != nil {
			return err
		}
	}
	if len(src) == 0 || !encoding(src[0]).holdsStrings() {
		return decodeBlock(v, src, d.shared)
	}
	v.Data, v.Offsets = s.text.Data, s.text.Offsets
	err := decodeBlock(v, src, d.shared)
	if cap(v.Data) <= maxKeptText {
		s.text = *v
	}
	return err
}

// decodeInto decodes a block into v, which has its type and length. Codes and values of fixed width may use room.
func (d *Directory) decodeInto(v *columnar.Vector, room, src []byte) error {
	if d.Coded() {
		v.Codes = columnar.Values[int32](&columnar.Vector{Data: room})[:0]
	} else if columnar.Width(d.dt) > 0 {
		v.Data = room[:0:len(room)]
	}
	err := decodeBlock(v, src, d.shared)
	if err == nil && d.Coded() && (v.Dict != d.dict || v.Const) {
		return fmt.Errorf("a block of encoding %d in a chunk with a dictionary", src[0])
	}
	return err
}

// LoadBlock returns the Column of a verified block, in its own memory. The Column lacks the chunk's dictionary, which the
// cache counts and evicts separately. See Complete.
func (d *Directory) LoadBlock(block int, src []byte) (*Column, error) {
	one := *d
	one.rows, one.expanded, one.extents = d.rowsIn(block), 0, d.extents[block:block+2]
	c, err := one.load(func(int) ([]byte, error) { return src, nil })
	if err == nil && d.Coded() {
		c.vector.Dict = nil
	}
	return c, err
}

// Complete returns a result of LoadBlock with the chunk's dictionary.
func (d *Directory) Complete(c *Column) *Column {
	if d.Coded() {
		c = new(*c)
		c.vector = new(*c.vector)
		c.vector.Dict = d.dict
	}
	return c
}
