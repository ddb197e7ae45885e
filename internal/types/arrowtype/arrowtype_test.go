package arrowtype

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

func TestSQL(t *testing.T) {
	for _, c := range []struct {
		in   arrow.DataType
		want string
	}{
		{arrow.PrimitiveTypes.Int8, "smallint"},
		{arrow.PrimitiveTypes.Uint8, "smallint"},
		{arrow.PrimitiveTypes.Uint16, "integer"},
		{arrow.PrimitiveTypes.Uint32, "bigint"},
		{arrow.PrimitiveTypes.Uint64, "decimal(20,0)"},
		{arrow.FixedWidthTypes.Float16, "real"},
		{arrow.BinaryTypes.LargeString, "text"},
		{arrow.BinaryTypes.StringView, "text"},
		{&arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: arrow.BinaryTypes.String}, "text"},
		{arrow.RunEndEncodedOf(arrow.PrimitiveTypes.Int32, arrow.PrimitiveTypes.Float64), "double precision"},
		{&arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "Europe/Berlin"}, "timestamptz(9)"},
		{&arrow.Decimal32Type{Precision: 5, Scale: 2}, "decimal(5,2)"},
		{&arrow.Decimal256Type{Precision: 60, Scale: 2}, "decimal(38,2)"},
		{arrow.FixedWidthTypes.Date64, "date"},
		{arrow.FixedWidthTypes.Time32ms, "time"},
		{&arrow.FixedSizeBinaryType{ByteWidth: 3}, "bytea"},
		{arrow.FixedSizeListOf(2, arrow.LargeListOf(arrow.PrimitiveTypes.Uint8)), "smallint[][]"},
		{arrow.MapOf(catalog.Text, catalog.Date), "struct<key text, value date>[]"},
	} {
		got, err := SQL(c.in)
		if err != nil || catalog.TypeName(got) != c.want {
			t.Errorf("%s -> %v, %v; want %s", c.in, got, err, c.want)
		}
	}
	union := arrow.SparseUnionOf([]arrow.Field{{Name: "a", Type: catalog.Text}}, []arrow.UnionTypeCode{0})
	for _, dt := range []arrow.DataType{
		&arrow.Decimal256Type{Precision: 60, Scale: 50}, &arrow.Decimal128Type{Precision: 10, Scale: -2}, arrow.ListOf(union), arrow.StructOf(),
	} {
		if got, err := SQL(dt); err == nil {
			t.Errorf("%s -> %s, want an error", dt, got)
		}
	}
}
