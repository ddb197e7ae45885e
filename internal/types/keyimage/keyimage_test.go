package keyimage

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

func TestUnique(t *testing.T) {
	check := func(want bool, types ...arrow.DataType) {
		for _, dt := range types {
			nested := arrow.StructOf(arrow.Field{Name: "a", Type: catalog.Text}, arrow.Field{Name: "b", Type: arrow.ListOf(dt)})
			if Unique(dt) != want || Unique(nested) != want {
				t.Errorf("%s: %t, and %t in a struct", dt, Unique(dt), Unique(nested))
			}
		}
	}
	check(true, catalog.BigInt, catalog.Text, catalog.Decimal(12, 2), coltype.Inet)
	check(false, arrow.FixedWidthTypes.MonthDayNanoInterval, arrow.PrimitiveTypes.Float32, arrow.PrimitiveTypes.Float64, coltype.Numeric, coltype.JSONB)
}
