package encoding

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/vectortest"
)

// prefixedChunk returns a chunk of one block of encPrefixes, whether that pays or not. v must have some text.
func prefixedChunk(v *columnar.Vector) (block []byte, sh *shared, err error) {
	e := &Encoder{prefixes: new(prefixEncoder)}
	e.prefixes.symbols.Train(v.Data, v.Offsets)
	sh, err = readShared(v.Type, e.prefixes.symbols.Append([]byte{sharedSymbols}))
	return e.appendPrefixes([]byte{byte(encPrefixes), 0}, v, 0, v.Len), sh, err
}

// TestPrefixesRoundTrip makes each string from the start of an earlier one, so that sources form chains.
func TestPrefixesRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		rows, repeats := []int{1, 2, 8, 9, 300, 4096}[rng.IntN(6)], rng.IntN(4)
		texts := []string{"the first string has text"}
		for len(texts) < rows {
			earlier := texts[len(texts)-1-rng.IntN(min(len(texts), 1+rng.IntN(500)))]
			if rng.IntN(4) >= repeats {
				suffix := strings.Repeat(fmt.Sprintf("%x\xff", rng.IntN(5000)), rng.IntN(1+rng.IntN(20)))
				earlier = earlier[:len(earlier)-rng.IntN(1+rng.IntN(len(earlier)+1))] + suffix
			}
			texts = append(texts, earlier)
		}
		v := shape{dt: catalog.Bytea, value: func(row int) any { return texts[row] }}.vector(t, rows)
		block, sh, err := prefixedChunk(v)
		if err != nil {
			rt.Fatal(err)
		}
		plannedChunk{rows: rows, blocks: [][]byte{block}, shared: sh}.check(rt, rng, v)

		coded := &columnar.Vector{Type: v.Type, Len: rows}
		repeated, err := viewRepeated(coded, nil, block, sh)
		distinct := len(slices.Compact(slices.Sorted(slices.Values(texts))))
		if repeated && err == nil {
			err = vectortest.SameValues(v, coded)
		}
		if err != nil || repeated != (4*distinct <= 3*rows) || repeated && coded.Dict.Len != distinct {
			rt.Fatalf("%d distinct strings in %d rows, with a dictionary: %t, %v", distinct, rows, repeated, err)
		}
	})
}

func TestDamagedPrefixesFailOrStayInBounds(t *testing.T) {
	v := prefixedShapes[0].vector(t, 300)
	v.Valid = nil
	block, sh, err := prefixedChunk(v)
	if err != nil {
		t.Fatal(err)
	}
	refused := 0
	for at := 2; at < len(block); at++ {
		for _, flip := range []byte{1, 0x80, 0xff} {
			damaged := slices.Clone(block)
			damaged[at] ^= flip
			for _, rows := range [][2]int{{0, v.Len}, {v.Len - 1, v.Len}} {
				got, err := decodeBlockRange(v.Type, v.Len, damaged, sh, rows[0], rows[1])
				if err != nil {
					refused++
				} else if vectortest.SameValues(got, got) != nil {
					t.Fatalf("byte %d gives rows that cannot be read", at)
				}
			}
		}
	}
	if refused == 0 {
		t.Error("no damage was noticed")
	}
}

func TestBlockPastTheBoundOfPrefixesUsesZstd(t *testing.T) {
	s, usual := prefixedShapes[0], prefixedShapes[0].value
	s.value = func(row int) any {
		if row == 7 {
			return strings.Repeat("x", maxPrefixesBytes)
		}
		return usual(row)
	}
	v := s.vector(t, MaxRows)
	c := encodePlanned(t, &Encoder{Format: Prefixed}, v)
	c.check(t, rand.New(rand.NewPCG(1, 1)), v)
	if first, second := encoding(c.blocks[0][0]), encoding(c.blocks[1][0]); first != encText || second != encPrefixes {
		t.Errorf("the encodings are %d and %d", first, second)
	}
}

func TestBlockedChunksHaveNoPrefixes(t *testing.T) {
	for _, s := range prefixedShapes {
		for _, block := range encodePlanned(t, &Encoder{Format: Blocked}, s.vector(t, MaxRows/4)).blocks {
			if encoding(block[0]) == encPrefixes {
				t.Fatalf("%s has an encoding that release 0.6 cannot read", s.name)
			}
		}
	}
}
