package hashfn

import (
	"encoding/binary"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/sqlstate"
)

// in_partition(key, partition, partitions) is the filter of a partitioned scan. Each worker calls it for all rows, so it
// has a cheaper hash than exchanges have. The workers of a query must agree on that hash: a change needs a new name.
func init() {
	scalar.Register(&scalar.Function{
		Name: "in_partition", Internal: true, NonStrict: true, NeverNull: true, Properties: scalar.NullableAfterRewrite,
		Doc: "Whether a key belongs to one of several partitions.",
		Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Any, scalar.Int8, scalar.Int8}, Match: asTheyAre,
			Result: scalar.Returns(catalog.Boolean), Make: makeInPartition,
		}},
	})
}

// scatter is an odd multiplier. It makes the partitions independent of those into which operators divide their rows.
const scatter = 0x9E3779B97F4A7C15

// partition is one of count equal ranges of hashes.
type partition struct{ index, count uint64 }

// has returns 1 if a hash belongs to the partition, and otherwise 0.
func (p partition) has(hash uint64) byte {
	return kernel.BoolToByte((hash*scatter>>32)*p.count>>32 == p.index)
}

func makeInPartition(site *kernel.CallSite) (kernel.Func, error) {
	if site.Consts[1] == nil || site.Consts[2] == nil {
		return nil, sqlstate.New(sqlstate.InternalError, "the partition of a scan is not a constant")
	}
	p := partition{uint64(columnar.Values[int64](site.Consts[1])[0]), uint64(columnar.Values[int64](site.Consts[2])[0])}
	if site.Args[0].ID() == arrow.STRING {
		return p.testTexts, nil
	}
	hasher := hashing.PartitionHasher{Keys: []int{0}}
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[byte](f)
		for i, hash := range hasher.Hash(&columnar.Batch{Len: f.N, Sel: f.Sel, Cols: f.Args}) {
			out[vec.RowAt(f.Sel, i)] = p.has(hash)
		}
		return nil
	}, nil
}

// testTexts is the kernel for text keys. NULL counts as the empty text.
func (p partition) testTexts(f *kernel.Frame) error {
	v, rows := f.Args[0], vec.Rows(f.Sel, f.N)
	text, out := vec.TextOf(v), kernel.FixedOut[byte](f)
	plain := v.Valid == nil && v.Dict == nil && !v.Const
	for i := 0; i < len(rows); i++ {
		if plain && f.Sel == nil {
			i += p.testAdjacentWords(v.Data, v.Offsets[i:], out[i:f.N])
		} else if plain {
			i += p.testWords(v.Data, v.Offsets, rows[i:], out)
		}
		if i == len(rows) {
			break
		}
		key := text.At(int(rows[i]))
		var first, last uint64
		switch n := len(key); {
		case n > 16:
			first = xxhash.Sum64(key)
		case n >= 8:
			first, last = binary.LittleEndian.Uint64(key), binary.LittleEndian.Uint64(key[n-8:])
		case n >= 4:
			first, last = uint64(binary.LittleEndian.Uint32(key)), uint64(binary.LittleEndian.Uint32(key[n-4:]))
		case n > 0:
			first = uint64(key[0]) | uint64(key[n/2])<<8 | uint64(key[n-1])<<16
		}
		out[rows[i]] = p.has(mixEnds(first, last))
	}
	return nil
}

// mixEnds combines the ends of a key. They overlap in a short key, so one is rotated.
func mixEnds(first, last uint64) uint64 { return bits.RotateLeft64(first*scatter, 31) + last }

// testWords tests the first rows whose keys have 8 to 16 bytes, and counts them. Its loop has no call, so it stays in registers.
func (p partition) testWords(data []byte, offsets, rows []int32, out []byte) int {
	for i, row := range rows {
		start, end := int(offsets[row]), int(offsets[row+1])
		if uint(end-start-8) > 8 {
			return i
		}
		out[row] = p.has(mixEnds(binary.LittleEndian.Uint64(data[start:start+8:start+8]), binary.LittleEndian.Uint64(data[end-8:end:end])))
	}
	return len(rows)
}

// testAdjacentWords is testWords for the first len(out) rows.
func (p partition) testAdjacentWords(data []byte, offsets []int32, out []byte) int {
	start := int(offsets[0])
	for i, end := range offsets[1:][:len(out)] {
		key := data[start:end:end]
		if len(key) < 8 || len(key) > 16 {
			return i
		}
		out[i], start = p.has(mixEnds(binary.LittleEndian.Uint64(key), binary.LittleEndian.Uint64(key[len(key)-8:]))), int(end)
	}
	return len(out)
}
