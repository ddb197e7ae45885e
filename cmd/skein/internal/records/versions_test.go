package records

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// versionedTable is a model that keeps the versions of its keys.
type versionedTable struct {
	rows     model
	versions map[KeyHash]KeyVersion
	rejects  int
}

func newVersionedTable() *versionedTable {
	return &versionedTable{rows: model{}, versions: map[KeyHash]KeyVersion{}}
}

func (m *versionedTable) apply(t *testing.T, d *Decoder, records ...Record) *Batch {
	b, err := d.Decode(t.Context(), records)
	must(t, err)
	must(t, b.Plan(m.versions))
	m.rows.apply(t, b)
	for _, v := range b.Versions {
		m.versions[v.Key] = v
	}
	m.rejects += len(b.Rejects)
	return b
}

// in parses a record of a partition, whose offset and timestamp are at.
func in(partition int32, at int64, text string) Record {
	r := recordsOf(text)[0]
	r.Partition, r.Offset, r.Time = partition, at, time.UnixMilli(at)
	return r
}

// Each pair has an older and a newer version.
func TestOrderOfVersions(t *testing.T) {
	field := func(version string) string { return `{"op":"u","after":{"id":1,"a":"WHO","m":{"v":` + version + `}}}` }
	source := func(members string) string { return `{"op":"u","after":{"id":1,"a":"WHO"},"source":{` + members + `}}` }
	for by, pairs := range map[string][][2]string{
		"field:m.v": {
			{field(`9`), field(`10`)}, {field(`"9"`), field(`1e1`)}, {field(`-2`), field(`-1.5`)}, {field(`1e-30`), field(`2e-30`)},
			{field(`9007199254740992`), field(`9007199254740993`)}, {field(`1e40`), field(`2e40`)},
			{field(`"2026-01-01T00:00:00.000000001Z"`), field(`"2026-01-01T00:00:00.000000002Z"`)}, {field(`"2026-01-01"`), field(`"9999-01-01"`)},
			{field(`"2026-01-01T11:00:00+02:00"`), field(`"2026-01-01T10:00:00Z"`)}, {field(`"2026-01-01"`), field(`"2026-01-01 00:00:00.000001"`)},
		},
		"position": {
			{source(`"lsn":99`), source(`"lsn":100`)},
			{source(`"file":"bin.999999","pos":500,"row":0`), source(`"file":"bin.1000000","pos":4,"row":0`)},
			{source(`"file":"bin.000001","pos":4,"row":9`), source(`"file":"bin.000001","pos":4,"row":10`)},
			{source(`"commit_lsn":"00:0a:01","change_lsn":"00:09:01"`), source(`"commit_lsn":"00:0b:01","change_lsn":"00:01:01"`)},
		},
	} {
		d := decoderOf(t, "id integer KEY; a text", Options{Debezium: true, VersionBy: by})
		for _, pair := range pairs {
			// The timestamps contradict the versions.
			older, newer := in(0, 2, strings.Replace(pair[0], "WHO", "older", 1)), in(1, 1, strings.Replace(pair[1], "WHO", "newer", 1))
			for _, arrival := range [][]Record{{older, newer}, {newer, older}} {
				m := newVersionedTable()
				m.apply(t, d, arrival...)
				if m.rows["id=1"]["a"] != "newer" || m.rejects > 0 {
					t.Errorf("%s: %v after %q, with %d rejects", by, m.rows, pair, m.rejects)
				}
			}
		}
	}
}

func TestInvalidVersions(t *testing.T) {
	expect(t, decoderOf(t, "id integer KEY", Options{Upsert: true, VersionBy: "field:v"}), `{"id":1}`, "22004", `{"id":1,"v":null}`, "22004",
		`{"id":1,"v":"now"}`, "22P02", `{"id":1,"v":"NaN"}`, "22P02", `{"id":1,"v":true}`, "22P02", `{"id":1,"v":[1]}`, "22P02", `{"id":1,"v":"2026-13-01"}`, "22P02",
		`2 => `, "delete[id=2]")
	expect(t, decoderOf(t, "id integer KEY", Options{Debezium: true, VersionBy: "position"}),
		`{"op":"c","after":{"id":1},"source":{}}`, "22P04", `{"op":"r","after":{"id":2},"source":{}}`, "[id=2]")
	for _, o := range []Options{{VersionBy: "time"}, {Upsert: true, VersionBy: "position"}, {Upsert: true, VersionBy: "v"}, {Upsert: true, VersionBy: "field:"},
		{DeleteWhen: []string{"gone"}}, {Upsert: true, DeleteWhen: []string{"=d"}}} {
		if o.Check() == nil {
			t.Errorf("%+v passes", o)
		}
	}
}

func TestDeletionWithAStandInForItsVersion(t *testing.T) {
	d, m := decoderOf(t, "id integer KEY; v integer", Options{Upsert: true, VersionBy: "field:v", DeleteWhen: []string{"__deleted"}}), newVersionedTable()
	m.apply(t, d, in(0, 1, `{"id":1,"v":5}`), in(1, 3, `{"id":1,"v":0,"__deleted":"true"}`), in(0, 2, `{"id":1,"v":6}`))
	same(t, m.rows, model{})
}

func TestPositionThatGoesBackWithinAPartition(t *testing.T) {
	d, m := decoderOf(t, "id integer KEY; a text", Options{Debezium: true, VersionBy: "position"}), newVersionedTable()
	m.apply(t, d, in(0, 1, `{"op":"c","after":{"id":1,"a":"x"},"source":{"lsn":900}}`), in(0, 2, `{"op":"u","after":{"id":1,"a":"y"},"source":{"lsn":5}}`))
	same(t, m.rows["id=1"]["a"], "y")
	for by, want := range map[string]string{"field:__lsn": "y", "field:v": "x"} {
		d, m = decoderOf(t, "id integer KEY; a text", Options{Upsert: true, VersionBy: by}), newVersionedTable()
		m.apply(t, d, in(0, 1, `{"id":1,"a":"x","__lsn":900,"v":900}`), in(0, 2, `{"id":1,"a":"y","__lsn":5,"v":5}`))
		same(t, m.rows["id=1"]["a"], want)
	}
}

func TestTieBetweenPartitionsIsReported(t *testing.T) {
	d := decoderOf(t, "id integer KEY", Options{Upsert: true, VersionBy: "time"})
	same(t, newVersionedTable().apply(t, d, in(0, 1, `{"id":1}`), in(1, 1, `1 => `)).Notices, []string{tieNotice})
}

// No step can give a late TOAST value to a whole value, or to the row of a changed key.
func TestLateToastValueIsRejected(t *testing.T) {
	d, m := decoderOf(t, "id integer KEY; v jsonb", Options{Upsert: true, ValueColumn: "v", VersionBy: "time"}), newVersionedTable()
	m.apply(t, d, in(0, 2, `{"id":1,"a":"x"}`), in(1, 4, `{"id":1,"a":`+toast+`}`), in(2, 1, `{"id":1,"a":"w"}`))
	same(t, m.rejects, 0)
	m.apply(t, d, in(0, 3, `{"id":1,"a":"y"}`))
	same(t, m.rejects, 1)

	d, m = decoderOf(t, "id integer KEY; a text", Options{Upsert: true, VersionBy: "time"}), newVersionedTable()
	moveOut := in(1, 4, `1 => `)
	moveOut.KeyChange = &KeyChange{OtherKey: []byte("2"), ID: "move"}
	m.apply(t, d, in(0, 1, `{"id":1,"a":"x"}`), moveOut, in(0, 2, `{"id":1,"a":"short"}`))
	same(t, m.rejects, 0)
	m.apply(t, d, in(0, 3, `{"id":1,"a":"`+strings.Repeat("y", toastThreshold)+`"}`))
	same(t, m.rejects, 1)
}

// Any interleaving of the partitions, in any batches, must give the table of the source's order.
func TestVersionsUndoAnyInterleaving(t *testing.T) {
	const table = "id integer KEY; a text; b text; n integer"
	plain, versioned := decoderOf(t, table, Options{Debezium: true}), decoderOf(t, table, Options{Debezium: true, VersionBy: "position"})
	random := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		want, got := model{}, newVersionedTable()
		var partitions [3][]Record
		for step := range int64(40) {
			id := random.IntN(4)
			value := func() string {
				if id%2 == 1 && step > 3 && random.IntN(3) > 0 {
					return toast
				}
				return fmt.Sprint(step)
			}
			if step < 4 {
				id = int(step)
			}
			text := fmt.Sprintf(`{"op":"u","after":{"id":%d,"a":%s,"b":%s,"n":%d},"source":{"lsn":%[4]d}}`, id, value(), value(), step)
			if id%2 == 0 && random.IntN(3) == 0 {
				text = fmt.Sprintf(`{"op":"d","before":{"id":%d},"source":{"lsn":%d}}`, id, step)
			}
			r := in(random.Int32N(3), step, text)
			want.apply(t, decode(t, plain, []Record{r}))
			if step < 4 { // An update without some values needs its row.
				got.apply(t, versioned, r)
			} else {
				partitions[r.Partition] = append(partitions[r.Partition], r)
			}
		}
		var batch []Record
		for left := 36; left > 0; {
			p := &partitions[random.IntN(3)]
			n := min(len(*p), random.IntN(8))
			batch, *p, left = append(batch, (*p)[:n]...), (*p)[n:], left-n
			if left == 0 || random.IntN(3) == 0 {
				got.apply(t, versioned, batch...)
				batch = nil
			}
		}
		if same(t, got.rows, want); t.Failed() {
			return
		}
	}
}

// Hashes and versions are stored in the table of versions.
func TestStoredFormOfVersions(t *testing.T) {
	d := decoderOf(t, "a integer KEY; b text KEY; c timestamp(6) KEY; d numeric KEY", Options{Upsert: true, VersionBy: "field:a"})
	v := newVersionedTable().apply(t, d, in(0, 1, `{"a":7,"b":"x","c":"2026-01-02 03:04:05","d":1.50}`)).Versions[0]
	same(t, hex.EncodeToString(v.Key[:])+" "+hex.EncodeToString(v.Version), "baad19b748874a2101f20309813dc206 018000000000000003cb71f51fc5580000")
}

func TestFlagsFindRenamedFields(t *testing.T) {
	version := func(v, gone string) string {
		return `{"type":"record","name":"r","fields":[{"name":"id","type":"int"},{` + v + `,"type":"int"},{` + gone + `,"type":"int"}]}`
	}
	c, _ := registryOf(t, version(`"name":"rev","aliases":["v"]`, `"name":"gone","aliases":["del"]`), version(`"name":"V"`, `"name":"gone"`))
	d := decoderOf(t, "id integer KEY; v integer", Options{Registry: c, Upsert: true, VersionBy: "field:v", DeleteWhen: []string{"del"}})
	b := decode(t, d, recordsOf(avroOf(1, 1, 1, 0)))
	same(t, []int{len(b.Rejects), len(b.Unknown), len(b.Notices)}, []int{0, 0, 1})
	expect(t, d, avroOf(1, 1, 2, 1), "delete[id=1]", avroOf(2, 2, 2, 1), "delete[id=2]", avroOf(2, 3, 2, 0), "[id=3 v=2]")
	expect(t, decoderOf(t, "id integer KEY", Options{Upsert: true, DeleteWhen: []string{"is_gone", "code=3"}}),
		`{"id":1,"isGone":1.0}`, "delete[id=1]", `{"id":2,"code":3.0}`, "delete[id=2]", `{"id":3,"code":"03","isGone":0}`, "[id=3]")
}

func TestKeyHashesOutlastWiderTypes(t *testing.T) {
	for key, types := range map[string][]string{
		`1000000000000000`:        {"bigint", "double precision", "decimal(38,2)", "numeric", "text"},
		`0.00001`:                 {"real", "double precision", "numeric"},
		`-0.0`:                    {"double precision", "numeric"},
		`"2024-01-02"`:            {"date", "timestamp(6)", "timestamptz(6)", "timestamptz(9)"},
		`"0044-03-15 BC"`:         {"date", "timestamp(6)", "timestamptz(6)"},
		`"2024-01-02 03:04:05.5"`: {"timestamp(6)", "timestamptz(6)", "timestamp(9)"},
	} {
		var first []KeyHash
		for i, typ := range types {
			d := decoderOf(t, "k "+typ+" KEY", Options{Upsert: true, VersionBy: "time"})
			hashes := decode(t, d, recordsOf(`{"k":`+key+`}`)).VersionedKeys()
			if i == 0 {
				first = hashes
			}
			if len(hashes) != 1 || hashes[0] != first[0] {
				t.Errorf("%s has the hashes %x as %s, and %x as %s", key, first, types[0], hashes, typ)
			}
		}
	}
	d := decoderOf(t, "k timestamptz(6) KEY", Options{Upsert: true, VersionBy: "time"})
	distinct := recordsOf(`{"k":"0044-03-15"}`, `{"k":"0044-03-15 BC"}`, `{"k":"0044-03-15 00:00:00.1"}`, `{"k":"0044-03-15 10:00:00"}`)
	same(t, len(decode(t, d, distinct).VersionedKeys()), len(distinct))
}
