// Package writertest generates rows of every SQL type for tests of export and load.
package writertest

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar"
)

// Types returns every scalar type that a column can have, then lists and structs.
func Types() []arrow.DataType {
	names := strings.Split("boolean;smallint;integer;bigint;real;double precision;decimal(1,0);decimal(9,9);decimal(18,2);"+
		"decimal(19,0);decimal(38,10);text;bytea;date;time;timestamp(0);timestamp(3);timestamp(6);timestamp(9);"+
		"timestamptz(0);timestamptz(6);timestamptz(9);interval;uuid;json;jsonb", ";")
	for _, name := range names {
		names = append(names, name+"[]")
	}
	names = append(names, "integer[][]", "text[][][]", "struct<a boolean>", `struct<n decimal(5,1), "B c" text, i interval, j jsonb>`,
		"struct<l boolean[], s struct<x real, y text[]>>", "struct<t timestamp(0), u uuid>[]", "struct<r integer[][]>[][]")
	types := make([]arrow.DataType, len(names))
	for i, name := range names {
		var err error
		types[i], err = catalog.ParseType(name)
		if err != nil {
			panic(err)
		}
	}
	return types
}

// Schema returns nullable columns c0, c1 and so on.
func Schema(types ...arrow.DataType) *arrow.Schema {
	fields := make([]arrow.Field, len(types))
	for i, dt := range types {
		fields[i] = arrow.Field{Name: fmt.Sprint("c", i), Type: dt, Nullable: true}
	}
	return arrow.NewSchema(fields, nil)
}

// Batch draws n rows in physical types, with many NULLs and extreme values.
func Batch(t *rapid.T, schema *arrow.Schema, n int) *columnar.Batch {
	batch := &columnar.Batch{Len: n}
	for _, f := range schema.Fields() {
		b, err := columnar.NewBuilder(catalog.PhysicalType(f.Type))
		if err != nil {
			t.Fatal(err)
		}
		for range n {
			appendValue(t, b)
		}
		batch.Cols = append(batch.Cols, b.Finish())
	}
	return batch
}

// Batches draws up to three batches. They have selections, slices, constants, and enough
// repetition for a Parquet dictionary.
func Batches(t *rapid.T, schema *arrow.Schema) (batches []*columnar.Batch) {
	for range rapid.IntRange(0, 3).Draw(t, "batches") {
		b := Batch(t, schema, 4)
		shape := rapid.SampledFrom([]string{"plain", "repeated", "selection", "slice", "constant"}).Draw(t, "shape")
		for i, v := range b.Cols {
			switch shape {
			case "repeated":
				v = columnar.Gather(v, slices.Concat(slices.Repeat([]int32{0, 1, 2}, 15), slices.Repeat([]int32{3}, 30)), nil)
			case "selection":
				b.Sel = []int32{1, 3}
			case "slice":
				v = v.Slice(1, 3)
			case "constant":
				v = v.Slice(0, 1).Clone()
				v.Const, v.Len = true, 3
			}
			b.Cols[i], b.Len = v, v.Len
		}
		batches = append(batches, b)
	}
	return batches
}

var texts = []string{
	"", " ", "NULL", "null", `\N`, "NA", "N/A", "n/a", "None", "NaN", "nan", "-", `\.`, "#", "# c", "\ufeffx", "\u00a0", "sep=;",
	`"`, `""`, "'", `\`, `\"`, ",", ";", "\t", "|", "\n", "\r", "\r\n", "a\n\nb", " a ", "{}", "{a,b}", "(,)", "[1]", `{"a":1}`,
	"=1+1", "007", "1e5", "true", "2024-01-01", "\x1a", "\x1b[2J", "\x7f", "\u0085", "\u2028", "\u202e", "\ufffd", "<&>", "雁🪿", "c0",
}

// The documents are in the normal form of JSONB.
var documents = []string{
	`null`, `true`, `1`, `1.50`, `12345678901234567890123`, `""`, `"a"`, `"null"`, `"1"`, `"a\"b\\"`, `[]`, `{}`, `[1, null]`, `{"a": {"b": ["é"]}}`,
}

func appendValue(t *rapid.T, b *columnar.Builder) {
	if rapid.IntRange(0, 4).Draw(t, "null") == 4 {
		b.AppendNull()
		return
	}
	switch dt := b.Type().(type) {
	case *arrow.NullType:
		b.AppendNull()
	case *arrow.ListType:
		for range rapid.IntRange(0, 3).Draw(t, "length") {
			appendValue(t, b.Child(0))
		}
		b.EndValue()
	case *arrow.StructType:
		for i := range dt.NumFields() {
			appendValue(t, b.Child(i))
		}
		b.EndValue()
	default:
		if err := b.AppendBytes(scalarBytes(t, dt)); err != nil {
			t.Fatal(err)
		}
	}
}

func image[T any](value T) []byte { return columnar.Bytes([]T{value}) }

func scalarBytes(t *rapid.T, dt arrow.DataType) []byte {
	between := func(low, high int64) int64 {
		return rapid.OneOf(rapid.Int64Range(low, high), rapid.SampledFrom([]int64{low, high, 0})).Draw(t, "number")
	}
	int32s := func() int32 { return int32(between(math.MinInt32, math.MaxInt32)) }
	switch scalar.KindOf(dt) {
	case scalar.Bool:
		return image(rapid.Bool().Draw(t, "bool"))
	case scalar.Int2:
		return image(int16(between(math.MinInt16, math.MaxInt16)))
	case scalar.Int4:
		return image(int32s())
	case scalar.Int8:
		return image(between(math.MinInt64, math.MaxInt64))
	case scalar.Real:
		return image(float(t, rapid.Float32(), math.MaxFloat32, math.SmallestNonzeroFloat32))
	case scalar.Double:
		return image(float(t, rapid.Float64(), math.MaxFloat64, math.SmallestNonzeroFloat64))
	case scalar.Decimal:
		p := int(dt.(arrow.DecimalType).GetPrecision())
		digits := rapid.OneOf(rapid.Just(strings.Repeat("9", p)), rapid.StringOfN(rapid.RuneFrom([]rune("0123456789")), 1, p, -1)).Draw(t, "digits")
		n, _ := new(big.Int).SetString(rapid.SampledFrom([]string{"", "-"}).Draw(t, "sign")+digits, 10)
		return image(decimal128.FromBigInt(n))[:columnar.Width(dt)]
	case scalar.Text:
		return []byte(strings.ReplaceAll(rapid.OneOf(rapid.SampledFrom(texts), rapid.String()).Draw(t, "text"), "\x00", ""))
	case scalar.JSON:
		return []byte(rapid.SampledFrom(append([]string{" {\"b\":1,\r\n\"b\":\"\\u00e9\"}\t", "1E2"}, documents...)).Draw(t, "json"))
	case scalar.JSONB:
		return []byte(rapid.SampledFrom(documents).Draw(t, "jsonb"))
	case scalar.Bytea:
		return rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")
	case scalar.UUID:
		return rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "uuid")
	case scalar.Date:
		return image(int32(between(minDay, maxDateDay)))
	case scalar.Time:
		return image(between(0, calendar.MicrosPerDay-1))
	case scalar.Interval:
		return image(arrow.MonthDayNanoInterval{Months: int32s(), Days: int32s(), Nanoseconds: between(math.MinInt64, math.MaxInt64)})
	}
	perDay := calendar.UnitsPerSecond(dt) * calendar.SecondsPerDay
	if dt.(*arrow.TimestampType).Unit == arrow.Nanosecond {
		return image(between(math.MinInt64+1, math.MaxInt64))
	}
	return image(between(minDay*perDay, (maxTimestampDay+1)*perDay-1))
}

// The range of dates and timestamps, in days since 1970.
const minDay, maxDateDay, maxTimestampDay = -2440588, 2145042905, 106751990

func float[T float32 | float64](t *rapid.T, finite *rapid.Generator[T], largest, smallest T) T {
	special := []T{T(math.NaN()), T(math.Inf(1)), T(math.Inf(-1)), T(math.Copysign(0, -1)), largest, -largest, smallest, 1e6, 1e15, 1e-4}
	return rapid.OneOf(finite, rapid.SampledFrom(special)).Draw(t, "float")
}

// Rows returns each row as text that tells all values apart. Tabs separate the columns.
func Rows(batches ...*columnar.Batch) (rows []string) {
	for _, b := range batches {
		b = b.Clone()
		cells := make([]string, len(b.Cols))
		for row := range b.Len {
			for i, v := range b.Cols {
				cells[i] = exact(v, row)
			}
			rows = append(rows, strings.Join(cells, "\t"))
		}
	}
	return rows
}

// Compare fails the test at the first value that differs between two results of Rows.
func Compare(t interface{ Fatalf(string, ...any) }, want, got []string) {
	if len(got) != len(want) {
		t.Fatalf("%d rows, want %d", len(got), len(want))
	}
	for row := range want {
		if got[row] == want[row] {
			continue
		}
		a, b, i := strings.Split(got[row], "\t"), strings.Split(want[row], "\t"), 0
		for i < min(len(a), len(b))-1 && a[i] == b[i] {
			i++
		}
		t.Fatalf("row %d, column %d of %d: got %s, want %s", row, i, len(a), a[i], b[i])
	}
}

func exact(v *columnar.Vector, row int) string {
	if v.IsNull(row) {
		return "NULL"
	}
	if v.Const {
		row = 0
	}
	var parts []string
	switch width := columnar.Width(v.Type); {
	case v.Type.ID() == arrow.LIST:
		for from, to := v.Elements(row); from < to; from++ {
			parts = append(parts, exact(v.Children[0], from))
		}
	case v.Type.ID() == arrow.STRUCT:
		for _, child := range v.Children {
			parts = append(parts, exact(child, row))
		}
	case v.Type.ID() == arrow.FLOAT32: // NaNs are alike
		return fmt.Sprint(columnar.Values[float32](v)[row])
	case v.Type.ID() == arrow.FLOAT64:
		return fmt.Sprint(columnar.Values[float64](v)[row])
	case v.Type.ID() == arrow.DECIMAL64:
		return fmt.Sprintf("%x", image(decimal128.FromI64(columnar.Values[int64](v)[row])))
	case width > 0:
		return fmt.Sprintf("%x", v.Data[row*width:][:width])
	default:
		return fmt.Sprintf("%q", v.BytesAt(row))
	}
	return fmt.Sprint(parts)
}
