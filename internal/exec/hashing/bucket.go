package hashing

import (
	"math"
	"math/bits"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// The hash tables probe linearly from the start of the cache line that a hash selects, which is the key's bucket. A
// batch first searches the buckets of all its rows without branching. Only the rows that remain unresolved, called open
// rows, run a probe loop.

func asWords[T any](slots []T) []uint64 { return vec.BytesAs[uint64](columnar.Bytes(slots)) }

// resume returns the slot, before masking, at which an open row continues to probe. outcome is the negative result of
// its bucket search, where -1 restarts the bucket.
func resume(hash uint64, outcome int32, bucket uint64) uint64 {
	return hash&^(bucket-1) + uint64(^outcome)
}

// foundRows lists the positions of the ids that are not negative in buf.
func foundRows(buf, ids []int32) []int32 {
	buf = vec.Resize(buf, len(ids))
	return buf[:simd.SelectRange(buf, ids, nil, 0, math.MaxInt32)]
}

// openRows lists the positions of the negative ids in buf, and prefetches the slots that they probe next.
func openRows(buf, ids []int32, slots, hashes []uint64, bucket uint64) []int32 {
	buf = vec.Resize(buf, len(ids))
	buf = buf[:simd.SelectRange(buf, ids, nil, math.MinInt32, -1)]
	if len(slots)*8 > threshold.CachedTableBytes.Int() {
		prefetch(buf, ids, slots, hashes, bucket)
	}
	return buf
}

// prefetch only reads, so the processor overlaps its cache misses. It returns a sum and is
// not inlined, or the compiler would remove it.
//
//go:noinline
func prefetch(open, ids []int32, slots, hashes []uint64, bucket uint64) (sum uint64) {
	words, mask := 8/bucket, uint64(len(slots)-1)
	for _, i := range open {
		sum += slots[resume(hashes[i], ids[i], bucket)*words&mask]
	}
	return sum
}

// reopenNulls leaves the rows with a NULL key open, whatever their buckets hold.
func reopenNulls(ids []int32, nulls []bool) {
	for i, null := range nulls[:min(len(nulls), len(ids))] {
		if null {
			ids[i] = -1
		}
	}
}

// rehash returns a larger table of the given size with the used slots of old, and frees old.
// gather copies the used ones among some slots, and their hashes, and returns their number.
func rehash[T any](acct *mem.Account, old []T, size int, bucket uint64, gather func(from []T, used *usedSlots[T]) int) ([]T, error) {
	slots, err := mem.Grow[T](acct, nil, size)
	if err != nil {
		return old, err
	}
	if slots = slots[:size]; len(old) == 0 {
		return slots, nil
	}
	// Counting the slots of each bucket spares a search for its end.
	shift, used := bits.TrailingZeros64(bucket), new(usedSlots[T])
	filled := make([]uint8, size>>shift)
	mask := uint64(len(filled) - 1)
	err = mem.InChunks(acct, old, func(_ int, piece []T) {
		for ; len(piece) > 0; piece = piece[min(len(piece), rehashStep):] {
			for i, s := range used.slots[:gather(piece[:min(len(piece), rehashStep)], used)] {
				b := used.hashes[i] >> (shift & 63) & mask
				for filled[b] == uint8(bucket) {
					b = (b + 1) & mask
				}
				slots[b*bucket+uint64(filled[b])] = s
				filled[b]++
			}
		}
	})
	if err != nil {
		mem.Free(acct, slots)
		return old, err
	}
	mem.Free(acct, old)
	return slots, nil
}

const rehashStep = 256

type usedSlots[T any] struct {
	slots  [rehashStep]T
	hashes [rehashStep]uint64
}
