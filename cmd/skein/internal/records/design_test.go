package records

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// Infer returns the table that holds a whole sample, before Design narrows it.
func Infer(ctx context.Context, sample []Record, o Options, key []string) ([]Column, []string, error) {
	in, err := observe(ctx, sample, o, key)
	if err != nil {
		return nil, nil, err
	}
	return in.table(key)
}

// designed returns the columns of Design, with their defaults.
func designed(t *testing.T, o Options, sortKey []string, texts ...string) string {
	t.Helper()
	columns, _, err := Design(t.Context(), recordsOf(texts...), o, nil, sortKey)
	must(t, err)
	var all []string
	for _, c := range columns {
		all = append(all, strings.TrimSpace(c.Name+" "+c.Type+" "+c.Default))
	}
	return strings.Join(all, "; ")
}

func TestDesignStartsWithTheFirstRecord(t *testing.T) {
	sample := []string{`{"late":null}`, `{"late":null,"a":1,"b":1}`, `{"a":1.5,"b":"x","late":true,"at":"2024-01-02"}`}
	same(t, designed(t, Options{}, nil, sample...), "late boolean; a double precision; b text; at date")
	same(t, designed(t, Options{MaxColumns: 9}, []string{"at"}, sample...), "a double precision; b text; at date")
}

func TestDefaultsInDebeziumsAvro(t *testing.T) {
	c, _ := registryOf(t, `{"type":"record","name":"Value","connect.name":"db.t.Value","fields":[{"name":"id","type":{"type":"int","connect.default":0},"default":0},
		{"name":"d","type":[{"type":"int","connect.default":1,"connect.name":"io.debezium.time.Date"},"null"],"default":1},
		{"name":"now","type":{"type":"long","connect.default":0,"connect.name":"io.debezium.time.MicroTimestamp"},"default":0},
		{"name":"epoch","type":{"type":"int","logicalType":"date"},"default":0},
		{"name":"n","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":1,"connect.name":"org.apache.kafka.connect.data.Decimal"},"default":"\u000f"}]}`)
	same(t, designed(t, Options{Registry: c, Upsert: true}, nil, `{"id":1} => `+avroOf(1, 1, 1, 5, 5, "a")),
		"id integer; d date '1970-01-02'; now timestamp(6); epoch date '1970-01-01'; n decimal(5,1) '1.5'")
}

func TestDesignFollowsAliases(t *testing.T) {
	version := func(name, aliases string) string {
		return `{"type":"record","name":"r","fields":[{"name":"` + name + `","aliases":[` + aliases + `],"type":"int"}]}`
	}
	c, _ := registryOf(t, version("a", ``), version("b", `"a"`), version("b", ``), version("c", `"b"`), version("a", `"c"`))
	same(t, designed(t, Options{Registry: c}, nil, avroOf(1, 1), avroOf(2, 1), avroOf(3, 1), avroOf(4, 1), avroOf(5, 1)), "a integer")
}

// inferredDecoder has a column x whose type consumers have chosen.
func inferredDecoder(t testing.TB, typ string, note Note, o Options) *Decoder {
	o.Widens, o.Unsaved, note.Inferred = true, new(UnsavedNotes), typ
	o.Unsaved.Set("x", note)
	return decoderOf(t, "x "+typ, o)
}

func TestWidening(t *testing.T) {
	for _, c := range [][3]string{
		{"bigint", `-12`, ""}, {"bigint", `"12"`, ""}, {"bigint", `9223372036854775807`, ""}, {"bigint", `null`, ""}, {"bigint", `"012"`, "text"},
		{"bigint", `2.0`, "double precision"}, {"bigint", `"NaN"`, "double precision"}, {"bigint", `9223372036854775808`, "decimal(38,0)"},
		{"bigint", `{}`, "jsonb"}, {"double precision", `9007199254740993`, "numeric"}, {"double precision", `1e400`, "text"},
		{"decimal(38,0)", `0.5`, "numeric"}, {"decimal(38,20)", `0.5`, ""}, {"boolean", `"true"`, ""}, {"boolean", `1`, "text"},
		{"date", `"2024-01-02 03:04"`, "timestamp(6)"}, {"date", `""`, "text"}, {"timestamp(6)", `"2024-01-02"`, ""},
		{"timestamp(6)", `"2024-01-02T03:04:05+02"`, "timestamptz(6)"}, {"timestamptz(6)", `"2024-01-02T03:04:05.1234567Z"`, "timestamptz(9)"},
		{"bigint[]", `[ ]`, ""}, {"bigint[]", `[1, null]`, ""}, {"bigint[]", `[1.5]`, "double precision[]"}, {"bigint[]", `["a"]`, "jsonb"},
		{"text[]", `["[a"]`, ""}, {"text[]", `[[1]]`, "jsonb"}, {"text", `{}`, ""}, {"jsonb", `1`, ""},
	} {
		for _, mixable := range []bool{true, false} {
			got, want := "", c[2]
			if !mixable && (want == "text" || want == "jsonb") {
				want = ""
			}
			for _, change := range decode(t, inferredDecoder(t, c[0], Note{Mixable: mixable}, Options{}), recordsOf(`{"x":`+c[1]+`}`)).Changes {
				got = change.Columns[0].Note.Inferred
			}
			if got != want {
				t.Errorf("%s in %s: got %q, want %q", c[1], c[0], got, want)
			}
		}
	}
}

func TestWideningOfKeys(t *testing.T) {
	const zoned = `"2024-01-02T03:04:05Z"`
	for _, c := range []struct{ typ, value, zone, versionBy, want string }{
		{"bigint", `"a"`, "UTC", "", "text"}, {"double precision", `"a"`, "UTC", "", ""}, {"timestamptz(6)", `"a"`, "UTC", "", ""},
		{"date", zoned, "UTC", "time", "timestamptz(6)"}, {"date", zoned, "Asia/Tokyo", "", "timestamptz(6)"}, {"date", zoned, "Asia/Tokyo", "time", ""},
	} {
		o, table := Options{Upsert: true, VersionBy: c.versionBy, Widens: true, Unsaved: new(UnsavedNotes)}, tableOf(t, "x "+c.typ+" KEY")
		o.Unsaved.Set("x", Note{Inferred: c.typ, Mixable: true})
		table.Zone = c.zone
		d, err := NewDecoder(table, o)
		must(t, err)
		got := ""
		for _, change := range decode(t, d, recordsOf(`{"x":`+c.value+`}`)).Changes {
			got = change.Columns[0].Note.Inferred
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	same(t, designed(t, Options{Upsert: true, MaxColumns: 9}, nil, `{"k":1.5} => {"k":1.5}`, `{"k":"a"} => {"k":"a"}`), "k text")
}

func TestSignedYearsWithoutASchema(t *testing.T) {
	const ides = `"-0043-03-15T12:00:00.000000Z"`
	d := inferredDecoder(t, "timestamptz(6)", Note{Mixable: true}, Options{})
	same(t, outcomes(t, d, `{"x":`+ides+`}`, `{"x":"+12345-01-02T00:00:00Z"}`), outcomes(t, d, `{"x":"0044-03-15 12:00:00Z BC"}`, `{"x":"12345-01-02 00:00:00Z"}`))
	b := decode(t, d, recordsOf(`{"x":`+ides+`}`))
	same(t, len(b.Rejects)+len(b.Changes), 0)
	lists := decoderOf(t, "x timestamptz(6)[]", Options{})
	same(t, len(decode(t, lists, recordsOf(`{"x":[`+ides+`,"2024-01-02"]}`)).Rejects), 0)
}

// FuzzWidening checks that a column stops changing for a value.
func FuzzWidening(f *testing.F) {
	for _, seed := range []string{`1.5`, `[[]]`, `"2024-01-02T03:04:05Z"`, `"\"1"`, `[1e400]`, `[]`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, typ := range []string{"bigint", "double precision", "decimal(38,2)", "date", "timestamp(6)", "bigint[]", "text[]", "text", "jsonb"} {
			note := Note{Mixable: true, Empty: typ == "text" || typ == "jsonb"}
			for round := 0; ; round++ {
				changes := decode(t, inferredDecoder(t, typ, note, Options{}), recordsOf(`{"x":`+value+`}`)).Changes
				if len(changes) == 0 {
					break
				}
				if note = changes[0].Columns[0].Note; round == 3 {
					t.Fatalf("%s still changes %s", value, typ)
				}
				typ = note.Inferred
			}
		}
	})
}

func TestNotesKeepTheUsersComment(t *testing.T) {
	const own = "first\n" + notePrefix + "not JSON"
	comment := Note{Fields: []string{"a\nb"}}.In(Note{Inferred: "text"}.In(own))
	note, rest := cutNote(comment)
	same(t, []any{note, rest, Note{}.In(comment)}, []any{Note{Fields: []string{"a\nb"}}, own, own})
}

func TestBranchNamesOnlyInTextAndJSON(t *testing.T) {
	const union = `["string",{"type":"int","logicalType":"date"}]`
	c, _ := registryOf(t, `{"type":"record","name":"r","fields":[{"name":"j","type":`+union+`},{"name":"d","type":`+union+`},
		{"name":"l","type":{"type":"array","items":`+union+`}}]}`)
	expect(t, decoderOf(t, "j jsonb; d date; l date[]", Options{Registry: c}),
		avroOf(1, 1, 0, 1, 0, 1, 1, 0, 0), `[j={"$type": "int", "$value": "1970-01-01"} d=1970-01-01 l=["1970-01-01"]]`)
}

// BenchmarkInferredColumns compares columns that can widen with fixed ones.
func BenchmarkInferredColumns(b *testing.B) {
	const columns = "id bigint; at timestamptz(6); device text; x double precision; tags text[]; props jsonb"
	lines := make([]string, 100_000)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"id":%d,"at":"2026-01-02T03:04:%02d.123Z","device":"device-%d","x":%[3]d.25,"tags":["a"],"props":{"a":%[2]d}}`, i, i%60, i%1000)
	}
	for _, widens := range []bool{false, true} {
		o := Options{Widens: widens, Unsaved: new(UnsavedNotes)}
		for c := range strings.SplitSeq(columns, "; ") {
			name, typ, _ := strings.Cut(c, " ")
			o.Unsaved.Set(name, Note{Inferred: typ, Mixable: true})
		}
		d, records := decoderOf(b, columns, o), recordsOf(lines...)
		b.Run(fmt.Sprint("widens=", widens), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, err := d.Decode(b.Context(), records)
				must(b, err)
			}
		})
	}
}
