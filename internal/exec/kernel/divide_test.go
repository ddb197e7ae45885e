package kernel

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"
	"unicode"
)

func TestDivisorAgreesWithTheProcessor(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	values := []int64{1, -1, 2, 3, -7, math.MaxInt64, math.MinInt64, math.MinInt64 + 1}
	for range 300 {
		values = append(values, int64(r.Uint64())>>r.IntN(62)|1)
	}
	for _, y := range values {
		var d divisor
		d.set(y)
		for _, x := range append(values, 0, y, y-1, 5*y, 5*y-1) {
			if got := d.divide(x); got != x/y {
				t.Fatalf("%d / %d = %d, want %d", x, y, got, x/y)
			}
		}
	}
}

func TestAppendLowerAgreesWithUnicode(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"@", "A", "Z", "[", "`", "a", "z", "{", "ABCDEFGH", "É", "\u212a", "İ", "\xff"}
	for range 1000 {
		var text []byte
		for range r.IntN(20) {
			text = append(text, pieces[r.IntN(len(pieces))]...)
		}
		if got, want := AppendLower(nil, text), AppendMapped(nil, text, unicode.ToLower); !bytes.Equal(got, want) {
			t.Fatalf("AppendLower(%q) = %q, want %q", text, got, want)
		}
	}
}
