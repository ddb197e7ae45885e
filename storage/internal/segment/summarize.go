package segment

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/hll"
	"skein/internal/types/coltype"
)

// Summarize returns the NULL count and the zone map of a batch with one column. It passes
// the column's sketch and most common values to use. The sketch is nil if the type has none.
func Summarize(column catalog.Column, b *columnar.Batch, use func(*hll.Sketch, []FrequentValue)) (ColumnMeta, error) {
	column.Nullable = true
	v, err := gatherColumn(&catalog.Table{Columns: []catalog.Column{column}}, []*columnar.Batch{b}, 0, b.Rows(), new(columnar.Vector))
	if err != nil {
		return ColumnMeta{}, err
	}
	meta := &Meta{Rows: b.Rows(), Columns: []ColumnMeta{{Nulls: v.NullCount()}}, frequent: true}
	meta.Columns[0].Zone, _ = zonesOf(v)
	err = ReadSketches(appendSketch(nil, v, v, newSampler(b.Rows())), meta, func(_ int, s *hll.Sketch, frequent []FrequentValue) { use(s, frequent) })
	return ColumnMeta{Numeric: coltype.HasNumeric(v.Type), Nulls: meta.Columns[0].Nulls, Zone: meta.Columns[0].Zone}, err
}
