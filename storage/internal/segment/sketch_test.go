package segment

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/hll"
	"skein/storage/internal/vectortest"
)

// Sketches are merged with those that earlier releases have stored, so each value must keep its hash.
func expectSketch(t *testing.T, v *columnar.Vector, hash func(row int) uint64) {
	t.Helper()
	var want hll.Sketch
	for row := range v.Len {
		if !v.IsNull(row) {
			want.Add(hash(row))
		}
	}
	var got hll.Builder
	if addAll(&got, v); *got.Sketch() != want {
		t.Errorf("the sketch of %d values of type %s differs from that of their hashes", v.Len, v.Type)
	}
}

func TestSketchOfStringsOfEveryLength(t *testing.T) {
	rng := rand.NewChaCha8([32]byte{1})
	for length := range int32(2 * xxStripe) {
		v := &columnar.Vector{Type: catalog.Bytea, Len: 3, Valid: []byte{0b101}, Data: make([]byte, 3*length)}
		v.Offsets = []int32{0, length, 2 * length, 3 * length}
		_, _ = rng.Read(v.Data) // never fails
		expectSketch(t, v, func(row int) uint64 { return xxhash.Sum64(v.BytesAt(row)) })
	}
}

func TestSketchOfNarrowAndWideIntegers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, low := range []int64{math.MinInt64, -40, math.MaxInt64 - 1<<20} {
		for _, last := range []int64{low, 0, math.MaxInt64} {
			values := make([]int64, 5000)
			for i := range values {
				values[i] = low + rng.Int64N(900)
			}
			values[len(values)-1] = last
			expectSketch(t, vectortest.Ints(values...), func(row int) uint64 { return mixWord(uint64(values[row])) })
		}
	}
	small := make([]int16, 5000)
	for i := range small {
		small[i] = int16(rng.IntN(200) - 100)
	}
	v := &columnar.Vector{Type: catalog.SmallInt, Len: len(small), Data: columnar.Bytes(small)}
	expectSketch(t, v, func(row int) uint64 { return mixWord(uint64(small[row])) })
}

func TestSketchOfFlagsAndCodes(t *testing.T) {
	for distinct := 1; distinct <= 3; distinct++ {
		values, codes := make([]int64, 100), make([]int32, 100)
		for i := range values {
			values[i], codes[i] = int64(i%distinct-1), int32(2*(i%distinct))
		}
		expectSketch(t, vectortest.Ints(values...), func(row int) uint64 { return mixWord(uint64(values[row])) })
		// Every second entry is unused.
		entries := &columnar.Vector{Type: catalog.Text, Len: 6, Data: []byte("czdaeb"), Offsets: []int32{0, 1, 2, 3, 4, 5, 6}}
		v := &columnar.Vector{Type: catalog.Text, Len: len(codes), Codes: codes, Dict: entries}
		expectSketch(t, v, func(row int) uint64 { return xxhash.Sum64(v.BytesAt(row)) })
		if lo, hi := extremes(v); v.BytesAt(lo)[0] != 'c' || v.BytesAt(hi)[0] != "cde"[distinct-1] {
			t.Errorf("%d entries have the bounds %s and %s", distinct, v.BytesAt(lo), v.BytesAt(hi))
		}
	}
}

func TestExtremesOfDoubles(t *testing.T) {
	for _, values := range [][]float64{{2, 0, math.NaN(), math.Inf(1)}, {2, -3, math.Copysign(math.NaN(), -1), -1}, {2, 0.5, 1e300, 7}} {
		if lo, hi := extremes(&columnar.Vector{Type: catalog.Double, Len: len(values), Data: columnar.Bytes(values)}); lo != 1 || hi != 2 {
			t.Errorf("the extremes of %v are at %d and %d", values, lo, hi)
		}
	}
}

// The strings differ in zero bytes, and before, at and after their eighth byte.
func TestExtremesOfSimilarStrings(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for range 500 {
		flat := &columnar.Vector{Type: catalog.Bytea, Len: 8, Valid: []byte{byte(rng.Uint32()) | 4}, Offsets: []int32{0}}
		prefix := bytes.Repeat([]byte{1}, rng.IntN(9))
		for range flat.Len {
			flat.Data = append(flat.Data, prefix...)
			for range rng.IntN(4) {
				flat.Data = append(flat.Data, []byte{0, 1, 0xff}[rng.IntN(3)])
			}
			flat.Offsets = append(flat.Offsets, int32(len(flat.Data)))
		}
		entries := *flat
		entries.Valid = nil
		coded := &columnar.Vector{Type: flat.Type, Len: flat.Len, Valid: flat.Valid, Dict: &entries, Codes: []int32{7, 6, 5, 5, 3, 2, 1, 0}}
		for _, v := range []*columnar.Vector{flat, coded} {
			lo, hi := extremes(v)
			for row := range v.Len {
				outside := bytes.Compare(v.BytesAt(row), v.BytesAt(lo)) < 0 || bytes.Compare(v.BytesAt(row), v.BytesAt(hi)) > 0
				if v.IsNull(lo) || v.IsNull(hi) || outside && !v.IsNull(row) {
					t.Fatalf("%x has the bounds %x and %x", v.BytesAt(row), v.BytesAt(lo), v.BytesAt(hi))
				}
			}
		}
	}
}
