package avroread

import (
	"encoding/json"
	"testing"
)

// messages has schemas, messages, and their JSON or "" for an error.
var messages = [][3]string{
	{`{"type":"map","values":["null","boolean","string"]}`, "\x04\x02a\x02\x01\x02\"\x00\x00", `{"a":true,"\"":null}`},
	{`{"type":"array","items":"float"}`, "\x03\x10\xcd\xcc\xcc\x3d\x00\x00\x80\xff\x00", `[0.1,"-Infinity"]`},
	{`{"type":"record","name":"a.L","fields":[{"name":"next","type":["null","L"]}]}`, "\x02\x00", `{"next":{"next":null}}`},
	{`{"type":"record","name":"E","fields":[]}`, "", `{}`},
	{`{"type":"long","logicalType":"timestamp-nanos"}`, "\x01", `"1969-12-31 23:59:59.999999999+00"`},
	{`{"type":"bytes","logicalType":"decimal","precision":64,"scale":2}`, "\x02\xff", `-0.01`},
	{`{"type":"fixed","name":"md5","size":16}`, "0000000000000000", `"\\x30303030303030303030303030303030"`},
	{`{"type":"fixed","name":"d","size":12,"logicalType":"duration"}`, "\x01\x00\x00\x00\x02\x00\x00\x00\x03\x00\x00\x00", `"1 mon 2 days 00:00:00.003"`},
	{`{"type":"record","name":"L","fields":[{"name":"endless","type":"L"}]}`, "", ""},
	{`{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\x7f\x00", ""},
	{`"string"`, "\x02\xff", ""},
	{`"double"`, "\x00", ""},
	{`"int"`, "\x00\x00", ""},
}

func TestTranscoder(t *testing.T) {
	for _, m := range messages {
		s, err := ParseSchema(m[0])
		if err != nil {
			t.Fatal(err)
		}
		got, err := NewTranscoder(s).AppendJSON(nil, []byte(m[1]))
		if (err != nil) != (m[2] == "") || err == nil && string(got) != m[2] {
			t.Errorf("%s: got %.100s and the error %v, want %s", m[0], got, err, m[2])
		}
	}
}

func FuzzTranscoder(f *testing.F) {
	for _, m := range messages {
		f.Add(m[0], []byte(m[1]))
	}
	f.Fuzz(func(t *testing.T, schema string, message []byte) {
		s, err := ParseSchema(schema)
		if err != nil {
			return
		}
		s.Describe()
		if text, err := NewTranscoder(s).AppendJSON(nil, message); err == nil && !json.Valid(text) {
			t.Errorf("%q is not JSON", text)
		}
	})
}
