package flightproto

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vectest"
)

func TestRowsRoundTrip(t *testing.T) {
	types := append(slices.Clone(vectest.KeyTypes), vectest.ListType)
	for seed := range uint64(30) {
		for _, b := range vectest.NewGenerator(seed).Batches(vectest.Schema(types...), 40) {
			encoded := EncodeRows(b, math.MaxInt)
			got, err := DecodeRows(encoded, types)
			if err != nil {
				t.Fatal(err)
			}
			vectest.EqualTexts(t, vectest.ExactTexts(vectest.RowsOf(got)), vectest.ExactTexts(vectest.RowsOf(b)))
			if b.Rows() > 0 && (EncodeRows(b, len(encoded)) == nil || EncodeRows(b, len(encoded)-1) != nil) {
				t.Errorf("seed %d: the limit is not %d bytes", seed, len(encoded))
			}
			for _, damaged := range [][]byte{encoded[:len(encoded)-1], append(encoded, 0)} {
				if _, err := DecodeRows(damaged, types); err == nil {
					t.Errorf("seed %d: %d bytes of %d are accepted", seed, len(damaged), len(encoded))
				}
			}
		}
	}
}

func FuzzDecodeRows(f *testing.F) {
	element := arrow.StructOf(arrow.Field{Name: "n", Type: catalog.SmallInt, Nullable: true}, arrow.Field{Name: "s", Type: catalog.Text, Nullable: true})
	types := []arrow.DataType{catalog.Text, arrow.ListOf(element)}
	f.Add([]byte{2, 1, 1, 'a', 0, 0, 1, 2, 0, 1, 1, 7, 0, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		rows, err := DecodeRows(data, types)
		if err != nil {
			return
		}
		text := func(b *columnar.Batch) string { return fmt.Sprint(EncodeRows(b.Clone(), math.MaxInt)) }
		if again, err := DecodeRows(EncodeRows(rows, math.MaxInt), types); err != nil || text(again) != text(rows) {
			t.Errorf("%v changes when it is encoded again: %v", data, err)
		}
	})
}
