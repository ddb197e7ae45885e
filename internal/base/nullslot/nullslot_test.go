package nullslot

import (
	"bytes"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// allBytes joins the buffers of an array and of its children, without their validity.
func allBytes(d arrow.ArrayData) (out []byte) {
	for _, b := range d.Buffers()[1:] {
		if b != nil {
			out = append(out, b.Bytes()...)
		}
	}
	for _, c := range d.Children() {
		out = append(out, allBytes(c)...)
	}
	return out
}

func TestClearLeavesNothingUnderANull(t *testing.T) {
	const secret = "\x7f\x7f" // the bytes of 32639
	number := arrow.PrimitiveTypes.Int16
	for _, c := range []struct {
		dt           arrow.DataType
		kept, hidden string
		trace        string
	}{
		{number, `1`, `32639`, secret},
		{arrow.FixedWidthTypes.Boolean, `false`, `true`, "\x04"},
		{arrow.BinaryTypes.String, `"a"`, `"SECRET"`, "SECRET"},
		{arrow.ListOf(number), `[1, null]`, `[32639]`, secret},
		{arrow.ListOf(arrow.BinaryTypes.String), `["a"]`, `["SECRET"]`, "SECRET"},
		{arrow.StructOf(arrow.Field{Name: "f", Type: number, Nullable: true}), `{"f": 1}`, `{"f": 32639}`, secret},
	} {
		const rows, null = 70, 66 // in the second word of the bitmap
		list := "[" + strings.Repeat(c.kept+",", null) + c.hidden + strings.Repeat(","+c.kept, rows-null-1) + "]"
		full, _, err := array.FromJSON(memory.DefaultAllocator, c.dt, strings.NewReader(list))
		if err != nil {
			t.Fatal(err)
		}
		valid := bytes.Repeat([]byte{0xff}, 9)
		valid[null/8] &^= 1 << (null % 8)
		buffers := append([]*memory.Buffer{memory.NewBufferBytes(valid)}, full.Data().Buffers()[1:]...)
		column := array.MakeFromData(array.NewData(c.dt, rows, buffers, full.Data().Children(), 1, 0))
		record := array.NewRecordBatch(arrow.NewSchema([]arrow.Field{{Type: c.dt, Nullable: true}}, nil), []arrow.Array{column}, rows)
		for _, inPlace := range []bool{false, true} {
			if !bytes.Contains(allBytes(column.Data()), []byte(c.trace)) {
				t.Fatalf("%s: the input has lost its hidden value", c.dt)
			}
			got := Clear(record, inPlace)
			if got.Column(0).String() != column.String() || bytes.Contains(allBytes(got.Column(0).Data()), []byte(c.trace)) {
				t.Errorf("%s, in place %t: %v has the bytes %q", c.dt, inPlace, got, allBytes(got.Column(0).Data()))
			}
		}
	}
}
