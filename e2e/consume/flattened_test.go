package consume

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

const wholeTable = "CREATE TABLE t (id int PRIMARY KEY, v jsonb)"

// produceFlat sends change events as Debezium's ExtractNewRecordState does, with deletions as tombstones.
func (r *rig) produceFlat(records ...*kgo.Record) {
	r.t.Helper()
	for _, record := range records {
		if record.Value != nil {
			var envelope struct{ After json.RawMessage }
			harness.NoError(r.t, json.Unmarshal(record.Value, &envelope))
			record.Value = envelope.After
		}
	}
	r.produce(records...)
}

// Few keys make the same changes recur.
func TestRandomFlattenedKeyChanges(t *testing.T) {
	t.Parallel()
	t.Run("fields", func(t *testing.T) {
		r := start(t, 3, toastTable)
		r.changeKeys(5, 200, "body", r.produceFlat, "--upsert")
	})
	t.Run("whole values", func(t *testing.T) {
		r := start(t, 3, wholeTable)
		r.changeKeys(5, 200, "v->>'body'", r.produceFlat, "--upsert", "--value-column", "v")
	})
}

func TestFlattenedKeyChangesAcrossRestarts(t *testing.T) {
	r := start(t, 2, toastTable)
	first, second, third := r.keyChange(1, 2, `"body":"sent"`), r.keyChange(1, 2, toastField), r.keyChange(1, 2, toastField)
	for i, change := range [][]*kgo.Record{first, second} {
		r.produceFlat(r.event("c", 1, fmt.Sprintf(`"body":"v%d"`, i)), change[0], change[1])
	}
	c := r.consume("--upsert")
	r.await("SELECT sum(next_offset) FROM skein_offsets_t", "6")
	c.Kill()
	r.produceFlat(first[2], r.event("d", 2, toastField), second[2])
	c = r.consume("--upsert")
	r.await("TABLE t", "2,v1")

	r.produceFlat(r.event("d", 2, toastField), third[2])
	r.await("SELECT partition FROM skein_offsets_t WHERE held_move <> ''", "0")
	c.Kill()
	r.produceFlat(r.event("c", 1, `"body":"v2"`), third[0])
	for _, from := range []string{"stored", "0=2,1=4", "earliest"} {
		r.seek(from)
		c = r.consume("--upsert")
		r.await("SELECT sum(next_offset), sum(rejected) FROM skein_offsets_t", "13,0")
		c.Stop()
		harness.ExpectRows(t, r.skein, "TABLE t", "2,v2")
	}
}

// The deletion is a write with __deleted, which has an empty stand-in for the TOAST value. The keys are reduced to their field.
func TestRewrittenDeletionKeepsItsValue(t *testing.T) {
	const from, to = "017f22e2-79b0-7cc3-98c4-dc0c0c073981", "017f22e2-79b0-7cc3-98c4-dc0c0c073982"
	r := start(t, 1, "CREATE TABLE t (id uuid PRIMARY KEY, body text, __deleted boolean)")
	row := func(id, body string, deleted bool, header, other string) *kgo.Record {
		return &kgo.Record{Key: []byte(id), Value: fmt.Appendf(nil, `{"id":%q,"body":%s,"__deleted":"%t"}`, id, body, deleted),
			Headers: []kgo.RecordHeader{{Key: header, Value: fmt.Appendf(nil, `{"id":%q}`, other)}}}
	}
	r.produce(row(from, `"long"`, false, "other", ""), row(from, `""`, true, "__debezium.newkey", to), row(to, toastValue, false, "__debezium.oldkey", from))
	r.consume("--upsert")
	r.awaitOffset(3)
	harness.ExpectRows(t, r.skein, "SELECT length(body), __deleted FROM t ORDER BY id", "0,true", "4,false")
}

func TestWholeValuesKeepUnchangedFields(t *testing.T) {
	t.Parallel()
	for _, typ := range []string{"jsonb", "json", "varchar(2000)"} {
		t.Run(typ, func(t *testing.T) {
			r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY, v "+typ+")")
			stored := `"body":{"a":[1.50]},"it's":9007199254740993`
			partial := toastField + `,"it's":` + toastValue
			for i := range 48 { // The consumer keeps up to 50 fields.
				stored, partial = stored+fmt.Sprintf(`,"f%d":null`, i), partial+fmt.Sprintf(`,"f%d":%s`, i, toastValue)
			}
			r.produceFlat(r.event("c", 1, stored), r.event("u", 1, partial+`,"n":1`), r.event("u", 1, `"unknown":`+toastValue), r.event("u", 9, partial))
			r.produceFlat(r.keyChange(1, 2, partial+`,"n":2`)...)
			r.consume("--upsert", "--value-column", "v")
			r.await("SELECT id, v::jsonb = '{"+strings.ReplaceAll(stored, "'", "''")+`,"id":2,"n":2}'::jsonb FROM t`, "2,true")
			r.await(rejectCodes, "2,22000", "3,22000")
		})
	}
}

func TestCopyOutlastsARejectedCreation(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--debezium", "--upsert"} {
		t.Run(flag, func(t *testing.T) {
			r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY CHECK (id <> 4), body text, n int)")
			produce := map[string]func(...*kgo.Record){"--debezium": r.produce, "--upsert": r.produceFlat}[flag]
			produce(r.event("c", 1, `"body":"malformed"`), r.event("c", 3, `"body":"refused"`), r.event("c", 5, `"body":"moved"`))
			produce(slices.Concat(r.keyChange(1, 2, toastField+`,"n":"bad"`), r.keyChange(3, 4, toastField), r.keyChange(5, 6, toastField))...)
			c := r.consume(flag)
			r.await("SELECT next_offset, rejected FROM skein_offsets_t", "12,2")
			c.Stop()
			r.sql("UPDATE skein_moved_t SET moved_at = now() - interval '3 days'")
			produce(r.event("u", 6, toastField))
			r.consume(flag)
			r.await("SELECT old_values[2] FROM skein_moved_t WHERE kind = 'copy' ORDER BY 1", "malformed", "refused")
		})
	}
}
