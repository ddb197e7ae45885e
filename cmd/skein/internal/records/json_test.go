package records

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"skein/cmd/skein/internal/load"
	"skein/internal/files/reader"
	"skein/internal/files/source"
	"skein/sql"
)

func TestBadRecordsLeaveTheirNeighbors(t *testing.T) {
	expect(t, decoderOf(t, "id bigint KEY; user_name text; x double precision; doc jsonb; ip inet", Options{}),
		`{"id": 9007199254740993, "userName": "a\nb"}`, "[id=9007199254740993 user_name=a\nb]",
		``, "22P04", " \n", "22P02", `{"id": 1,`, "22P02", `"x": 2}`, "22P02",
		"\uFEFF{\r\n \"ID\": \"2\",\r\n \"x\": NaN\r\n}\r\n", "[id=2 x=NaN]",
		"{\"id\": 3}\n{\"id\": 4", "22P02", `[3]`, "22P04", `null`, "22P04", `k => `, "22P04",
		`{"id": 120.0}`, "[id=120]", `{"id": -1.2E7}`, "[id=-12000000]", `{"id": true}`, "22P02",
		`{"id": 1.5}`, "22P02", `{"ID": 1, "Id": 2}`, "22P04", `{"x": 1}`, "23502", `{"other": 1}`, "42703",
		"{\"id\": 1, \"user_name\": \"\xff\"}", "22021", `{"id": 1, "doc": ["\u0000"]}`, "22P05", `{"id": 1, "ip": "x"}`, "22P02",
		"\x00\x00\x00\x00\x07"+`{"id": 5, "doc": {"b":1.10,"a":2}, "ip": "10.0.0.1"}`, `[id=5 doc={"a": 2, "b": 1.10} ip=10.0.0.1]`)
}

func TestDefaultsApplyToEachRecord(t *testing.T) {
	d := decoderOf(t, "a integer; n integer DEFAULT; g integer GENERATED", Options{})
	b := decode(t, d, recordsOf(`{"a":1}`, `{"n":2,"g":"x"}`, `{"a":3}`, `{"n":null}`))
	same(t, rowsOf(b.Steps[0]), [][]string{{"a=1"}, {"a=3"}})
	same(t, rowsOf(b.Steps[1]), [][]string{{"a=(null)", "n=2"}})
	same(t, []int{len(b.Rejects), len(b.Notices)}, []int{1, 1})
}

func TestPartsOfRecords(t *testing.T) {
	o := Options{ValueColumn: "v", KeyColumn: "k", TimeColumn: "t", PartitionColumn: "p", OffsetColumn: "o"}
	table := inferred(t, o, nil)
	same(t, table, "v jsonb; k text; t timestamptz(6); p integer; o bigint")
	expect(t, decoderOf(t, table, o),
		`007 => "1"`, `[v="1" k=007 t=1970-01-01T00:00:01.5Z p=3 o=100]`,
		`null`, `[v=null t=1970-01-01T00:00:01.5Z p=3 o=101]`, "\xff => 1", "22021")
	o = Options{KeyColumn: "k", Upsert: true}
	expect(t, decoderOf(t, inferred(t, o, nil, "\xff => {\"a\":1}"), o), "\xff => ", "delete[k=/w==]")
}

func TestEpochUnits(t *testing.T) {
	const table = "a timestamptz(6); b timestamp(6)"
	expect(t, decoderOf(t, table, Options{}), `{"a": 20240101}`, "22007")
	expect(t, decoderOf(t, table, Options{EpochUnits: []string{"ms", "b=s"}}),
		`{"a": -1, "b": 1.700000000123456e9}`, "[a=1969-12-31T23:59:59.999Z b=2023-11-14T22:13:20.123456]",
		`{"b": 1e400}`, "22008")
}

func TestLossesAreReportedOnce(t *testing.T) {
	for _, c := range [][3]string{
		{"decimal(10,2)", "1.2300", "1.234"}, {"decimal(10,2)[]", "[1.234e1]", "[1, 1e-3]"},
		{"double precision", "0.30000000000000004", "9007199254740993"}, {"real", "16777216", "0.12345678912"},
		{"date", `"2024-01-02T00:00:00Z"`, `"2024-01-02 10:00"`},
		{"timestamp(6)", `"2024-01-02T10:00:00+00:00"`, `"2024-01-02T10:00:00-02:00"`},
		{"timestamptz(3)", `"2024-01-02T10:00:00.123000+02"`, `"2024-01-02T10:00:00.1234Z"`},
	} {
		d := decoderOf(t, "x "+c[0], Options{})
		for i, value := range []string{c[1], c[2], c[2]} {
			if b := decode(t, d, recordsOf(`{"x":`+value+`}`)); len(b.Notices) != i%2 || b.Rejects != nil {
				t.Errorf("%s as %s: notices %q, rejects %v", value, c[0], b.Notices, b.Rejects)
			}
		}
	}
}

func TestInference(t *testing.T) {
	sample := []string{`{`, `{"k":1} => {"a":1,"b":[1],"c":"2024-01-02T03:04:05Z","n":null}`, `{"a":1.5,"d":{},"e":"31/01/2024"}`}
	same(t, inferred(t, Options{Upsert: true}, nil, sample...), "k bigint KEY; a double precision; b bigint[]; c timestamptz(6); n text; d jsonb; e text")
	same(t, inferred(t, Options{Upsert: true, ValueColumn: "v"}, []string{"ID"}, `1 => {"id":1,"a":2}`), "id bigint KEY; v jsonb")
	same(t, inferred(t, Options{EpochUnits: []string{"at=ms"}}, nil, `{"at":1,"_":1}`), "at timestamptz(6); _ bigint")
	same(t, decode(t, decoderOf(t, "c text; e text", Options{}), recordsOf(sample...)).Unknown,
		[]Column{{"a", "double precision", 2, "", 1, false}, {"b", "bigint[]", 1, "", 1, false}, {"d", "jsonb", 1, "", 2, false}})
	_, _, err := Infer(t.Context(), recordsOf(`{`, `{}`), Options{}, nil)
	same(t, errors.Is(err, ErrNoSample), true)
}

func TestNullsWaitForAddColumns(t *testing.T) {
	o := Options{MaxColumns: 9, EpochUnits: []string{"at=s"}}
	same(t, inferred(t, o, nil, `{"id":1,"n":null,"at":null}`), "id bigint; at timestamptz(6)")
}

func TestExactNamesWin(t *testing.T) {
	d := decoderOf(t, "id integer; user_id integer", Options{})
	const contested = `{"_id":"x","userId":"y","id":2,"user_id":3}`
	expect(t, d, contested, "[id=2 user_id=3]", `{"_id":77,"userId":4}`, "[user_id=4]", `{"id":1,"id":2}`, "22P04")
	same(t, decode(t, d, recordsOf(contested)).Unknown, []Column{{"_id", "text", 1, "", 0, false}, {"userId", "text", 1, "", 0, true}})
}

func TestOptionsThatDoNotFit(t *testing.T) {
	for _, o := range []Options{{Upsert: true}, {KeyColumn: "b"}, {TimeColumn: "a"}, {ValueColumn: "a"}, {KeyColumn: "a", OffsetColumn: "A"},
		{EpochUnits: []string{"h"}}, {EpochUnits: []string{"b=s"}}, {Decimals: "text"}} {
		if _, err := NewDecoder(tableOf(t, "a integer"), o); err == nil {
			t.Errorf("%+v is accepted", o)
		}
	}
}

func TestCachesAreBounded(t *testing.T) {
	var texts []string
	for i := range maxCachedNames + 1 {
		texts = append(texts, fmt.Sprintf(`{"schema":{"type":"struct","name":"%500d"},"payload":{"a":1,"f%[1]d":1}}`, i))
	}
	d := decoderOf(t, "a integer", Options{})
	b := decode(t, d, recordsOf(texts...))
	same(t, len(b.Unknown), sql.MaxColumns)
	same(t, b.Notices, []string{leftOutNotice})
	if len(d.target.byName) > maxCachedNames || len(d.builder.events.values.connect) > maxConnectSchemaBytes/500 {
		t.Error("a cache exceeds its bound")
	}
	same(t, decode(t, d, []Record{{Value: make([]byte, maxMessageBytes+1)}}).Rejects[0].Err.Code, errTooLarge.Code)
}

func TestBatchOwnsItsMemory(t *testing.T) {
	d := decoderOf(t, "a text; b text[]; c jsonb", Options{})
	var texts, want []string
	for i := range 9 {
		long := strings.Repeat(fmt.Sprint(i), blockBytes/3)
		texts = append(texts, fmt.Sprintf(`{"a":%q,"b":["%d"],"c":%[2]d}`, long, i))
		want = append(want, fmt.Sprintf(`[a=%s b=["%d"] c=%[2]d]`, long, i))
	}
	same(t, outcomes(t, d, texts...), want)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := d.Decode(ctx, recordsOf(texts...))
	same(t, errors.Is(err, context.Canceled), true)
}

// FuzzDecode checks that a record has the same outcome alone as between others, and does not change theirs.
func FuzzDecode(f *testing.F) {
	const table = "id bigint KEY; a text; d date; t time; ts timestamp(6); n decimal(10,2); v numeric; b bytea; j jsonb; i interval; l date[]; s struct<x integer>; ip inet"
	const row = `{"id":1,"a":"\n","d":3,"t":1.5,"ts":-5,"n":"AQ==","v":{"scale":1,"value":"AQ=="},"b":"AA==","j":"{}","i":1,"l":[1],"s":{"x":1},"ip":"::1","new":[[1]]}`
	for _, seed := range []string{row, `{"op":"u","before":{"id":2},"after":` + row + `}`, `{"id":1} => `, wrappedEvent} {
		f.Add(seed)
	}
	plain := decoderOf(f, table, Options{EpochUnits: []string{"s"}})
	changes := decoderOf(f, table, Options{Debezium: true, Decimals: "base64", EpochUnits: []string{"us"}})
	f.Fuzz(func(t *testing.T, text string) {
		expect(t, plain, `{"id":1,"j":[1]}`, "[id=1 j=[1]]", text, outcomes(t, plain, text)[0], `{"id":2,"a":"z"}`, "[id=2 a=z]")
		same(t, outcomes(t, changes, `{"op":"c","after":`+row+`}`, text)[1], outcomes(t, changes, text)[0])
		_, _, _ = Infer(t.Context(), recordsOf(text), Options{Upsert: true}, nil) // must not panic
	})
}

// BenchmarkJSON compares the decoder with the loader on one core. "load-read" leaves out the loader's pass that finds the keys.
func BenchmarkJSON(b *testing.B) {
	const table = "id bigint KEY; at timestamptz(6); device text; x double precision; price decimal(10,2); props jsonb"
	for _, bad := range []int{0, 10} {
		lines := make([]string, 100_000)
		for i := range lines {
			lines[i] = fmt.Sprintf(`{"id":%d,"at":"2026-01-02T03:04:%02d.123Z","device":"device-%d","x":%[3]d.25,"price":%[2]d.99,"props":{"a":%[2]d,"b":"c"}}`, i, i%60, i%1000)
		}
		for i := range bad {
			lines[5000+i*9000] = []string{`{"id":`, `{"id":"x"}`}[i%2]
		}
		text := []byte(strings.Join(lines, "\n"))
		run := func(name string, pass func()) {
			b.Run(fmt.Sprintf("%s/bad=%d", name, bad), func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				b.ReportAllocs()
				for b.Loop() {
					pass()
				}
			})
		}
		d, records := decoderOf(b, table, Options{}), recordsOf(lines...)
		run("decode", func() {
			_, err := d.Decode(b.Context(), records)
			must(b, err)
		})
		files := []source.File{source.Memory("a.jsonl", text)}
		inspect := func() *reader.Dataset {
			dataset, err := reader.Inspect(b.Context(), files, reader.Options{Table: tableOf(b, table).Schema, SkipBad: true})
			must(b, err)
			return dataset
		}
		read := func(dataset *reader.Dataset) {
			rows := load.NewRecords(b.Context(), files, dataset, reader.ReadOptions{Reject: func(reader.Rejected) error { return nil }})
			defer rows.Release()
			for rows.Next() {
			}
			must(b, rows.Err())
		}
		dataset := inspect()
		run("load", func() { read(inspect()) })
		run("load-read", func() { read(dataset) })
	}
}
