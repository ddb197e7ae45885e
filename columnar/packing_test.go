package columnar

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
)

// Integers that fit a packing round-trip, also at the limits of their type. Pack reports those that do not fit.
func TestPack(t *testing.T) {
	testPack(t, int64(math.MinInt64), int64(math.MaxInt64), []int{1, 2, 4})
	testPack(t, int32(math.MinInt32), int32(math.MaxInt32), []int{1, 2})
}

func testPack[T int32 | int64](t *testing.T, lowest, highest T, widths []int) {
	for _, width := range widths {
		span := T(1)<<(8*width) - 1
		for _, low := range []T{lowest, -span / 2, -1, 0, 5, highest - span} {
			p := Packing{Base: int64(low), Width: width}
			values := []T{low, low + span, low + span/2, low + 1}
			packed, got := make([]byte, len(values)*width), make([]T, len(values))
			if !Pack(packed, values, nil, p) {
				t.Fatalf("%d does not fit %+v", values, p)
			}
			if Unpack(got, packed, p); !slices.Equal(got, values) {
				t.Errorf("%d came as %d by %+v", values, got, p)
			}
			if !Pack(packed, values, []int32{3, 0}, p) {
				t.Fatalf("some of %d do not fit %+v", values, p)
			}
			if Unpack(got[:2], packed, p); got[0] != values[3] || got[1] != values[0] {
				t.Errorf("%d came instead of the last and the first of %d", got[:2], values)
			}
			if l, h := Range(values, nil); l != int64(low) || h != int64(low+span) || PackedWidth(l, h) != width {
				t.Errorf("the range of %d is %d to %d, %d bytes", values, l, h, PackedWidth(l, h))
			}
			for _, other := range []T{low - 1, low + span + 1} {
				if Pack(packed, []T{low, other}, nil, p) || Pack(packed, []T{low, other}, []int32{1}, p) {
					t.Errorf("%d fits %+v", other, p)
				}
			}
		}
	}
}

// A packed batch is read in slices. A column that is packed in one batch and not in the next shares no memory between
// them.
func TestUnpacker(t *testing.T) {
	const rows = 1000
	random := rand.New(rand.NewPCG(3, 4))
	var u Unpacker
	for round := range 6 {
		want, plain, valid := make([]int32, rows), make([]int64, rows), make([]byte, BitmapBytes(rows))
		for i := range rows {
			want[i], plain[i] = int32(random.IntN(200))-50, random.Int64()
		}
		for i := range valid {
			valid[i] = byte(random.Uint32())
		}
		b := PackedBatch{Batch: Batch{Len: rows, Cols: []*Vector{
			{Type: arrow.PrimitiveTypes.Int32, Len: rows, Valid: valid, Data: Bytes(slices.Clone(want))},
			{Type: arrow.PrimitiveTypes.Int64, Len: rows, Data: Bytes(slices.Clone(plain))}}}}
		if round%3 > 0 {
			b.Packed = []Packing{{Base: -50, Width: 1}, {}}
			b.Cols[0].Data = make([]byte, rows)
			Pack(b.Cols[0].Data, want, nil, b.Packed[0])
		}
		for from := 0; from < rows; from += 304 {
			to := min(from+304, rows)
			got := u.Rows(&b, from, to)
			if got.Len != to-from || !slices.Equal(Values[int32](got.Cols[0]), want[from:to]) || !slices.Equal(Values[int64](got.Cols[1]), plain[from:to]) {
				t.Fatalf("round %d: rows %d to %d are others", round, from, to)
			}
			for i := range got.Len {
				if got.Cols[0].IsNull(i) != b.Cols[0].IsNull(from+i) {
					t.Fatalf("round %d: row %d is null: %t", round, from+i, got.Cols[0].IsNull(i))
				}
			}
		}
		if b.Packed == nil && !slices.Equal(Values[int32](b.Cols[0]), want) {
			t.Fatalf("round %d: the batch was changed", round)
		}
	}
}
