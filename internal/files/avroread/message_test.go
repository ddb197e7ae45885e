package avroread

import (
	"fmt"
	"strings"
	"testing"
)

func parsed(t *testing.T, schema string) *Schema {
	t.Helper()
	s, err := ParseSchema(schema)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestBranchesOfUnionsStayApart(t *testing.T) {
	record := func(name, field, typ string) string {
		return fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":%q,"type":%s}]}`, name, field, typ)
	}
	const enum, date = `{"type":"enum","name":"E","symbols":["a"]}`, `{"type":"int","logicalType":"date"}`
	a, b := record("x.A", "n", `"int"`), record("y.A", "n", `"long"`)
	// Each case has two branches, a value of each, and their JSON.
	for _, c := range [][6]string{
		{a, b, "\x02", "\x02", `{"$type":"x.A","n":1}`, `{"$type":"y.A","n":1}`},
		{`{"type":"record","name":"A","fields":[]}`, `{"type":"record","name":"B","fields":[]}`, "", "", `{"$type":"A"}`, `{"$type":"B"}`},
		{record("A", "n", `["null","int"]`), record("B", "n", `["null","string"]`), "\x00", "\x00", `{"$type":"A","n":null}`, `{"$type":"B","n":null}`},
		{a, `{"type":"map","values":"int"}`, "\x02", "\x02\x02n\x02\x00", `{"$type":"x.A","n":1}`, `{"n":1}`},
		{enum, `"string"`, "\x00", "\x02a", `{"$type":"E","$value":"a"}`, `"a"`},
		{enum, `{"type":"enum","name":"F","symbols":["b","a"]}`, "\x00", "\x02", `{"$type":"E","$value":"a"}`, `{"$type":"F","$value":"a"}`},
		{date, `"string"`, "\x00", "\x141970-01-01", `{"$type":"int","$value":"1970-01-01"}`, `"1970-01-01"`},
		{`{"type":"int","logicalType":"time-millis"}`, `{"type":"long","logicalType":"time-micros"}`, "\x00", "\x00",
			`{"$type":"int","$value":"00:00:00"}`, `{"$type":"long","$value":"00:00:00"}`},
		{`{"type":"int","connect.name":"io.debezium.time.Date"}`, `"long"`, "\x02", "\x02", `{"$type":"int","$value":1}`, `1`},
		{`{"type":"fixed","name":"F","size":1}`, `"bytes"`, "a", "\x02a", `{"$type":"F","$value":"\\x61"}`, `{"$type":"bytes","$value":"\\x61"}`},
		// These differ anyway, or mean the same.
		{a, record("B", "m", `"int"`), "\x02", "\x02", `{"n":1}`, `{"m":1}`},
		{a, record("B", "n", `"string"`), "\x02", "\x021", `{"n":1}`, `{"n":"1"}`},
		{enum, `{"type":"enum","name":"F","symbols":["b"]}`, "\x00", "\x00", `"a"`, `"b"`},
		{date, `"long"`, "\x00", "\x00", `"1970-01-01"`, `0`},
		{`"int"`, `"long"`, "\x02", "\x02", `1`, `1`},
		{`{"type":"array","items":"int"}`, `{"type":"map","values":"int"}`, "\x00", "\x00", `[]`, `{}`},
	} {
		s := parsed(t, fmt.Sprintf(`{"type":"map","values":{"type":"array","items":["null",%s,%s]}}`, c[0], c[1]))
		got, err := NewTranscoder(s).AppendJSON(nil, []byte("\x02\x02k\x06\x00\x02"+c[2]+"\x04"+c[3]+"\x00\x00"))
		if want := fmt.Sprintf(`{"k":[null,%s,%s]}`, c[4], c[5]); string(got) != want || err != nil {
			t.Errorf("got %s and the error %v, want %s", got, err, want)
		}
	}
}

func TestRecursiveBranch(t *testing.T) {
	s := parsed(t, `{"type":"record","name":"A","fields":[{"name":"n","type":["null","A",{"type":"record","name":"B","fields":[{"name":"n","type":"null"}]}]}]}`)
	if got, err := NewTranscoder(s).AppendJSON(nil, []byte("\x02\x04")); string(got) != `{"n":{"$type":"A","n":{"$type":"B","n":null}}}` {
		t.Errorf("got %s and the error %v", got, err)
	}
}

func TestDefaults(t *testing.T) {
	const pair = `{"type":"record","name":"P","fields":[{"name":"a","type":"int"},{"name":"b","type":"string","default":"x"}]}`
	for _, c := range [][3]string{
		{`"long"`, `9007199254740993`, `9007199254740993`}, {`["null","int"]`, `1`, `1`}, {`["null","int"]`, `null`, ``}, {`"float"`, `0.1`, `0.1`},
		{`["boolean","null"]`, `true`, `true`}, {`["int","string"]`, `"a"`, `"a"`}, {`{"type":"int","logicalType":"date"}`, `1`, `"1970-01-02"`},
		{`{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}`, `"\u00ff\u0001"`, `-2.55`}, {`{"type":"fixed","name":"F","size":1}`, `"a"`, `"\\x61"`},
		{`{"type":"enum","name":"E","symbols":["a","b"]}`, `"b"`, `"b"`}, {`{"type":"array","items":"int"}`, `[1,2]`, `[1,2]`},
		{`{"type":"map","values":` + pair + `}`, `{"k":{"a":1}}`, `{"k":{"a":1,"b":"x"}}`}, {`["null",{"type":"int","connect.default":7}]`, `null`, `7`},
		{`"int"`, `2147483648`, ``}, {`"int"`, `1.5`, ``}, {`"double"`, `"12345678"`, ``}, {`"bytes"`, `"€"`, ``}, {pair, `{}`, ``},
		{`["null","R"]`, strings.Repeat(`{"f":`, maxDefaultSteps/2) + "1" + strings.Repeat("}", maxDefaultSteps/2), ``}, {`"R"`, `{}`, ``},
	} {
		s := parsed(t, fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f","type":%s,"default":%s}]}`, c[0], c[1]))
		if got := s.Describe().Fields["f"].Default; string(got) != c[2] {
			t.Errorf("%s with the default %.50s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
