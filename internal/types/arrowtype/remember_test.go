package arrowtype

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/internal/types/coltype"
)

func fromJSON(t *testing.T, dt arrow.DataType, text string) arrow.Array {
	t.Helper()
	a, _, err := array.FromJSON(memory.DefaultAllocator, dt, strings.NewReader(text))
	if err != nil {
		t.Fatalf("%s as %s: %v", text, dt, err)
	}
	return a
}

func TestIngestedTypesComeBack(t *testing.T) {
	p := arrow.PrimitiveTypes
	for _, c := range []struct {
		dt                  arrow.DataType
		stored, want, unfit string // Want is empty if it is written as stored.
	}{
		{dt: p.Uint8, stored: "[0, null, 255]", unfit: "[256]"},
		{dt: p.Uint64, stored: `["0", null, "7"]`, want: "[0, null, 7]", unfit: `["-1"]`},
		{dt: arrow.BinaryTypes.LargeString, stored: `["a", null, "bc"]`},
		{dt: &arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "Asia/Tokyo"}, stored: "[1, null, 2]"},
		{dt: arrow.FixedWidthTypes.Duration_s, stored: `[null, {"days": 1, "nanoseconds": 2000000000}]`, want: "[null, 86402]", unfit: `[{"months": 1}]`},
		{dt: arrow.FixedSizeListOf(2, p.Int8), stored: "[[0, 1], null, [2, null]]", unfit: "[[1]]"},
		{dt: arrow.MapOf(p.Int64, p.Uint16), stored: `[[], null, [{"key": 1, "value": 2}]]`, unfit: `[[{"key": null, "value": 2}]]`},
		{dt: &arrow.DictionaryType{IndexType: p.Int8, ValueType: arrow.BinaryTypes.String}, stored: `["x", "a", null, "b", "a"]`},
	} {
		sql, err := SQL(c.dt)
		if err != nil {
			t.Fatal(err)
		}
		f, err := Ingested(arrow.Field{Type: sql}, Remember(arrow.Field{Type: c.dt}))
		if err != nil || f.Type.String() != c.dt.String() {
			t.Errorf("%s comes back as %s: %v", c.dt, f.Type, err)
			continue
		}
		if c.want == "" {
			c.want = c.stored
		}
		stored, want := fromJSON(t, coltype.StorageType(sql), c.stored), fromJSON(t, f.Type, c.want)
		got, err := Convert(array.NewSlice(stored, 1, int64(stored.Len())), f.Type)
		if err != nil {
			t.Fatalf("%s: %v", c.dt, err)
		}
		for i := range got.Len() {
			if got.ValueStr(i) != want.ValueStr(i+1) {
				t.Errorf("%s: value %d is %s, want %s", c.dt, i, got.ValueStr(i), want.ValueStr(i+1))
			}
		}
		if c.unfit != "" {
			if got, err := Convert(fromJSON(t, stored.DataType(), c.unfit), f.Type); err == nil {
				t.Errorf("%s becomes %s", c.unfit, got)
			}
		}
	}
}

func FuzzIngested(f *testing.F) {
	f.Add(`{"type": "map", "of": [{"of": [{"type": "uint8"}, {"index": "int8"}]}]}`)
	f.Add(`{"type": "fixed_size_list", "size": 2}`)
	sql, err := SQL(arrow.MapOf(arrow.PrimitiveTypes.Int16, arrow.BinaryTypes.String))
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, remembered string) {
		field, err := Ingested(arrow.Field{Type: sql}, remembered)
		if err != nil {
			return
		}
		stored := fromJSON(t, coltype.StorageType(sql), `[[{"key": 1, "value": "a"}, {"key": 2, "value": null}]]`)
		if got, err := Convert(stored, field.Type); err == nil && got.Len() != 1 {
			t.Errorf("%s gives %d rows", remembered, got.Len())
		}
	})
}
