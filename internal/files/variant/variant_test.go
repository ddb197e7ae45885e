package variant

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	arrowvariant "github.com/apache/arrow-go/v18/parquet/variant"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/vectest"
)

const (
	noKeys = "\x01\x00\x00"
	// keysBAC has the keys b, a and c, in this order.
	keysBAC = "\x01\x03\x00\x01\x02\x03bac"
	one     = "\x0c\x01"
)

// stored returns a vector of a struct type, from rows in JSON. A binary is written in base64.
func stored(t testing.TB, dt arrow.DataType, rows ...any) *columnar.Vector {
	t.Helper()
	a, _, err := array.FromJSON(memory.DefaultAllocator, dt, bytes.NewReader(vectest.Must(json.Marshal(rows))))
	if err != nil {
		t.Fatal(err)
	}
	return vectest.Must(columnar.FromArrow(a, dt))
}

type object = map[string]any

func decodeAll(v *columnar.Vector, limit int) (texts []string, _ error) {
	out, err := NewDecoder(vectest.Must(NewShredding(v.Type))).Decode(v, limit)
	if err != nil {
		return nil, err
	}
	for row := range out.Len {
		if out.IsNull(row) {
			texts = append(texts, "NULL")
		} else {
			texts = append(texts, string(out.BytesAt(row)))
		}
	}
	return texts, nil
}

var plainType = vectest.Must(catalog.ParseType("struct<metadata bytea, value bytea>"))

func plain(metadata, value string) *columnar.Vector {
	column := func(text string) *columnar.Vector {
		return &columnar.Vector{Type: catalog.Bytea, Len: 1, Data: []byte(text), Offsets: []int32{0, int32(len(text))}}
	}
	return &columnar.Vector{Type: plainType, Len: 1, Children: []*columnar.Vector{column(metadata), column(value)}}
}

func decode(metadata, value string) (string, error) {
	texts, err := decodeAll(plain(metadata, value), 1<<24)
	return strings.Join(texts, ""), err
}

// encoded returns a primitive value with its parts in little-endian order.
func encoded(id byte, parts ...any) string {
	data := []byte{id << 2}
	for _, part := range parts {
		data = vectest.Must(binary.Append(data, binary.LittleEndian, part))
	}
	return string(data)
}

var primitiveCases = map[string]string{
	encoded(typeNull): `null`, encoded(typeTrue): `true`, encoded(typeFalse): `false`,
	encoded(typeInt8, int8(-128)):                                `-128`,
	encoded(typeInt16, int16(-300)):                              `-300`,
	encoded(typeInt32, int32(math.MaxInt32)):                     `2147483647`,
	encoded(typeInt64, int64(math.MinInt64)):                     `-9223372036854775808`,
	encoded(typeDouble, 3.0):                                     `3.0`,
	encoded(typeDouble, 1e-7):                                    `1e-7`,
	encoded(typeDouble, math.NaN()):                              `"NaN"`,
	encoded(typeDouble, math.Inf(-1)):                            `"-Infinity"`,
	encoded(typeFloat, float32(1.5)):                             `1.5`,
	encoded(typeFloat, float32(math.Inf(1))):                     `"Infinity"`,
	encoded(typeDecimal4, byte(2), int32(-5)):                    `-0.05`,
	encoded(typeDecimal8, byte(0), int64(-1e17)):                 `-100000000000000000`,
	encoded(typeDecimal16, byte(38), uint64(0), int64(1)):        `0.00000000000000000018446744073709551616`,
	encoded(typeDate, int32(-1)):                                 `"1969-12-31"`,
	encoded(typeTime, int64(3_723_000_004)):                      `"01:02:03.000004"`,
	encoded(typeTimestamp, int64(-1)):                            `"1969-12-31 23:59:59.999999"`,
	encoded(typeTimestampTZ, int64(1_500_000)):                   `"1970-01-01 00:00:01.5+00"`,
	encoded(typeTimestampNanos, int64(1)):                        `"1970-01-01 00:00:00.000000001"`,
	encoded(typeTimestampTZNanos, int64(-1)):                     `"1969-12-31 23:59:59.999999999+00"`,
	encoded(typeUUID, []byte("\x00\x11\x22\x33456789abcde\xff")): `"00112233-3435-3637-3839-6162636465ff"`,
	encoded(typeBinary, uint32(2), []byte("\x00\xff")):           `"\\x00ff"`,
	encoded(typeBinary, uint32(0)):                               `"\\x"`,
	encoded(typeString, uint32(5), []byte("\"ü\n\x00")):          `"\"ü\n\u0000"`,
	"\x01": `""`, "\x09hi": `"hi"`,
	"\x03\x00\x00": `[]`, "\x02\x00\x00": `{}`,
	// The keys are out of order, and so are the values.
	"\x02\x02\x00\x01\x01\x00\x02\x04\x08": `{"a":true,"b":false}`,
}

func TestBinaryValues(t *testing.T) {
	for value, want := range primitiveCases {
		if got, err := decode(keysBAC, value); got != want || err != nil {
			t.Errorf("%q is %s, want %s: %v", value, got, want, err)
		}
		for n := range len(value) {
			if got, err := decode(keysBAC, value[:n]); err == nil {
				t.Errorf("the first %d bytes of %q are read as %s", n, value, got)
			}
		}
	}
}

// encodedByArrow returns the metadata and the value that arrow-go builds from JSON.
func encodedByArrow(text string) (metadata, value string) {
	v := vectest.Must(arrowvariant.ParseJSON(text, false))
	return string(v.Metadata().Bytes()), string(v.Bytes())
}

// The sizes cross the widths of counts, keys and offsets.
func TestLargeValuesOfAnotherEncoder(t *testing.T) {
	for _, n := range []int{1, 63, 64, 255, 256, 70_000} {
		members := object{"list": slices.Repeat([]any{n, nil, object{"k": true}}, n), "text": strings.Repeat("x", n)}
		for i := range n {
			members[fmt.Sprint("key", i)] = i
		}
		want := string(vectest.Must(json.Marshal(members)))
		if got, err := decode(encodedByArrow(want)); got != want || err != nil {
			t.Errorf("size %d: got %.200s, %v", n, got, err)
		}
	}
}

// nested returns arrays that each have the inner one so many times, at the same offset.
func nested(depth, times int) string {
	var value []byte
	size := 2 + 4*(times+1)
	for level := depth; level > 0; level-- {
		value = append(append(value, 3<<2|basicArray, byte(times)), make([]byte, 4*times)...)
		value = binary.LittleEndian.AppendUint32(value, uint32((level-1)*size+1))
	}
	return string(value) + encoded(typeNull)
}

func TestDamageAndLimits(t *testing.T) {
	for _, c := range []struct{ metadata, value, want string }{
		{"", one, "metadata is empty"},
		{"\x02\x00\x00", one, "version 2"},
		{"\xc1\xff\xff\xff\xff", one, "outside its bytes"},
		{"\x01\x02\x00\x09\x02ab", "\x02\x01\x00\x00\x01\x00", "outside its bytes"},
		{"\x01\x01\x00\x01\xff", "\x02\x01\x00\x00\x01\x00", "not valid UTF-8"},
		{keysBAC, "\x02\x01\x03\x00\x01\x00", "lacks key 3"},
		{keysBAC, "\x02\x02\x01\x01\x00\x01\x02\x00\x00", `the key "a" twice`},
		{keysBAC, "\x42\xff\xff\xff\xff", "more keys"},
		{noKeys, "\x13\xff\xff\xff\xff", "outside its bytes"},
		{noKeys, "\x05\xff", "not valid UTF-8"},
		{noKeys, encoded(typeUUID + 1), "unknown type 21"},
		{noKeys, encoded(typeDecimal4, byte(39), int32(1)), "scale 39"},
		{noKeys, encoded(typeTime, int64(-1)), "outside the day"},
		{noKeys, nested(100, 2), "overlap"},
		{noKeys, nested(jsondoc.MaxDepth+1, 1), "levels deep"},
	} {
		if got, err := decode(c.metadata, c.value); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q, %.40q: got %.40s and %v, want %s", c.metadata, c.value, got, err, c.want)
		}
	}
	deepest, err := decode(noKeys, nested(jsondoc.MaxDepth, 1))
	if _, invalid := new(jsondoc.Parser).Parse([]byte(deepest)); err != nil || invalid != nil {
		t.Error(err, invalid)
	}
	const text = `[{"a":"xyz"},1]`
	for limit := range len(text) + 1 {
		if _, err := decodeAll(plain(encodedByArrow(text)), limit); errors.Is(err, ErrTooLarge) != (limit < len(text)) {
			t.Errorf("limit %d: %v", limit, err)
		}
	}
}

var shreddedType = vectest.Must(catalog.ParseType("struct<metadata bytea, value bytea, typed_value struct<" +
	"d struct<typed_value struct<value bytea, typed_value text>[]>, b struct<value bytea, typed_value integer>>>"))

func TestShreddedValues(t *testing.T) {
	const others = "\x02\x02\x01\x02\x00\x01\x02\x04\x08" // a and c
	row := func(value string, typed object) object {
		fields := object{"metadata": []byte(keysBAC), "typed_value": typed}
		if value != "" {
			fields["value"] = []byte(value)
		}
		return fields
	}
	elements := []any{object{"typed_value": "x"}, object{"value": []byte(one)}, object{}, nil}
	got, err := decodeAll(stored(t, shreddedType,
		nil,
		row(encoded(typeNull), nil),
		row("", nil),
		row(one, nil),
		row("", object{"b": object{}}),
		row("", object{"b": object{"value": []byte(encoded(typeNull))}, "d": object{"typed_value": []any{}}}),
		row(others, object{"b": object{"typed_value": 7}, "d": object{"typed_value": elements}}),
		row(others, object{"b": object{"value": []byte(others)}}),
	), 1<<20)
	want := []string{
		"NULL", "null", "null", "1", "{}", `{"b":null,"d":[]}`, `{"a":true,"b":7,"c":false,"d":["x",1,null,null]}`,
		`{"a":true,"b":{"a":true,"c":false},"c":false}`,
	}
	if !slices.Equal(got, want) || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	for want, bad := range map[string]object{
		"no metadata":       {"value": []byte(one)},
		"both a value":      row(one, object{}),
		"and a typed_value": row("", object{"b": object{"value": []byte(one), "typed_value": 7}}),
		`the key "b" twice`: row("\x02\x01\x00\x00\x01\x00", object{"b": object{"typed_value": 7}}),
	} {
		if got, err := decodeAll(stored(t, shreddedType, bad), 1<<20); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %q and %v, want %s", got, err, want)
		}
	}
}

func TestTypesThatAreNoVariants(t *testing.T) {
	for name, want := range map[string]string{
		"struct<value bytea>":                             "no binary field metadata",
		"struct<metadata bytea>":                          "neither",
		"struct<metadata bytea, value text>":              `unexpected field "value"`,
		"struct<metadata bytea, typed_value integer[]>":   "in place of a group",
		"struct<metadata bytea, typed_value json>":        "shredded as json",
		"struct<metadata bytea, value bytea, more bytea>": `unexpected field "more"`,
	} {
		if _, err := NewShredding(vectest.Must(catalog.ParseType(name))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
}

// FuzzDecode checks that any bytes give valid JSON or an error.
func FuzzDecode(f *testing.F) {
	for value := range primitiveCases {
		f.Add(keysBAC, value)
	}
	metadata, value := encodedByArrow(`{"a":[1,{"b":"c"},[]],"d":{"a":1.5}}`)
	f.Add(metadata, value)
	f.Fuzz(func(t *testing.T, metadata, value string) {
		text, err := decode(metadata, value)
		if err == nil && !json.Valid([]byte(text)) {
			t.Fatalf("%q is no JSON", text)
		}
	})
}

// BenchmarkDecode compares the decoder with that of arrow-go.
func BenchmarkDecode(b *testing.B) {
	metadata, value := encodedByArrow(`{"city":"Ely","id":123456,"tags":["a","b","c"],"user":{"age":41,"name":"Ann Lee","ok":true}}`)
	b.Run("skein", func(b *testing.B) {
		v, d := plain(metadata, value), NewDecoder(vectest.Must(NewShredding(plainType)))
		b.ReportAllocs()
		for b.Loop() {
			vectest.Must(d.Decode(v, 1<<20))
		}
	})
	b.Run("arrow-go", func(b *testing.B) {
		metadata, value := []byte(metadata), []byte(value)
		b.ReportAllocs()
		for b.Loop() {
			vectest.Must(vectest.Must(arrowvariant.New(metadata, value)).MarshalJSON())
		}
	})
}
