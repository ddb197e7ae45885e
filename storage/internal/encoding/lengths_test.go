package encoding

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/columnar"
	"skein/internal/base/threshold"
)

func TestLengthsAreThoseOfTheStrings(t *testing.T) {
	texts := slices.DeleteFunc(slices.Clone(allShapes), func(s shape) bool { return !isText(s.dt) })
	e := Encoder{Format: Prefixed}
	rapid.Check(t, func(rt *rapid.T) {
		defer threshold.Shrink()()
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		v := texts[rng.IntN(len(texts))].spoiled(rng.IntN(1e6), 1+rng.IntN(50)).vector(t, 20+rng.IntN(3000))
		chunk, stored, ref, err := e.EncodeChunk(nil, v)
		if err != nil {
			rt.Fatal(err)
		}
		if ref.Size == 0 { // A scan decodes a chunk without a directory. With so many rows, only equal values have none.
			if enc := encoding(chunk[0]); enc != encConst && enc != encNull {
				rt.Fatalf("a chunk of encoding %d has no directory", enc)
			}
			decoded, err := Decode(v.Type, v.Len, chunk)
			if err != nil {
				rt.Fatal(err)
			}
			requireSameLengths(rt, v, decoded)
			return
		}
		read, err := ReadLengths(v.Type, v.Len, ref, inPieces(chunk, []int{len(chunk) / 2}))
		if err != nil {
			rt.Fatal(err)
		}
		measured, err := LengthsOf(stored)
		if err != nil {
			rt.Fatal(err)
		}
		from := rng.IntN(v.Len)
		for _, lengths := range []*Column{read, measured} {
			got, err := new(Blanks).Range(v.Type, lengths, from, v.Len)
			if err != nil {
				rt.Fatal(err)
			}
			requireSameLengths(rt, v.Slice(from, v.Len), &got)
		}

		chunk[rng.IntN(len(chunk))] ^= 1
		if _, err := ReadLengths(v.Type, v.Len, ref, inPieces(chunk, nil)); err == nil {
			rt.Fatal("a damaged chunk has lengths")
		}
	})
}

func requireSameLengths(t *rapid.T, want, got *columnar.Vector) {
	for row := range want.Len {
		if want.IsNull(row) != got.IsNull(row) || !want.IsNull(row) && len(want.BytesAt(row)) != len(got.BytesAt(row)) {
			t.Fatalf("row %d has %q, but is shown with %d bytes, NULL: %t", row, want.BytesAt(row), len(got.BytesAt(row)), got.IsNull(row))
		}
	}
}
