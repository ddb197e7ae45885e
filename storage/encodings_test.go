package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/encoding"
	"skein/storage/internal/vectortest"
)

// rowsWithIDs returns a table with a serial key, a hexadecimal id and the given types, and random rows for it.
func rowsWithIDs(t *testing.T, seed, rows int, types ...arrow.DataType) (*catalog.Table, *columnar.Batch) {
	rng := rand.New(rand.NewPCG(uint64(seed), 1))
	ids := &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}}
	for row := range rows {
		ids.Data = fmt.Appendf(ids.Data, "%024x", row*7)
		ids.Offsets = append(ids.Offsets, int32(len(ids.Data)))
	}
	batch := vectortest.BatchOf(vectortest.Ints(vectortest.Sequence(0, int64(rows))...), ids)
	for _, dt := range types {
		batch.Cols = append(batch.Cols, vectortest.Random(t, rng, dt, rows, []int{1, 9, 1 << 30}[rng.IntN(3)], rng.IntN(2)*40))
	}
	return vectortest.TableOf([]int{0}, append([]arrow.DataType{catalog.BigInt, catalog.Text}, types...)...), batch
}

// TestEveryEncodingKeepsRowsAndChecksums covers the types that the model lacks. It draws tables until each encoding was read.
func TestEveryEncodingKeepsRowsAndChecksums(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	encoding.ForgetReads()
	for seed := 0; encoding.Unread() != nil && !t.Failed(); seed++ {
		if seed == 40 {
			t.Fatalf("no table had %q", encoding.Unread())
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			table, want := rowsWithIDs(t, seed, []int{4200, 70}[seed%2]+seed, vectortest.EveryType()...)
			tab := tabletWith(t, 0, table, encodedAs(t, encoding.Prefixed, table, want))
			old := tabletWith(t, 0, table, encodedAs(t, encoding.Unblocked, table, want))
			if checksumOf(t, tab, table) != checksumOf(t, old, table) {
				t.Error("the checksum depends on the format")
			}
			row := want.Len - 3
			one, all := readAll(t, tab, 1, Predicate{Op: OpEqual, Values: []any{int64(row)}}), readAll(t, tab, 1)
			for c, v := range want.Cols {
				if err := errors.Join(vectortest.SameValues(all.Cols[c], v), vectortest.SameValues(one.Cols[c], v.Slice(row, row+1))); err != nil {
					t.Errorf("%s: %v", v.Type, err)
				}
			}
		})
	}
}

func TestWeightsOutlastStrongerCompression(t *testing.T) {
	table, rows := rowsWithIDs(t, 1, 20_000)
	statsOf := func(format encoding.Format) []ColumnStats {
		return mustSnapshot(t, tabletWith(t, 0, table, encodedAs(t, format, table, rows)), 1).Stats().Columns
	}
	before := statsOf(encoding.Unblocked)
	for c, now := range statsOf(encoding.Blocked) {
		if was := before[c].Bytes; now.Bytes > was*2/3 || now.Weight < was*9/10 || now.Weight > 3*was {
			t.Errorf("column %d had %d bytes, and has %d that weigh %d", c, was, now.Bytes, now.Weight)
		}
	}
}
