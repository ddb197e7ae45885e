package encoding

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

var oddDoubles = []float64{
	math.Copysign(0, -1), math.NaN(), math.Float64frombits(0xfff0000000000001), math.Inf(1), math.Inf(-1), math.Pi,
	math.MaxFloat64, math.SmallestNonzeroFloat64, 1 << 51, -1 << 51, 1<<51 - 1, 1 << 63, -integerBias,
}

// doubles returns values of which about one in odd is unusual. An odd of 0 stands for none.
func doubles(rng *rand.Rand, rows, odd int, value func(row int) float64) *columnar.Vector {
	values := make([]float64, rows)
	for i := range values {
		if values[i] = value(i); odd > 0 && (i < 3 || rng.IntN(odd) == 0) {
			values[i] = oddDoubles[rng.IntN(len(oddDoubles))]
		}
	}
	return &columnar.Vector{Type: catalog.Double, Len: rows, Data: columnar.Bytes(values)}
}

func TestDoublesKeepTheirBits(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 9))
	var w Window
	for name, tc := range map[string]struct {
		bits  int // at most, for a value
		value func(row int) float64
	}{
		"prices":     {18, func(int) float64 { return float64(rng.IntN(100000)) / 100 }},
		"products":   {18, func(int) float64 { return float64(rng.IntN(100000)) * 0.01 }},
		"degrees":    {30, func(int) float64 { return float64(rng.IntN(360e6)-180e6) / 1e6 }},
		"integers":   {11, func(row int) float64 { return float64(1e15 + row) }},
		"tiny":       {11, func(int) float64 { return float64(rng.IntN(1000)) / 1e17 }},
		"periodic":   {15, func(row int) float64 { return float64(row%4*row%1000) / []float64{1, 10}[row%2] }},
		"real":       {65, func(int) float64 { return rng.NormFloat64() }},
		"any bits":   {65, func(int) float64 { return math.Float64frombits(rng.Uint64()) }},
		"exceptions": {65, func(row int) float64 { return oddDoubles[row%6] }},
	} {
		for _, odd := range []int{0, 500, 10, 2} {
			v := doubles(rng, FrameRows+rng.IntN(4000), odd, tc.value)
			chunk, err := Encode(nil, v)
			if err != nil {
				t.Fatal(err)
			}
			if odd == 0 && len(chunk)*8 > tc.bits*v.Len {
				t.Errorf("%s: %d bytes for %d rows", name, len(chunk), v.Len)
			}
			if whole, err := Decode(v.Type, v.Len, chunk); err != nil || !bytes.Equal(whole.Data, v.Data) {
				t.Fatalf("%s: the whole chunk differs: %v", name, err)
			}
			c := mustLoad(t, v)
			for _, rows := range []int{1, 5, 1000} {
				from := rng.IntN(v.Len - rows)
				want := v.Slice(from, from+rows)
				part, err := DecodeRange(v.Type, v.Len, inPieces(chunk, []int{rng.IntN(40)}), from, from+rows, nil)
				if err != nil || !bytes.Equal(part.Data, want.Data) {
					t.Fatalf("%s: %d rows from %d differ: %v", name, rows, from, err)
				}
				w.Move(c, from, from+rows)
				for _, sel := range [][]int32{{0, int32(rows - 1)}, {0}} {
					if w.Fill(sel); !bytes.Equal(columnar.Gather(&w.Vector, sel, nil).Data, columnar.Gather(want, sel, nil).Data) {
						t.Fatalf("%s: the rows %v from %d differ", name, sel, from)
					}
				}
				if w.Fill(nil); !bytes.Equal(w.Vector.Data, want.Data) {
					t.Fatalf("%s: a window of %d rows from %d differs", name, rows, from)
				}
			}
		}
	}
}

func FuzzDecimals(f *testing.F) {
	const rows = FrameRows + 9
	rng := rand.New(rand.NewPCG(1, 1))
	for _, odd := range []int{0, 100} {
		chunk, err := Encode(nil, doubles(rng, rows, odd, func(row int) float64 { return float64(row%3) / 10 }))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(chunk[1:])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		chunk := append([]byte{byte(encDecimals)}, body...)
		want, refused := Decode(catalog.Double, rows, chunk)
		part, partErr := DecodeRange(catalog.Double, rows, inPieces(chunk, nil), 3, rows, nil)
		c, err := Load(catalog.Double, rows, chunk)
		if (err == nil) != (refused == nil) || refused == nil && partErr != nil {
			t.Fatalf("Load says %v, DecodeRange %v, and Decode %v", err, partErr, refused)
		}
		if err == nil && (!bytes.Equal(c.Range(3, rows).Data, want.Data[3*8:]) || !bytes.Equal(part.Data, want.Data[3*8:])) {
			t.Fatal("the decoders disagree")
		}
	})
}
