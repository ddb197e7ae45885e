package segment

import (
	"fmt"
	"reflect"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/encoding"
)

// repeatedText returns rows of some distinct values. Its dictionary lists each value twice, and as many that no row has.
func repeatedText(rows, distinct int) *columnar.Vector {
	dict := &columnar.Vector{Type: catalog.Text, Len: 3 * distinct, Offsets: []int32{0}}
	for i := range dict.Len {
		dict.Data = fmt.Append(dict.Data, "value ", i%(2*distinct))
		dict.Offsets = append(dict.Offsets, int32(len(dict.Data)))
	}
	v := &columnar.Vector{Type: catalog.Text, Len: rows, Dict: dict}
	for row := range rows {
		v.Codes = append(v.Codes, int32(row/3*7%distinct+row%2*2*distinct))
	}
	return v
}

// The most distinct values are too many for a dictionary.
func TestKeptDictionaryGivesTheSegmentOfFlatText(t *testing.T) {
	const rows = 3 * BlockRows
	table := &catalog.Table{Columns: []catalog.Column{{Name: "s", Type: catalog.Text}}}
	for _, format := range []encoding.Format{encoding.Unblocked, encoding.Blocked, encoding.Prefixed} {
		for _, distinct := range []int{1, 2, 100, encoding.MostEntries(rows), encoding.MostEntries(rows) + 1} {
			coded := repeatedText(rows, distinct)
			flat, err := coded.Flatten()
			if err != nil {
				t.Fatal(err)
			}
			parts := func(v *columnar.Vector) [][]byte {
				s, err := EncodeYielding(format, table, []*columnar.Batch{{Len: rows, Cols: []*columnar.Vector{v}}}, func() {})
				if err != nil {
					t.Fatal(err)
				}
				return s.Parts()
			}
			if !reflect.DeepEqual(parts(coded), parts(flat)) {
				t.Errorf("the segments of %d values in format %d differ", distinct, format)
			}
		}
	}
}
