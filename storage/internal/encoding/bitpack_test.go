package encoding

import (
	"math"
	"math/rand/v2"
	"testing"

	"skein/columnar"
)

func TestPackedRoundTripEveryWidth(t *testing.T) {
	for width := 0; width <= 64; width++ {
		for _, n := range []int{1, 7, 8, 9, 1023, 1024, 1025, 3000} {
			rng := rand.New(rand.NewPCG(uint64(width), uint64(n)))
			values := make([]int64, n)
			for i := range values {
				if width > 0 {
					values[i] = int64(rng.Uint64()>>(64-width)) - 1<<min(max(width-1, 0), 62)
				}
			}
			packed := AppendPacked([]byte("x"), values)[1:]
			got := make([]int64, n)
			rest, err := unpack(got, append(packed, "rest"...))
			if err != nil || string(rest) != "rest" {
				t.Fatalf("width %d, %d values: rest %q, error %v", width, n, rest, err)
			}
			for i := range values {
				if got[i] != values[i] {
					t.Fatalf("width %d, value %d of %d: %d, want %d", width, i, n, got[i], values[i])
				}
			}
		}
	}
}

func TestPackedExtremes(t *testing.T) {
	check := func(name string, err error, same bool) {
		if err != nil || !same {
			t.Errorf("%s: error %v", name, err)
		}
	}
	i64 := []int64{math.MinInt64, math.MaxInt64, 0, -1}
	got64 := make([]int64, 4)
	_, err := unpack(got64, AppendPacked(nil, i64))
	check("int64", err, string(columnar.Bytes(got64)) == string(columnar.Bytes(i64)))
	i16 := []int16{math.MinInt16, math.MaxInt16, 0, -1}
	got16 := make([]int16, 4)
	_, err = unpack(got16, AppendPacked(nil, i16))
	check("int16", err, string(columnar.Bytes(got16)) == string(columnar.Bytes(i16)))
	i32 := []int32{math.MinInt32, math.MaxInt32, 0, -1}
	got32 := make([]int32, 4)
	_, err = unpack(got32, AppendPacked(nil, i32))
	check("int32", err, string(columnar.Bytes(got32)) == string(columnar.Bytes(i32)))
}
