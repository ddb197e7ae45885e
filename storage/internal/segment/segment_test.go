package segment

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/cespare/xxhash/v2"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
	"skein/storage/internal/encoding"
	"skein/storage/internal/vectortest"
)

func FuzzDecodeSegmentMeta(f *testing.F) {
	rng := rand.New(rand.NewPCG(4, 4))
	table := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.Text)
	b := vectortest.BatchOf(vectortest.Random(f, rng, catalog.BigInt, 80, 1000, 0), vectortest.Random(f, rng, catalog.Text, 80, 10, 0))
	f.Add(mustEncode(f, table, b).meta.append(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		// Damage beyond the checksum is what a newer or broken writer leaves.
		part := binary.LittleEndian.AppendUint32(nil, segmentMagic)
		part = binary.LittleEndian.AppendUint32(append(part, segmentVersion), uint32(len(body)))
		part = append(part, body...)
		part = binary.LittleEndian.AppendUint64(part, xxhash.Sum64(part))
		if m, err := DecodeMeta(part); err == nil && (m.Rows < 1 || m.CheckTable(table) == nil && len(m.Columns) != 2) {
			t.Fatalf("%+v", m)
		}
	})
}

func TestEncodeSegmentGathersSelections(t *testing.T) {
	table := vectortest.IntsTable()
	a := vectortest.IntsBatch(1, 2, 3, 4)
	a.Sel = []int32{1, 3}
	b := vectortest.BatchOf(columnar.NewConst(catalog.BigInt, columnar.Bytes([]int64{9}), 1), vectortest.Ints(7))
	seg := mustEncode(t, table, a, b)
	if seg.Rows() != 3 || !seg.meta.Key.Sorted {
		t.Fatalf("%d rows, sorted %t", seg.Rows(), seg.meta.Key.Sorted)
	}
	v, err := decodeOwn(seg, table, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := vectortest.SameValues(v, vectortest.Ints(2, 4, 9)); err != nil {
		t.Error(err)
	}
}

// decodeOwn decodes a column of a segment of one part.
func decodeOwn(seg *Segment, table *catalog.Table, col int) (*columnar.Vector, error) {
	c := seg.meta.Columns[col].Chunk
	at := seg.meta.HeaderBytes + int(c.Offset)
	return encoding.Decode(catalog.PhysicalType(table.Columns[col].Type), seg.Rows(), seg.parts[0][at:at+int(c.Size)])
}

func TestEncodeSegmentRefuses(t *testing.T) {
	table := vectortest.IntsTable()
	null := vectortest.BatchOf(columnar.NewNull(catalog.BigInt, 2), vectortest.Ints(1, 2))
	wrong := vectortest.BatchOf(columnar.NewNull(catalog.Text, 2), vectortest.Ints(1, 2))
	for name, tc := range map[string]struct {
		batches []*columnar.Batch
		code    sqlstate.Code
	}{
		"no rows":      {nil, sqlstate.InternalError},
		"null key":     {[]*columnar.Batch{null}, sqlstate.NotNullViolation},
		"wrong type":   {[]*columnar.Batch{wrong}, sqlstate.DatatypeMismatch},
		"column count": {[]*columnar.Batch{vectortest.BatchOf(vectortest.Ints(1))}, sqlstate.InternalError},
	} {
		if _, err := Encode(table, tc.batches); sqlstate.CodeOf(err) != tc.code {
			t.Errorf("%s: %v, want code %s", name, err, tc.code)
		}
	}
}

func TestKeyIndex(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.IntRange(1, 500).Draw(rt, "rows")
		keys := rapid.SliceOfN(rapid.Int64Range(0, 5000), n, n).Draw(rt, "keys")
		enc := catalog.EncodeKeys([]*columnar.Vector{vectortest.Ints(keys...)}, n)
		m, chunk := buildKeyIndex(nil, enc, func() {})
		x, err := DecodeKeyIndex(&Meta{Rows: n, Key: m}, chunk)
		if err != nil {
			rt.Fatal(err)
		}
		count := make(map[int64]int)
		for _, k := range keys {
			count[k]++
		}
		sorted := &SortedKeys{keys: enc, perm: x.perm}
		dup, index := false, &encoding.Buffer{}
		index.Add(chunk)
		for k := int64(-1); k <= 5001; k++ {
			probe := catalog.AppendKey(nil, []*columnar.Vector{vectortest.Ints(k)}, 0)
			rows := sorted.Rows(probe)
			ok := len(rows) > 0
			if len(rows) != count[k] || (ok && keys[rows[0]] != k) {
				rt.Fatalf("key %d: found in rows %v, occurs %d times", k, rows, count[k])
			}
			passed, _ := m.Passing(index, []KeyProbe{{Hash: xxhash.Sum64(probe)}})
			if ok && (len(passed) == 0 || bytes.Compare(probe, m.Min) < 0 || bytes.Compare(probe, m.Max) > 0) {
				rt.Fatalf("key %d is excluded", k)
			}
			dup = dup || count[k] > 1
		}
		if dup != (len(m.Duplicate) > 0) || (m.Sorted && dup) {
			rt.Fatalf("duplicates %t, noticed %x", dup, m.Duplicate)
		}
	})
}

func mustEncode(t testing.TB, table *catalog.Table, batches ...*columnar.Batch) *Segment {
	t.Helper()
	seg, err := Encode(table, batches)
	if err != nil {
		t.Fatal(err)
	}
	return seg
}
