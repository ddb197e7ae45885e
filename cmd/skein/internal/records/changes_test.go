package records

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

const toast = `"__debezium_unavailable_value"`

func TestUpserts(t *testing.T) {
	expect(t, decoderOf(t, "id numeric KEY; a integer", Options{Upsert: true}),
		`1.0 => {"a":1}`, "", `{"id":1.00} => `, "delete[id=1.00]",
		`2 => `, "", `"2" => {"a":2}`, "[id=2 a=2]", `2 => {"a":"bad"}`, "22P02",
		`x => {"id":3}`, "[id=3]", `x => `, "22P02", `{"a":1}`, "23502",
		`{"schema":{"type":"int32"},"payload":4} => `, "delete[id=4]")
	expect(t, decoderOf(t, "a text KEY; b integer KEY; c text", Options{Upsert: true}),
		`{"b":1,"a":""} => `, "delete[a= b=1]", `{"b":2} => {"a":"x"}`, "[a=x b=2]", `x => `, "23502")
}

const wrappedEvent = `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"},
	{"field":"d","type":"int32","name":"io.debezium.time.Date"},
	{"field":"t","type":"int64","name":"io.debezium.time.MicroTime"},
	{"field":"ts","type":"int64","name":"io.debezium.time.Timestamp"},
	{"field":"n","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2","connect.decimal.precision":"10"}},
	{"field":"v","type":"struct","name":"io.debezium.data.VariableScaleDecimal"},
	{"field":"b","type":"bytes"},
	{"field":"j","type":"string","name":"io.debezium.data.Json"},
	{"field":"l","type":"array","items":{"type":"int32","name":"io.debezium.time.Date"}}]}]},
	"payload":{"op":"r","after":{"id":1,"d":-1,"t":1000001,"ts":86400001,"n":"/wE=","v":{"scale":-2,"value":"AQA="},"b":"AAE=","j":"\"1\"","l":[1,null]}}}`

func TestDebeziumWithSchema(t *testing.T) {
	o := Options{Debezium: true}
	table := inferred(t, o, nil, `{"id":1} => `+wrappedEvent)
	same(t, table, "id integer KEY; d date; t time; ts timestamp(6); n decimal(10,2); v numeric; b bytea; j jsonb; l date[]")
	expect(t, decoderOf(t, table, o), wrappedEvent,
		`[id=1 d=1969-12-31 t=00:00:01.000001 ts=1970-01-02T00:00:00.001 n=-2.55 v=25600 b=AAE= j="1" l=["1970-01-02",null]]`,
		`{"id":2} => {"schema":null,"payload":null}`, "delete[id=2]")
}

func TestDebeziumWithoutSchema(t *testing.T) {
	const table, ambiguous = "id integer KEY; a text; d date; n decimal(10,2); l integer[]", `{"op":"c","after":{"id":1,"n":"1234"}}`
	numbers := strings.ReplaceAll(fmt.Sprint([]byte(strings.Trim(toast, `"`))), " ", ", ")
	expect(t, decoderOf(t, table, Options{Debezium: true}),
		`{"op":"c","after":{"id":0}}`, "", `{"op":"t"}`, "truncate[]", ambiguous, "22P02",
		`{"op":"c","after":{"id":1,"d":1,"n":"1.25"}}`, "[id=1 d=1970-01-02 n=1.25]",
		`{"op":"u","after":{"id":1,"d":2,"a":`+toast+`,"l":`+numbers+`}}`, "update[id=1 d=1970-01-03]",
		`{"op":"u","before":{"id":2,"a":"long text"},"after":{"id":3,"a":`+toast+`}}`, "delete[id=2][id=3 a=long text]",
		`{"op":"u","before":{"id":4},"after":{"id":5,"d":"bad"}}`, "22007",
		`{"op":"u","before":{"id":"06"},"after":{"id":6}}`, "[id=6]",
		`{"op":"c","after":{"id":7,"a":`+toast+`}}`, "22000",
		`{"op":"d","before":{"id":8,"d":"bad"}}`, "delete[id=8]",
		`{"op":"m"}`, "22P04", `{"op":"u"}`, "22P04", `{"id":1}`, "22P04", `{"op":"d"}`, "23502")
	expect(t, decoderOf(t, table, Options{Debezium: true, Decimals: "text"}), ambiguous, "[id=1 n=1234]")
	expect(t, decoderOf(t, table, Options{Debezium: true, Decimals: "base64"}), ambiguous, "[id=1 n=-26588.24]")
}

// model is a table whose first column is its key.
type model map[string]map[string]string

func (m model) apply(t *testing.T, b *Batch) {
	for _, s := range b.Steps {
		if s.Action == Truncate {
			clear(m)
			continue
		}
		seen := map[string]bool{}
		for _, row := range rowsOf(s) {
			key := row[0]
			same(t, seen[key], false)
			switch seen[key] = true; s.Action {
			case Delete:
				delete(m, key)
			case Upsert:
				m[key] = map[string]string{}
			}
			for _, cell := range row {
				if name, value, _ := strings.Cut(cell, "="); m[key] != nil {
					m[key][name] = value
				}
			}
		}
	}
}

func TestBatchEqualsSingleRecords(t *testing.T) {
	d, random := decoderOf(t, "id integer KEY; a text; b text; n integer DEFAULT", Options{Debezium: true}), rand.New(rand.NewPCG(1, 2))
	oneOf := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	together, alone := model{}, model{}
	for range 200 {
		var texts []string
		for range 1 + random.IntN(40) {
			id, value := random.IntN(6), fmt.Sprint(random.Int32())
			after := fmt.Sprintf(`"after":{"id":%d,"a":%s,"b":%s%s}}`, id, oneOf(value, toast), oneOf(value, toast), oneOf("", "", `,"n":`+value, `,"n":"bad"`))
			update := `{"op":"u",` + after
			text := oneOf(update, update, update, fmt.Sprintf(`{"op":"u","before":{"id":%d},`, random.IntN(6))+after, fmt.Sprintf(`{"id":%d} => `, id))
			if random.IntN(100) == 0 {
				text = `{"op":"t"}`
			}
			texts = append(texts, text)
			alone.apply(t, decode(t, d, recordsOf(text)))
		}
		together.apply(t, decode(t, d, recordsOf(texts...)))
		if same(t, together, alone); t.Failed() {
			t.Fatal(strings.Join(texts, "\n"))
		}
	}
}

func TestWholeValueWithPlaceholder(t *testing.T) {
	const table, partial = "id integer KEY; v jsonb", `{"id":1,"body":` + toast + `}`
	expect(t, decoderOf(t, table, Options{Upsert: true, ValueColumn: "v"}), `{"id":2}`, `[id=2 v={"id": 2}]`, `{"id":3,"":`+toast+`}`, "22000")
	wide := partial
	for i := range maxUnchanged {
		wide = fmt.Sprintf(`{"f%d":%s,%s`, i, toast, wide[1:])
	}
	b := decode(t, decoderOf(t, table, Options{Upsert: true, ValueColumn: "v"}), recordsOf(partial, wide))
	same(t, []any{len(b.Steps), b.Steps[0].Action, b.Steps[0].Partial, len(b.Rejects)}, []any{1, Update, PartialValue{"v", []string{"body"}}, 1})
	expect(t, decoderOf(t, "v text", Options{ValueColumn: "v"}), partial, "[v="+partial+"]")
}

func TestDeletionByPartsOfRecords(t *testing.T) {
	const table = "id integer KEY; x text KEY"
	expect(t, decoderOf(t, table, Options{Upsert: true, OffsetColumn: "x"}), `{"id":1}`, "[id=1 x=100]", `{"id":1} => `, "0A000")
	expect(t, decoderOf(t, table, Options{Debezium: true, TimeColumn: "x"}), `{"op":"d","before":{"id":1}}`, "0A000")
	expect(t, decoderOf(t, table, Options{Upsert: true, PartitionColumn: "x"}), `{"id":1} => `, "delete[id=1 x=3]")
}

func TestOrderUnderForeignKeyActions(t *testing.T) {
	table := tableOf(t, "id integer KEY")
	write := func(id int) string { return fmt.Sprintf(`{"op":"u","before":{"id":"0%d"},"after":{"id":%[1]d}}`, id) }
	steps := func() (all [][]int) {
		d, err := NewDecoder(table, Options{Debezium: true})
		must(t, err)
		for _, s := range decode(t, d, recordsOf(write(1), write(1), write(2), "3 => ", "4 => ", write(3), write(1))).Steps {
			all = append(all, s.Records)
		}
		return all
	}
	same(t, steps(), [][]int{{4}, {2, 5, 6}})
	table.Cascades = true
	same(t, steps(), [][]int{{1, 2}, {3, 4}, {5, 6}})
	table.CascadesUpdates = true
	same(t, steps(), [][]int{{0}, {1}, {2}, {3, 4}, {5}, {6}})
}

func TestWidenedSourceIsNotRounded(t *testing.T) {
	for column, want := range map[string]string{"n decimal(10,1)": "22000", "ts date": "22000", "n decimal(3,2)": "[id=1 n=-2.55]"} {
		expect(t, decoderOf(t, "id integer KEY; "+column, Options{Debezium: true}), wrappedEvent, want)
	}
}
