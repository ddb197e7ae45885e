package segment

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/hll"
	"skein/storage/internal/encoding"
)

// A placeholder is stored in the place of a segment that stays in memory. It is a valid segment with the same columns and
// number of rows, all NULL, and an optional section with the name of the other segment. See package resident.

// placeholderSection is the kind of that section.
const placeholderSection = 2

// NewPlaceholder returns the placeholder of a segment without a key.
func NewPlaceholder(of *Meta, name []byte) (*Segment, error) {
	meta := &Meta{Rows: of.Rows, Columns: make([]ColumnMeta, len(of.Columns)), frequent: true}
	meta.Sections = []Section{{Kind: placeholderSection, Data: name}}
	var arena []byte
	var ends []int
	for i := range meta.Columns {
		c := &meta.Columns[i]
		c.ID, c.Numeric, c.Nulls = of.Columns[i].ID, of.Columns[i].Numeric, of.Rows
		var err error
		arena, err = encoding.Encode(arena, columnar.NewNull(arrow.Null, of.Rows))
		if err != nil {
			return nil, err
		}
		ends = append(ends, len(arena))
	}
	if of.Rows >= MinSketchRows {
		for range meta.Columns {
			arena = append(arena, hll.None)
		}
	}
	return layOut(meta, arena, append(ends, len(arena))), nil
}

// IsPlaceholder reports whether metadata or its summary is that of a placeholder.
func (m *Meta) IsPlaceholder() bool {
	return len(m.Sections) == 1 && m.Sections[0].Kind == placeholderSection
}

// PlaceholderName returns the name in the first part of a placeholder.
func PlaceholderName(part []byte) ([]byte, error) {
	m, err := DecodeMeta(part)
	if err != nil || !m.IsPlaceholder() {
		return nil, err
	}
	return m.Sections[0].Data, nil
}
