package encoding

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/widening"
	"skein/storage/internal/vectortest"
)

// smallShapes fit a smallint, are often negative, and lead to each encoding of integers.
var smallShapes = []shape{
	{name: "random", value: func(i int) any { return int16(mixed(i, 0)) }},
	{name: "serial", value: func(i int) any { return int16(i - 5000) }},
	{name: "constant", value: func(int) any { return int16(-7) }},
	{name: "constant blocks", value: func(i int) any { return int16(i/4096 - 1) }},
	{name: "runs", value: func(i int) any { return nullUnless(i%90 > 0, int16(mixed(i/50, 0))) }},
	{name: "few", value: func(i int) any { return int16(mixed(int(mixed(i, 0)%4), 1)) }},
	{name: "nulls", value: func(int) any { return nil }},
}

func TestIntegersDecodeInOtherWidths(t *testing.T) {
	short, long := catalog.PhysicalType(catalog.Decimal(9, 2)), catalog.Decimal(30, 2)
	pairs := [][2]arrow.DataType{{short, long}}
	for _, written := range []arrow.DataType{catalog.SmallInt, catalog.Integer, catalog.BigInt} {
		for _, read := range []arrow.DataType{catalog.SmallInt, catalog.Integer, catalog.BigInt} {
			pairs = append(pairs, [2]arrow.DataType{written, read})
		}
	}
	encoders := []*Encoder{{Format: Unblocked}, {Format: Prefixed}, {Format: Prefixed, Effort: Plain}}
	rng, dictionaries := rand.New(rand.NewPCG(1, 2)), 0
	for _, s := range smallShapes {
		s.dt = catalog.SmallInt
		for _, values := range []*columnar.Vector{s.vector(t, 5), s.vector(t, 10_000)} {
			for _, pair := range pairs {
				written, _ := widening.Resize(values, pair[0])
				want, _ := widening.Resize(values, pair[1])
				for _, e := range encoders {
					chunk, _, _, err := e.EncodeChunk(nil, written)
					if err == nil {
						err = checkWidth(t, rng, chunk, want)
					}
					if err != nil {
						t.Fatalf("%d rows of %s, written as %s and read as %s: %v", values.Len, s.name, pair[0], pair[1], err)
					}
					if d, _, err := openWhole(want.Type, want.Len, chunk); err == nil && d.shared != nil && pair[1] == catalog.SmallInt {
						dictionaries++
					}
				}
			}
		}
	}
	if dictionaries == 0 {
		t.Error("no dictionary was read as smallint")
	}
}

// checkWidth reads a chunk in the type of want: whole, in the cache's form, and by ranges.
func checkWidth(t *testing.T, rng *rand.Rand, chunk []byte, want *columnar.Vector) error {
	whole, err := Decode(want.Type, want.Len, chunk)
	if err != nil {
		return err
	}
	if err := vectortest.SameValues(whole, want); err != nil {
		return err
	}
	column, err := Load(want.Type, want.Len, chunk)
	if err != nil {
		return err
	}
	checkWindows(t, rng, new(Window), column, want)

	var last *columnar.Vector
	if d, blocks, unblocked := openWhole(want.Type, want.Len, chunk); unblocked == nil {
		block := d.Blocks() - 1
		src, _ := blocks(block)
		last, err = d.DecodeRange(block, src, d.rowsIn(block)-3, d.rowsIn(block))
	} else {
		last, err = DecodeRange(want.Type, want.Len, inPieces(chunk, nil), want.Len-3, want.Len, nil)
	}
	if err != nil {
		return fmt.Errorf("the last rows: %w", err)
	}
	if last == nil {
		last = column.Range(want.Len-3, want.Len)
	}
	return vectortest.SameValues(last, want.Slice(want.Len-3, want.Len))
}
