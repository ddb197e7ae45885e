package encoding

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/vectortest"
)

func TestChunkRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		types := vectortest.EveryType()
		dt := types[rapid.IntRange(0, len(types)-1).Draw(rt, "type")]
		rows := rapid.SampledFrom([]int{1, 2, 8, 9, 100, 1025, 5000}).Draw(rt, "rows")
		spread := rapid.SampledFrom([]int{1, 2, 10, 1 << 30}).Draw(rt, "spread")
		nulls := rapid.SampledFrom([]int{0, 1, 2, 20}).Draw(rt, "nulls")
		v := vectortest.Random(t, rng, dt, rows, spread, nulls)
		chunk, err := Encode(nil, v)
		if err != nil {
			rt.Fatal(err)
		}
		got, err := Decode(v.Type, rows, chunk)
		if err != nil {
			rt.Fatalf("%s: %v", catalog.TypeName(dt), err)
		}
		if err := vectortest.SameValues(v, got); err != nil {
			rt.Fatalf("%s: %v", catalog.TypeName(dt), err)
		}
	})
}

func TestDictionaryStaysADictionary(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	v := vectortest.Random(t, rng, catalog.Text, 1000, 5, 10)
	chunk, err := Encode(nil, v)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Decode(v.Type, v.Len, chunk)
	if err != nil || got.Dict == nil {
		t.Fatalf("decoded to %+v, %v", got, err)
	}
}

func FuzzDecodeChunk(f *testing.F) {
	types := vectortest.EveryType()
	for i, dt := range types {
		rng := rand.New(rand.NewPCG(uint64(i), 3))
		v := vectortest.Random(f, rng, dt, 50, 5, 7)
		chunk, err := Encode(nil, v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(i), uint16(50), chunk)
	}
	f.Fuzz(func(t *testing.T, which uint8, rows uint16, chunk []byte) {
		dt := catalog.PhysicalType(types[int(which)%len(types)])
		v, err := Decode(dt, int(rows), chunk)
		if err == nil && vectortest.SameValues(v, v) != nil {
			t.Fatal("decoded vector cannot be read")
		}
	})
}

// inPieces cuts a chunk as parts do.
func inPieces(chunk []byte, cuts []int) *Buffer {
	slices.Sort(cuts)
	out, last := &Buffer{}, 0
	for _, at := range append(cuts, len(chunk)) {
		if at > last {
			out.Add(chunk[last:at])
			last = at
		}
	}
	return out
}

func TestRangesDecodeLikeWholes(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	types := vectortest.EveryType()
	rapid.Check(t, func(rt *rapid.T) {
		dt := rapid.SampledFrom(types).Draw(rt, "type")
		rows := rapid.IntRange(1, 6000).Draw(rt, "rows")
		v := vectortest.Random(t, rng, dt, rows, rapid.SampledFrom([]int{1, 9, 100000}).Draw(rt, "spread"), rapid.SampledFrom([]int{0, 3}).Draw(rt, "nulls"))
		chunk, err := Encode(nil, v)
		if err != nil {
			rt.Fatal(err)
		}
		from := rapid.IntRange(0, rows).Draw(rt, "from")
		to := rapid.IntRange(from, rows).Draw(rt, "to")
		src := inPieces(chunk, rapid.SliceOfN(rapid.IntRange(0, len(chunk)), 0, 3).Draw(rt, "cuts"))
		got, err := DecodeRange(v.Type, rows, src, from, to, func(at, entries int) (*columnar.Vector, error) {
			return DecodeDictionary(v.Type, src, at, entries)
		})
		if err != nil {
			rt.Fatal(err)
		}
		if got == nil {
			return // this encoding is decoded whole
		}
		if err := vectortest.SameValues(got, v.Slice(from, to)); err != nil {
			rt.Fatalf("rows %d to %d of %d: %v", from, to, rows, err)
		}
		whole, err := Decode(v.Type, rows, chunk)
		if err != nil {
			rt.Fatal(err)
		}
		if err := vectortest.SameValues(whole, v); err != nil {
			rt.Fatal(err)
		}
	})
}

// TestFormerTextBlocks reads blocks as earlier releases wrote them: of 2,048
// rows, whose number the chunk does not say.
func TestFormerTextBlocks(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 9))
	v := vectortest.Random(t, rng, catalog.Text, 2*firstTextBlock+77, 1<<20, 0)
	chunk := []byte{byte(encTextBlocks), 0}
	var blocks []byte
	for from := 0; from < v.Len; from += firstTextBlock {
		at := len(blocks)
		blocks = appendStringBlock(blocks, v.Slice(from, min(from+firstTextBlock, v.Len)))
		size := uint32(len(blocks) - at)
		chunk = append(chunk, byte(size), byte(size>>8), byte(size>>16), byte(size>>24))
	}
	chunk = append(chunk, blocks...)
	whole, err := Decode(catalog.Text, v.Len, chunk)
	if err != nil {
		t.Fatal(err)
	}
	if err := vectortest.SameValues(whole, v); err != nil {
		t.Error(err)
	}
	part, err := DecodeRange(catalog.Text, v.Len, inPieces(chunk, nil), 2000, 2100, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := vectortest.SameValues(part, v.Slice(2000, 2100)); err != nil {
		t.Error(err)
	}
}
