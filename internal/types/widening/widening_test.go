package widening

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
)

func TestWidens(t *testing.T) {
	for _, c := range []struct {
		was, now arrow.DataType
		want     bool
	}{
		{catalog.SmallInt, catalog.BigInt, true},
		{catalog.Integer, catalog.Integer, false},
		{catalog.BigInt, catalog.Integer, false},
		{catalog.Date, catalog.BigInt, false},
		{catalog.Real, catalog.Double, false},
		{catalog.Integer, catalog.Decimal(18, 0), false},
		{catalog.Decimal(5, 2), catalog.Decimal(38, 2), true},
		{catalog.Decimal(5, 2), catalog.Decimal(9, 3), false},
		{catalog.Decimal(5, 2), coltype.Numeric, false},
		{arrow.ListOf(catalog.Integer), arrow.ListOf(catalog.BigInt), false},
	} {
		if got := Widens(c.now, c.was); got != c.want {
			t.Errorf("%s to %s: %t", c.was, c.now, got)
		}
	}
}

func TestResize(t *testing.T) {
	for value, fits := range map[int64]bool{-1: true, -1 << 31: true, 1<<31 - 1: true, 1 << 31: false, -1<<31 - 1: false, 1 << 32: false} {
		wide := &columnar.Vector{Type: catalog.BigInt, Len: 2, Data: columnar.Bytes([]int64{3, value})}
		narrow, exact := Resize(wide, catalog.Integer)
		again, _ := Resize(narrow, catalog.BigInt)
		if exact != fits || slices.Equal(again.Data, wide.Data) != fits {
			t.Errorf("%d became %v, exact: %t", value, columnar.Values[int64](again), exact)
		}
		wide.Valid = []byte{1}
		if _, exact := Resize(wide, catalog.Integer); !exact {
			t.Errorf("the %d behind a NULL counts", value)
		}
	}
}
