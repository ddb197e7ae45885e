package records

import (
	"strings"
	"testing"
)

func TestMessagesWithSeveralRows(t *testing.T) {
	const array = `{"schema":{"type":"array","items":{"type":"struct","fields":[{"field":"d","type":"int32","name":"io.debezium.time.Date"}]}},"payload":[{"d":1},{"d":2}]}`
	expect(t, decoderOf(t, "id integer; d date", Options{}),
		"\uFEFF{\"id\":1}\n{\"id\":2}", "[id=1][id=2]", `[{"id":3},{"id":4}]`, "[id=3][id=4]", `[]`, "", array, "[d=1970-01-02][d=1970-01-03]",
		`{"id":1} {"id":"bad"}`, "22P02", `{"id":1} {"id":2} 3`, "22P04", `[[{"id":1}]]`, "22P04", `{"id":1} {"other":2}`, "42703")
	expect(t, decoderOf(t, "v jsonb", Options{ValueColumn: "v"}), `[{"a":1}]`, `[v=[{"a": 1}]]`, `{"a":1}{"a":2}`, `[v={"a": 1}][v={"a": 2}]`)
	expect(t, decoderOf(t, "id integer KEY; a text", Options{Debezium: true}),
		`{"op":"c","after":{"id":1,"a":"x"}} {"op":"d","before":{"id":1}} {"op":"c","after":{"id":2}}`, "delete[id=1][id=2]")
}

func TestTooManyRowsInAMessage(t *testing.T) {
	const columns = 1024
	table := "id integer"
	for i := 1; i < columns; i++ {
		table += "; c" + strings.Repeat("x", i%32) + strings.Repeat("y", i/32) + " boolean"
	}
	expect(t, decoderOf(t, table, Options{}), strings.Repeat(`{"id":1}`, maxRecordCells/columns+1), "54000", `{"id":2}`, "[id=2]")
}

// FuzzSeveralRows checks that a message is stored or rejected as a whole.
func FuzzSeveralRows(f *testing.F) {
	f.Add("{\"id\":1}\n{\"id\":2,\"a\":NaN}\n")
	f.Add(`[{"id":1},{"id":1,"gone":true,"v":"2026-01-01"}]`)
	o := Options{Upsert: true, DeleteWhen: []string{"gone"}, VersionBy: "time"}
	d := decoderOf(f, "id integer KEY; a double precision", o)
	f.Fuzz(func(t *testing.T, text string) {
		b := decode(t, d, []Record{{Value: []byte(text), Time: recordsOf("")[0].Time}})
		same(t, len(b.Steps) > 0 && len(b.Rejects) > 0, false)
	})
}
