package hashing

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
)

// ShortValues packs UUIDs, and texts of up to 15 bytes, into two words each. Two values are equal exactly if their words are.
type ShortValues struct {
	Low, High []uint64 // by short value
	// Short and Long are the positions of the values that were packed, and of the others.
	Short, Long []int32

	short []int32
}

// HasShortValues reports whether ShortValues takes a type.
func HasShortValues(dt arrow.DataType) bool {
	return !vec.HasEncodedKey(dt) && (dt.ID() == arrow.STRING || arrow.TypeEqual(dt, catalog.UUID))
}

// Load packs some rows of v, which must not be NULL.
func (s *ShortValues) Load(v *columnar.Vector, rows []int32) {
	s.Low, s.High = vec.Resize(s.Low, len(rows)), vec.Resize(s.High, len(rows))
	s.Short, s.Long = vec.Rows(nil, len(rows)), s.Long[:0]
	if columnar.Width(v.Type) > 0 {
		s.loadFixed(v, rows)
	} else if plain := v.Dict == nil && !v.Const; !plain || !loadShortStrings(s.Low, s.High, v, rows) {
		s.loadTexts(v, rows)
	}
}

func (s *ShortValues) loadFixed(v *columnar.Vector, rows []int32) {
	values := columnar.Values[vec.Word128](v)
	for i, row := range rows {
		if v.Const {
			row = 0
		}
		s.Low[i], s.High[i] = values[row][0], values[row][1]
	}
}

// loadTexts gives the words of loadShortStrings, for any encoding and any lengths.
func (s *ShortValues) loadTexts(v *columnar.Vector, rows []int32) {
	text := vec.TextOf(v)
	s.Low, s.High, s.short = s.Low[:0], s.High[:0], s.short[:0]
	for i, row := range rows {
		var packed [16]byte
		value := text.At(int(row))
		if len(value) >= len(packed) {
			s.Long = append(s.Long, int32(i))
			continue
		}
		packed[15] = byte(copy(packed[:], value))
		s.Low, s.High = append(s.Low, binary.LittleEndian.Uint64(packed[:8])), append(s.High, binary.LittleEndian.Uint64(packed[8:]))
		s.short = append(s.short, int32(i))
	}
	s.Short = s.short
}
