package avroread

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"skein/catalog"
	"skein/internal/exec/vectest"
	"skein/internal/files/unpack"
	"skein/internal/files/writer"
	"skein/internal/types/numericvec"
	"skein/sqlstate"
)

const marker = "0123456789abcdef"

func long(x int64) string  { return string(binary.AppendVarint(nil, x)) }
func text(s string) string { return long(int64(len(s))) + s }
func fields(all ...string) string {
	for i := range all {
		all[i] = fmt.Sprintf(`{"name": "%c", "type": %s}`, 'a'+i, all[i])
	}
	return `{"type": "record", "name": "top", "namespace": "x", "fields": [` + strings.Join(all, ", ") + `]}`
}
func logical(stored, name string) string {
	return fmt.Sprintf(`{"type": %q, "logicalType": %q}`, stored, name)
}

func header(schema, codec string) string {
	return Magic + long(2) + text("avro.schema") + text(schema) + text("avro.codec") + text(codec) + long(0) + marker
}

func block(count int64, data string) string { return long(count) + text(data) + marker }

func open(data string, limit unpack.Limit) (*File, error) {
	content := func(context.Context) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(data)), nil }
	return Open(context.Background(), content, int64(len(data)), limit, false)
}

func TestWideDecimalsAsNumerics(t *testing.T) {
	data := header(fields(`{"type": "bytes", "logicalType": "decimal", "precision": 77, "scale": 38}`), "null") +
		block(1, text("\xff"+strings.Repeat("\x00", 16)))
	content := func(context.Context) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(data)), nil }
	f := vectest.Must(Open(t.Context(), content, int64(len(data)), unpack.Limit{}, true))
	batches := vectest.Must(f.Read(t.Context(), []int{0}, []int{0}, 1))
	defer batches.Close()
	if got := numericvec.At(vectest.Must(batches.Next()).Cols[0], 0).String(); got != "-3.40282366920938463463374607431768211456" {
		t.Errorf("got %s", got)
	}
}

// read returns the types of some columns, or of all, and their rows.
func read(data string, columns ...int) (types string, rows []string, _ error) {
	f, err := open(data, unpack.Limit{Shares: 256})
	if err != nil {
		return "", nil, err
	}
	var names []string
	for i, all := 0, columns == nil; all && i < f.Schema().NumFields(); i++ {
		columns = append(columns, i)
	}
	for _, c := range columns {
		names = append(names, catalog.TypeName(f.Schema().Field(c).Type))
	}
	batches, err := f.Read(context.Background(), []int{0}, columns, 1)
	if err != nil {
		return "", nil, err
	}
	for {
		b, err := batches.Next()
		if b == nil {
			return strings.Join(names, ", "), rows, errors.Join(err, batches.Close())
		}
		lines := make([][]byte, b.Len)
		for _, v := range b.Cols {
			appendText, err := writer.NewPrinter(v)
			if err != nil {
				return "", nil, err
			}
			for row := range lines {
				if lines[row] = append(lines[row], '|'); !v.IsNull(row) {
					lines[row] = appendText(lines[row], row)
				}
			}
		}
		for _, line := range lines {
			rows = append(rows, string(line[1:]))
		}
	}
}

const (
	decimal = `{"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}`
	point   = `{"type": "record", "name": "point", "fields": [{"name": "x", "type": ["null", "int"], "default": 5}]}`
	suit    = `{"type": "enum", "name": "suit", "symbols": ["up", "down"]}`
)

var typeCases = []struct{ schema, data, typ, want string }{
	{`"null"`, "", "text", ""},
	{`"boolean"`, "\x01", "boolean", "true"},
	{`"int"`, long(-1 << 31), "integer", "-2147483648"},
	{`{"type": {"type": "long"}}`, long(-1 << 63), "bigint", "-9223372036854775808"},
	{`"float"`, "\x00\x00\xc0\x3f", "real", "1.5"},
	{`"bytes"`, text("\x00\xff"), "bytea", `\x00ff`},
	{`["string", "null"]`, long(0) + text("é"), "text", "é"},
	{`["string", "null"]`, long(1), "text", ""},
	{`["null", "string"]`, long(1) + text("a"), "text", "a"},
	{`["null"]`, long(0), "text", ""},
	{suit, long(1), "text", "down"},
	{`{"type": "fixed", "name": "f", "size": 2}`, "ab", "bytea", `\x6162`},
	{decimal, text("\xff\x6a"), "decimal(4,2)", "-1.50"},
	{`{"type": "fixed", "name": "f", "size": 20, "logicalType": "decimal", "precision": 45}`, strings.Repeat("\xff", 11) + strings.Repeat("\x00", 9), "decimal(38,0)", "-4722366482869645213696"},
	{`{"type": "bytes", "logicalType": "decimal", "precision": 1, "scale": 2}`, text("a"), "bytea", `\x61`},
	{logical("string", "uuid"), text("123e4567-e89b-12d3-a456-426614174000"), "uuid", "123e4567-e89b-12d3-a456-426614174000"},
	{logical("int", "date"), long(-1), "date", "1969-12-31"},
	{logical("long", "date"), long(-1), "bigint", "-1"},
	{logical("int", "time-millis"), long(1500), "time", "00:00:01.5"},
	{logical("long", "local-timestamp-nanos"), long(1), "timestamp(9)", "1970-01-01 00:00:00.000000001"},
	{`{"type": "fixed", "name": "f", "size": 12, "logicalType": "duration"}`, "\x01\x00\x00\x00\x02\x00\x00\x00\xb8\x0b\x00\x00", "interval", "1 mon 2 days 00:00:03"},
	{`{"type": "array", "items": ` + decimal + `}`, long(-1) + long(2) + text("\x01") + long(1) + text("\x02") + long(0), "decimal(4,2)[]", "{0.01,0.02}"},
	{`{"type": "map", "values": "int"}`, long(1) + text("k") + long(7) + long(0), "struct<key text, value integer>[]", `{"{\"key\":\"k\",\"value\":7}"}`},
	{`["null", ` + point + `]`, long(1) + long(0), "struct<x integer>", `{"x":null}`},
	{`["int", "null", ` + suit + `]`, long(2) + long(0), "struct<int integer, suit text>", `{"int":null,"suit":"up"}`},
	{`["int", "null", ` + suit + `]`, long(1), "struct<int integer, suit text>", ""},
}

// Each type is read as the top level and as a field, and is skipped.
func TestTypes(t *testing.T) {
	for _, c := range typeCases {
		record := header(fields(c.schema, `"int"`), "null") + block(2, strings.Repeat(c.data+long(7), 2))
		for _, run := range []struct {
			data, typ, want string
			columns         []int
		}{
			{header(c.schema, "null") + block(1, c.data) + block(0, "") + block(1, c.data), c.typ, c.want, nil},
			{record, "integer, " + c.typ, "7|" + c.want, []int{1, 0}},
			{record, "integer", "7", []int{1}},
		} {
			typ, rows, err := read(run.data, run.columns...)
			if err != nil || !strings.EqualFold(typ, run.typ) || len(rows) != 2 || rows[0] != run.want || rows[1] != run.want {
				t.Errorf("%s: %s %q, %v; want %s %q", c.schema, typ, rows, err, run.typ, run.want)
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	one := func(schema, data string) string { return header(schema, "null") + block(1, data) }
	doubling := []string{`{"type": "record", "name": "r0", "fields": [{"name": "a", "type": "null"}]}`}
	for i := range 20 {
		doubling = append(doubling, fmt.Sprintf(`{"type": "record", "name": "r%d", "fields": [{"name": "a", "type": "r%d"}, {"name": "b", "type": "x.r%[2]d"}]}`, i+1, i))
	}
	ints := header(`"int"`, "null")
	for _, c := range []struct {
		data string
		code sqlstate.Code
		want string
	}{
		{one(fields(`["null", "top"]`), long(0)), "0A000", `"top" is recursive`},
		{one(fields(), ""), "0A000", "no fields"},
		{one(fields(doubling...), ""), "54000", "100000 fields"},
		{one(strings.Repeat(`{"type": "array", "items": `, 101)+`"int"`+strings.Repeat("}", 101), ""), "54000", "100 levels"},
		{one(`"other"`, ""), "XX001", "unknown type"},
		{header(`"int"`, "lzo"), "0A000", `"lzo"`},
		{Magic + long(1) + long(1<<40), "54000", "header"},
		{one(`"int"`, long(1<<31)), "XX001", "no value of the type int"},
		{one(`"boolean"`, "\x02"), "XX001", "boolean"},
		{one(suit, long(2)), "XX001", "no member 2"},
		{one(`["null", "int"]`, long(-1)), "XX001", "no member -1"},
		{one(`"string"`, long(1<<40)), "XX001", "within its block"},
		{one(`"string"`, text("\xff")), "22021", `row 1, column "value"`},
		{one(`"string"`, text("\x00")), "22021", "NUL"},
		{one(decimal, text("\x27\x10")), "22003", "does not fit"},
		{one(decimal, text("\x01"+strings.Repeat("\x00", 16))), "22003", "does not fit"},
		{one(logical("string", "uuid"), text("x")), "22P02", "UUID"},
		{one(logical("long", "time-micros"), long(-1)), "22008", "time of day"},
		{one(`{"type": "array", "items": "int"}`, long(1<<60)), "XX001", "within its block"},
		{ints + block(2, long(1)), "XX001", "row 2"},
		{ints + block(1, long(1)+long(2)), "XX001", "more bytes than its rows"},
		{ints + block(-1, ""), "XX001", "negative"},
		{ints + long(1) + long(1<<40), "54000", "block"},
		{ints + long(1) + text(long(1)) + strings.ToUpper(marker), "XX001", "marker"},
		{header(`"null"`, "null") + block(1<<60, ""), "XX001", "cannot have"},
		{header(`"null"`, "null") + block(1<<21, ""), "54000", "expands"},
		{header(`"int"`, "snappy") + block(1, "\x01\x00\x02sum!"), "XX001", "checksum"},
		{header(`"int"`, "snappy") + block(1, "\xff\xff\xff\x7fsum!"), "XX001", "snappy"},
		{header(`"int"`, "deflate") + block(1, "\xff"), "XX001", "deflate"},
	} {
		if _, _, err := read(c.data); err == nil || sqlstate.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.150q: %v, want %s with %q", c.data, err, c.code, c.want)
		}
	}
	whole := ints + block(2, long(1)+long(2))
	for i := range whole {
		if _, rows, err := read(whole[:i]); (sqlstate.CodeOf(err) == sqlstate.DataCorrupted) == (i == len(ints)) || len(rows) > 0 {
			t.Errorf("the first %d bytes: %q, %v", i, rows, err)
		}
	}
}

// Elements without bytes count for the size of a row.
func TestEndlessArray(t *testing.T) {
	root, err := parseSchema([]byte(`{"type": "array", "items": "null"}`), false)
	if err != nil {
		t.Fatal(err)
	}
	n := root.children[0]
	for _, decode := range []func(*decoder){func(d *decoder) { d.skip(n) }, func(d *decoder) { d.value(newColumn(n, n.typ)) }} {
		d := &decoder{rest: []byte(long(1 << 60)), used: maxBlockBytes - 1000}
		if decode(d); sqlstate.CodeOf(d.err) != sqlstate.ProgramLimitExceeded {
			t.Error(d.err)
		}
	}
}

// written returns a file of another writer, whose row i has i and, unless 3 divides i, its digits.
func written(t testing.TB, rows int, options ...ocf.WriterOpt) string {
	var b bytes.Buffer
	w, err := ocf.NewWriter(&b, avro.MustParse(fields(`"long"`, `["null", "string"]`)), append(options, ocf.WithBlockCount(1500))...)
	for i := 0; i < rows && err == nil; i++ {
		row := map[string]any{"a": int64(i), "b": nil}
		if i%3 != 0 {
			row["b"] = fmt.Sprint(i)
		}
		err = w.Encode(row)
	}
	if err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestCodecsAndBatches(t *testing.T) {
	for _, codec := range []ocf.Codec{ocf.DeflateCodec(1), ocf.SnappyCodec(), ocf.MustZstdCodec(nil, nil)} {
		_, rows, err := read(written(t, 9000, ocf.WithCodec(codec)))
		if err != nil || len(rows) != 9000 {
			t.Fatalf("%s: %d rows, %v", codec.Name(), len(rows), err)
		}
		for i, row := range rows {
			if want := fmt.Sprintf("%d|%[1]d", i); i%3 != 0 && row != want || i%3 == 0 && row != fmt.Sprint(i, "|") {
				t.Fatalf("%s: row %d is %s", codec.Name(), i, row)
			}
		}
	}
}

func BenchmarkRead(b *testing.B) {
	data := written(b, 200_000)
	b.SetBytes(int64(len(data)))
	b.ReportAllocs()
	for b.Loop() {
		f, err := open(data, unpack.Limit{})
		if err != nil {
			b.Fatal(err)
		}
		batches, err := f.Read(context.Background(), []int{0}, []int{0, 1}, 1)
		for more := true; more && err == nil; {
			batch, nextErr := batches.Next()
			more, err = batch != nil, nextErr
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range typeCases {
		f.Add(c.schema, c.data)
	}
	f.Fuzz(func(t *testing.T, schema, data string) {
		for _, file := range []string{header(schema, "null") + block(1, data), header(schema, "snappy") + data, Magic + data} {
			if _, _, err := read(file); err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
				t.Error(err)
			}
		}
	})
}
