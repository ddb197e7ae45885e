package consume

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

const (
	toastTable = "CREATE TABLE t (id int PRIMARY KEY, body text NOT NULL)"
	toastField = `"body":` + toastValue
)

// event returns a record of Debezium, in the partition of its key.
func (r *rig) event(op string, id int, fields string) *kgo.Record {
	row := "after"
	if op == "d" {
		row = "before"
	}
	return &kgo.Record{Partition: int32(id % r.partitions), Key: fmt.Appendf(nil, `{"id":%d}`, id),
		Value: fmt.Appendf(nil, `{"op":%q,"source":{"lsn":%d},%q:{"id":%d,%s}}`, op, r.sent, row, id, fields)}
}

// keyChange returns the deletion, its tombstone and the creation.
func (r *rig) keyChange(from, to int, fields string) []*kgo.Record {
	r.sent++
	deletion, creation := r.event("d", from, `"body":""`), r.event("c", to, fields)
	deletion.Headers = []kgo.RecordHeader{{Key: "__debezium.newkey", Value: creation.Key}}
	creation.Headers = []kgo.RecordHeader{{Key: "__debezium.oldkey", Value: fmt.Appendf(nil, `{"schema":{"type":"struct"},"payload":%s}`, deletion.Key)}}
	return []*kgo.Record{deletion, {Partition: deletion.Partition, Key: deletion.Key, Headers: deletion.Headers}, creation}
}

func TestKeyChangeInEitherOrder(t *testing.T) {
	r := start(t, 2, toastTable)
	r.produce(r.event("c", 1, `"body":"old"`))
	change := r.keyChange(1, 2, toastField)
	r.produce(change[:2]...)
	c := r.consume("--debezium")
	r.await("SELECT sum(next_offset), (SELECT count(*) FROM t) FROM skein_offsets_t", "3,0")
	c.Stop()
	r.produce(change[2])
	r.consume("--debezium")
	r.await("TABLE t", "2,old")

	change = r.keyChange(2, 3, toastField)
	r.produce(change[2], r.event("u", 3, toastField))
	r.await("SELECT partition FROM skein_offsets_t WHERE held_ms > 0 AND held_move <> ''", "1")
	r.produce(r.event("u", 2, `"body":"new"`), change[0], change[1])
	r.await("SELECT *, (SELECT sum(rejected) FROM skein_offsets_t) FROM t", "3,new,0")

	r.consumer.Stop()
	r.sql("UPDATE skein_moved_t SET moved_at = now() - interval '2 days' WHERE old_values[2] = 'old'")
	r.produce(r.event("u", 3, toastField))
	r.consume("--debezium")
	r.await("SELECT old_values[2] FROM skein_moved_t", "new")
}

func TestKeyChangeOfEveryType(t *testing.T) {
	r, fields, test := startTyped(t, len(typedValues), "id int PRIMARY KEY, body text")
	fields = strings.Replace(fields, `"\\x00ff"`, `"AP8="`, 1)
	var unavailable []string
	for i := range typedValues {
		unavailable = append(unavailable, fmt.Sprintf(`"c%d":%s`, i, toastValue))
	}
	r.produce(r.event("c", 1, fields))
	r.produce(slices.Concat(r.keyChange(1, 2, fields+","+toastField), r.keyChange(2, 3, strings.Join(unavailable, ",")))...)
	r.consume("--debezium")
	r.awaitOffset(7)
	for condition := range strings.SplitSeq(test, " AND ") {
		column, _, _ := strings.Cut(condition, " ")
		harness.ExpectRows(t, r.skein, "SELECT id, CASE WHEN "+condition+" THEN 'kept' ELSE "+column+" END FROM t", "3,kept")
	}
	r.produce(append(r.keyChange(7, 8, toastField), r.keyChange(3, 9, toastField)[2])...)
	r.await(rejectCodes, "9,22000", "10,22000")
}

func TestRandomKeyChanges(t *testing.T) {
	r := start(t, 3, toastTable)
	r.changeKeys(20, 600, "body", r.produce, "--debezium")
}

// changeKeys sends random changes of some keys, and expects an expression of the table to follow the source's column body.
func (r *rig) changeKeys(keys, count int, body string, produce func(...*kgo.Record), flags ...string) {
	source, random := map[int]int{}, rand.New(rand.NewPCG(1, 2))
	for _, changes := range []int{count, count / 10} { // The second round has two consumers.
		r.consume(flags...).AwaitLog("consuming partitions")
		var records []*kgo.Record
		for range changes {
			id, other := random.IntN(keys), random.IntN(keys)
			switch {
			case source[id] != 0 && source[other] == 0:
				records, source[other] = append(records, r.keyChange(id, other, toastField)...), source[id]
				delete(source, id)
			case source[id] != 0 && random.IntN(4) > 0:
				records = append(records, r.event("d", id, toastField))
				delete(source, id)
			default:
				source[id] = 1 + random.IntN(1e9)
				records = append(records, r.event("u", id, fmt.Sprintf(`"body":"%d"`, source[id])))
			}
		}
		produce(records...)
		var want []string
		for _, id := range slices.Sorted(maps.Keys(source)) {
			want = append(want, fmt.Sprint(id, ",", source[id]))
		}
		r.await("SELECT id, "+body+" FROM t ORDER BY id", want...)
		harness.ExpectRows(r.t, r.skein, "SELECT count(*) FROM t_rejects", "0")
	}
}

func TestKeyChangesWithoutTheirDeletions(t *testing.T) {
	testtier.Long(t)
	r := start(t, 2, toastTable)
	whole := r.keyChange(4, 5, toastField)
	records := []*kgo.Record{r.event("c", 4, `"body":"kept"`), r.keyChange(1, 2, toastField)[2], whole[0], whole[2], r.keyChange(6, 7, toastField)[2]}
	for i, record := range records {
		record.Timestamp = time.Unix(1e9+int64(i), 0)
	}
	r.produce(records...)
	r.consume("--debezium")
	r.await("SELECT convert_from(key, 'UTF8')::json->>'id' FROM t_rejects ORDER BY 1", "2", "7")
	r.await("TABLE t", "5,kept")
}

func TestReplayRepairsKeyChanges(t *testing.T) {
	r := start(t, 2, toastTable, "ALTER TABLE t ADD CONSTRAINT short CHECK (length(body) < 4)")
	r.produce(r.event("c", 1, `"body":"created"`), r.event("c", 4, `"body":"old"`), r.event("u", 4, `"body":"updated"`))
	r.produce(slices.Concat(r.keyChange(1, 2, toastField), r.keyChange(2, 3, toastField), r.keyChange(4, 5, toastField))...)
	consumeAll := func(want ...string) {
		t.Helper()
		c := r.consume("--debezium")
		r.await("SELECT sum(next_offset) FROM skein_offsets_t", "12")
		c.Stop()
		harness.ExpectRows(t, r.skein, "SELECT * FROM t ORDER BY id", want...)
	}
	consumeAll("5,old")
	r.sql("ALTER TABLE t DROP CONSTRAINT short")
	r.seek("earliest")
	consumeAll("3,created", "5,updated")
}

// The replay starts after the old rows were written. One of their keys has no row by then, and one has another.
func TestPartialReplayKeepsTheCopies(t *testing.T) {
	r := start(t, 1, toastTable)
	r.produce(r.event("c", 1, `"body":"a"`), r.event("c", 3, `"body":"b"`))
	r.produce(append(r.keyChange(1, 2, toastField), r.event("c", 1, `"body":"reused"`))...)
	r.produce(r.keyChange(3, 4, toastField)...)
	for _, from := range []string{"0=0", "0=2", "0=5", "0=3"} {
		r.seek(from)
		c := r.consume("--debezium")
		r.await("SELECT next_offset, rejected FROM skein_offsets_t", "9,0")
		c.Stop()
		harness.ExpectRows(t, r.skein, "SELECT * FROM t ORDER BY id", "1,reused", "2,a", "4,b")
	}
}
