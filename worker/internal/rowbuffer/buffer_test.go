package rowbuffer

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"weak"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
)

// numbered returns rows of a number and its name. The names have a dictionary, and every seventh is NULL.
func numbered(first, rows int) *columnar.Batch {
	names := &columnar.Vector{Type: catalog.Text, Len: rows, Valid: columnar.NewBitmap(rows)}
	names.Dict = &columnar.Vector{Type: catalog.Text, Len: 3, Data: []byte("n0n1n2"), Offsets: []int32{0, 2, 4, 6}}
	var numbers []int64
	for row := range rows {
		n := first + row
		numbers, names.Codes = append(numbers, int64(n)), append(names.Codes, int32(n%3))
		if n%7 == 0 {
			names.Valid[row/8] &^= 1 << (row % 8)
		}
	}
	return &columnar.Batch{Len: rows, Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(numbers)}, names}}
}

func unlimited() int64 { return math.MaxInt64 }

func TestSegmentsKeepTheirRowsUntilRecycled(t *testing.T) {
	var held []Rows
	var got, want []int64
	var sizes []int
	read := func(rows Rows) {
		names := rows.Batch.Cols[1]
		if names.Dict == nil || rows.Bytes < int64(12*rows.Batch.Len) {
			t.Fatalf("%d rows of %d bytes, with the dictionary %v", rows.Batch.Len, rows.Bytes, names.Dict)
		}
		for row, n := range columnar.Values[int64](rows.Batch.Cols[0]) {
			if null := names.IsNull(row); null != (n%7 == 0) || !null && string(names.BytesAt(row)) != fmt.Sprint("n", n%3) {
				t.Fatalf("the name of %d is wrong", n)
			}
			got = append(got, n)
		}
		sizes = append(sizes, rows.Batch.Len)
		rows.Recycle()
	}
	schema := arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.BigInt}, {Name: "name", Type: catalog.Text}}, nil)
	b := New(schema, 100, unlimited, func(rows Rows) error {
		if held = append(held, rows); len(held) > 2 {
			read(held[0])
			held = held[1:]
		}
		return nil
	})
	first := 0
	for i, rows := range []int{30, 70, 350, 9, 260, 11} {
		batch := numbered(first, rows)
		for row := range rows {
			if i%2 == 0 || row%2 == 0 {
				want = append(want, int64(first+row))
			}
			if i%2 == 1 && row%2 == 0 {
				batch.Sel = append(batch.Sel, int32(row))
			}
		}
		if _, err := b.Add(batch); err != nil {
			t.Fatal(err)
		}
		first += rows
	}
	if err := b.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, rows := range held {
		read(rows)
	}
	if !slices.Equal(got, want) || !slices.Equal(sizes, []int{100, 100, 100, 100, 100, 100, 86}) {
		t.Errorf("segments of %v rows have %v", sizes, got)
	}
}

// randomStrings returns a constant, a flat vector, or one whose dictionary is the start of one of two lists.
func randomStrings(rng *rand.Rand, rows int) *columnar.Vector {
	dict := &columnar.Vector{Type: catalog.Text, Len: 1 + rng.IntN(4), Data: []byte("abbccc"), Offsets: []int32{0, 1, 3, 3, 6}}
	if rng.IntN(3) == 0 {
		dict.Data = []byte("axxyyy")
	}
	v := &columnar.Vector{Type: catalog.Text, Len: rows, Dict: dict}
	for range rows {
		v.Codes = append(v.Codes, rng.Int32N(int32(dict.Len)))
	}
	if rng.IntN(3) == 0 {
		v.Valid = bytes.Repeat([]byte{byte(rng.Uint32())}, columnar.BitmapBytes(rows))
	}
	switch rng.IntN(14) {
	case 0:
		return columnar.NewConst(catalog.Text, []byte("constant"), rows)
	case 1:
		return columnar.NewNull(catalog.Text, rows)
	case 2:
		v, _ = v.Flatten() // It fails only for 2 GiB.
	}
	return v
}

func TestStringsOfChangingForms(t *testing.T) {
	defer threshold.Shrink()()
	rng := rand.New(rand.NewPCG(1, 2))
	appendValues := func(list []string, v *columnar.Vector) []string {
		for row := range v.Len {
			if v.IsNull(row) {
				list = append(list, "NULL")
			} else {
				list = append(list, string(v.BytesAt(row)))
			}
		}
		return list
	}
	var got, want []string
	coded := map[bool]int{}
	b := New(arrow.NewSchema([]arrow.Field{{Name: "s", Type: catalog.Text}}, nil), 30, unlimited, func(rows Rows) error {
		got = appendValues(got, rows.Batch.Cols[0])
		coded[rows.Batch.Cols[0].Dict != nil]++
		rows.Recycle()
		return nil
	})
	for range 2000 {
		v := randomStrings(rng, 1+rng.IntN(20))
		want = appendValues(want, v)
		if _, err := b.Add(&columnar.Batch{Len: v.Len, Cols: []*columnar.Vector{v}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.Flush(); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got, want) || len(coded) != 2 {
		t.Errorf("%d strings differ from the %d that were added; segments with a dictionary: %v", len(got), len(want), coded)
	}
}

var numberedSchema = arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.BigInt}, {Name: "name", Type: catalog.Text}}, nil)

// written returns the segments of some batches, without recycling them.
func written(t *testing.T, maxBytes int64, batches ...*columnar.Batch) (segments []Rows) {
	t.Helper()
	limit, emit := func() int64 { return maxBytes }, func(rows Rows) error { segments = append(segments, rows); return nil }
	first := New(numberedSchema, 1<<16, limit, emit)
	for _, batch := range batches {
		b := New(numberedSchema, 1<<16, limit, emit)
		if _, err := b.Add(batch); err != nil {
			t.Fatal(err)
		}
		if err := b.MoveTo(first); err != nil {
			t.Fatal(err)
		}
	}
	if err := first.Flush(); err != nil {
		t.Fatal(err)
	}
	return segments
}

func TestMovedRowsEndSegmentsByTheirBytes(t *testing.T) {
	var sizes []int
	for _, rows := range written(t, 1000, numbered(0, 40), numbered(40, 40), numbered(80, 3), numbered(83, 4)) {
		sizes = append(sizes, rows.Batch.Len)
	}
	if !slices.Equal(sizes, []int{80, 7}) {
		t.Errorf("the segments have %v rows", sizes)
	}
}

func TestSpareMemoryIsCountedOrGarbage(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	const large = 8 * 50_000
	heldAfterLarge := func(maxBytes int64, between func()) int64 {
		spares.list = nil
		var rows Rows
		b := New(numberedSchema, 1<<16, unlimited, func(r Rows) error { rows = r; return nil })
		for _, batch := range []*columnar.Batch{numbered(0, large/8), numbered(0, 10)} {
			if _, err := b.Add(batch); err != nil || b.Flush() != nil {
				t.Fatal(err)
			}
			held := rows.Held
			rows.Recycle()
			if rows = (Rows{}); batch.Len == 10 {
				return held
			}
			b.maxBytes = func() int64 { return maxBytes }
			between()
		}
		return 0
	}
	if held := heldAfterLarge(4*large, func() {}); held < large {
		t.Errorf("ten rows in reused memory count as %d bytes", held)
	}
	if held := heldAfterLarge(large/2, func() {}); held > large/2 {
		t.Errorf("a buffer of %d bytes holds %d", large/2, held)
	}
	if held := heldAfterLarge(4*large, runtime.GC); held >= large {
		t.Errorf("%d spare bytes have survived a collection", held)
	}
	spares.list = make([]weak.Pointer[segment], maxSpares)
	if spares.put(new(segment)); len(spares.list) != maxSpares {
		t.Errorf("%d segments are listed", len(spares.list))
	}
}

// The limit is just above a size at which the column would double.
func TestFullSegmentHasLittleSpareCapacity(t *testing.T) {
	const maxBytes = 1<<20 + 64<<10
	spares.take(0) // drops the segments of other tests
	schema := arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.BigInt}}, nil)
	var memory []*byte
	b := New(schema, math.MaxInt32, func() int64 { return maxBytes }, func(rows Rows) error {
		if rows.Bytes != maxBytes || rows.Held > maxBytes*5/4 {
			t.Errorf("%d bytes of rows hold %d", rows.Bytes, rows.Held)
		}
		memory = append(memory, &rows.Batch.Cols[0].Data[0])
		rows.Recycle()
		return nil
	})
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	batch := numbered(0, 1024)
	batch.Cols = batch.Cols[:1]
	for len(memory) < 2 {
		if _, err := b.Add(batch); err != nil {
			t.Fatal(err)
		}
	}
	if memory[0] != memory[1] {
		t.Error("the second segment has new memory")
	}
}
