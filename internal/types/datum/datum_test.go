package datum_test

import (
	"reflect"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/vectest"
	"skein/internal/types/datum"
)

var nested = arrow.ListOf(arrow.StructOf(
	arrow.Field{Name: "words", Type: arrow.ListOf(catalog.Text), Nullable: true},
	arrow.Field{Name: "number", Type: catalog.BigInt, Nullable: true},
))

func TestPackedValuesRoundTrip(t *testing.T) {
	g := vectest.NewGenerator(1)
	for range 20 {
		v := g.Vector(nested, 20)
		for row := range v.Len {
			packed, ok := datum.At(v, row).([]byte)
			if ok == v.IsNull(row) {
				t.Fatalf("row %d: NULL is %t, but the value is %v", row, v.IsNull(row), packed)
			}
			if !ok {
				continue
			}
			got := vectest.Cell(vectest.Must(datum.Unpack(nested, packed, 3)), 2)
			if want := vectest.Cell(v, row); !reflect.DeepEqual(got, want) {
				t.Fatalf("got %v, want %v", got, want)
			}
			if _, err := datum.Unpack(nested, packed[:len(packed)-1], 1); err == nil {
				t.Fatalf("a truncated value was accepted: %v", packed)
			}
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(datum.EmptyList())
	f.Add([]byte{2, 3, 2, 2, 'a', 0})
	f.Fuzz(func(t *testing.T, packed []byte) {
		v, err := datum.Unpack(nested, packed, 1)
		if err != nil || v.IsNull(0) {
			return
		}
		again, err := datum.Unpack(nested, datum.At(v, 0).([]byte), 1)
		if err != nil || !reflect.DeepEqual(v, again) {
			t.Fatalf("%v changed when it was packed again: %v", packed, err)
		}
	})
}
