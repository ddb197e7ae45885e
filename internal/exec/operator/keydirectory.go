package operator

import (
	"math/bits"
	"slices"
	"sync"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// keyDirectory finds the keys of a Bloom filter that lie in a range. Blocks of clustered rows have
// narrow ranges, so it skips or filters them exactly and without hashing. It sorts the keys into
// buckets of equal width when it is first asked.
type keyDirectory struct {
	source    *columnar.Vector
	low, high int64 // of all keys
	shift     uint  // takes a key's distance from low to its bucket

	sorting sync.Once
	starts  []int32 // by bucket; then the end
	keys    []int64
}

// newKeyDirectory reserves the memory of a directory. It returns nil if there is none.
func newKeyDirectory(keys *columnar.Vector, low, high int64, acct *mem.Account) *keyDirectory {
	d := &keyDirectory{source: keys, low: low, high: high}
	d.shift = uint(max(0, bits.Len64(uint64(high)-uint64(low))-bits.Len(uint(keys.Len/4))))
	if acct.Reserve(int64(8*keys.Len+4*(d.bucket(high)+3))) != nil {
		return nil
	}
	return d
}

func (d *keyDirectory) bucket(key int64) int { return int((uint64(key) - uint64(d.low)) >> d.shift) }

// narrow reports whether [low, high] is so small a part of the key range that the rows seem clustered.
func (d *keyDirectory) narrow(low, high int64) bool {
	return uint64(high)-uint64(low) <= (uint64(d.high)-uint64(d.low))/4 || d.source.Len <= threshold.SoughtKeys.Int()
}

// near returns the keys of the buckets that overlap [low, high].
func (d *keyDirectory) near(low, high int64) []int64 {
	if high < d.low || low > d.high {
		return nil
	}
	d.sorting.Do(d.sort)
	return d.keys[d.starts[d.bucket(max(low, d.low))]:d.starts[d.bucket(min(high, d.high))+1]]
}

func (d *keyDirectory) sort() {
	// The start of bucket b is first kept at b+1, where filling moves it to the bucket's end.
	starts := make([]int32, d.bucket(d.high)+3)
	for keys := range integersOf(d.source) {
		for _, key := range keys {
			starts[d.bucket(int64(key))+2]++
		}
	}
	for b := 1; b < len(starts); b++ {
		starts[b] += starts[b-1]
	}
	d.starts, d.keys = starts, make([]int64, starts[len(starts)-1])
	for keys := range integersOf(d.source) {
		for _, key := range keys {
			at := &starts[d.bucket(int64(key))+1]
			d.keys[*at] = int64(key)
			*at++
		}
	}
}

// crowdedKeys is how many keys near a range are searched at most. Skew can put more into one bucket.
const crowdedKeys = 1 << 13

// holds reports whether a key may lie in [low, high].
func (d *keyDirectory) holds(low, high int64) bool {
	keys := d.near(low, high)
	return len(keys) > crowdedKeys || slices.ContainsFunc(keys, func(key int64) bool { return low <= key && key <= high })
}

// bitmap returns the keys in [low, high] as a bitmap from low on, in the memory of buffer. It
// returns nil if that takes a search of more than most keys.
func (d *keyDirectory) bitmap(buffer *[]uint64, low, high int64, most int) []uint64 {
	keys, last := d.near(low, high), uint64(high)-uint64(low)
	if len(keys) > most {
		return nil
	}
	*buffer = vec.Resize(*buffer, int(last/64)+1)
	words := *buffer
	clear(words)
	for _, key := range keys {
		if at := uint64(key) - uint64(low); at <= last {
			words[at>>6] |= 1 << (at & 63)
		}
	}
	return words
}
