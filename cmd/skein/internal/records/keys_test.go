package records

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"skein/cmd/skein/internal/records/registry"
)

func TestKeyFormats(t *testing.T) {
	const id = "30303030-3030-3030-3030-303030303030"
	for _, c := range [][4]string{
		{"int16", "integer", "\xff\xfe", "-2"}, {"int32", "bigint", "1234", "825373492"}, {"int64", "text", "\x80\x00\x00\x00\x00\x00\x00\x00", "-9223372036854775808"},
		{"float", "real", "\x3d\xcc\xcc\xcd", "0.1"}, {"double", "double precision", "\xff\xf0\x00\x00\x00\x00\x00\x00", "-Inf"},
		{"uuid", "text", strings.Repeat("0", 16), id}, {"uuid", "text", id, id}, {"bytes", "bytea", "\x00\xff", "AP8="},
		{"text", "text", `"a"`, `"a"`}, {"json", "text", `"a"`, "a"}, {"json", "integer", "\x00\x00\x00\x00\x0712", "12"},
		{"auto", "integer", "\x01" + strings.Repeat("g", 16) + "12", "12"},
	} {
		expect(t, decoderOf(t, "k "+c[1]+" KEY", Options{Upsert: true, KeyFormat: c[0]}), c[2]+" => ", "delete[k="+c[3]+"]")
	}
	for format, code := range map[string]string{"int16": "22P04", "int32": "22P04", "int64": "22P04", "float": "22P04", "double": "22P04", "uuid": "22P04", "json": "22P02"} {
		expect(t, decoderOf(t, "k text KEY", Options{Upsert: true, KeyFormat: format}), "abc => ", code)
	}
	same(t, designed(t, Options{Upsert: true, KeyColumn: "k", KeyFormat: "int32"}, nil, `1234 => {"a":1}`, `1 => {"a":1}`), "a bigint; k integer")
	for _, format := range []string{"int", AvroKeys} {
		same(t, Options{KeyFormat: format}.Check() != nil, true)
	}
}

func TestAmbiguousKeysAreReportedOnce(t *testing.T) {
	d := decoderOf(t, "k integer KEY", Options{Upsert: true})
	for i, keys := range [][]string{{`123 => `, `"12" => `, `{"k":12} => `}, {`1234 => `}, {`12 => `}} {
		same(t, len(decode(t, d, recordsOf(keys...)).Notices), i%2)
	}
	same(t, decode(t, decoderOf(t, "k integer KEY", Options{Upsert: true, KeyFormat: "text"}), recordsOf(`1234 => `)).Notices, nil)
}

func TestSchemasByHeaderAndGUID(t *testing.T) {
	guid := "\x01" + strings.Repeat("\x00", 15) + "\x07"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/schemas/ids/1" && r.URL.Path != "/schemas/guids/00000000-0000-0000-0000-000000000007" {
			http.NotFound(w, r) // as a registry without GUIDs does
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]string{"schema": `"long"`})
	}))
	defer server.Close()
	c, err := registry.New(registry.Config{URL: server.URL, Lag: time.Millisecond})
	must(t, err)
	d := decoderOf(t, "v jsonb", Options{Registry: c, ValueColumn: "v"})
	for _, c := range [][3]string{
		{guid, "\x02", "[v=1]"}, {avroOf(1), "\x02", "[v=1]"}, {"", guid + "\x02", "[v=1]"}, {guid, avroOf(1, 1), "[v=1]"},
		{"\x01short", "\x02", "22P04"}, {guid, "", "22P04"}, {"", "\x01" + strings.Repeat("junk", 5), "0A000"},
	} {
		r := Record{Value: []byte(c[1])}
		if c[0] != "" {
			r.ValueSchema = []byte(c[0])
		}
		b := decode(t, d, []Record{r})
		if len(b.Rejects) > 0 {
			same(t, string(b.Rejects[0].Err.Code), c[2])
		} else {
			same(t, "["+rowsOf(b.Steps[0])[0][0]+"]", c[2])
		}
		_, framed := r.Framed()
		expect(t, d, string(framed), c[2])
	}
	expect(t, decoderOf(t, "a integer", Options{}), guid+`{"a":1}`, "[a=1]")
}

// FuzzKeys checks that no key fails a batch.
func FuzzKeys(f *testing.F) {
	f.Add("\x01" + strings.Repeat("g", 16) + `{"k":1}`)
	f.Add("\x7f\xc0\x00\x00")
	f.Fuzz(func(t *testing.T, key string) {
		for _, format := range KeyFormats() {
			if format != AvroKeys {
				decode(t, decoderOf(t, "k text KEY", Options{Upsert: true, KeyFormat: format}), []Record{{Key: []byte(key), KeySchema: []byte(key)}})
			}
		}
	})
}
