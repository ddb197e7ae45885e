package writer

import (
	"math/bits"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/cespare/xxhash/v2"

	"skein/internal/exec/vec"
)

// A column chunk gets a dictionary if its values occur minRepeats times on average, and
// the distinct ones take at most maxDictionaryBytes.
const (
	minRepeats         = 5
	maxDictionaryBytes = 1 << 20
)

// dictionary finds the distinct values of a column chunk. It reuses its buffers.
type dictionary struct {
	plain   []byte // the entries in the PLAIN encoding
	entries int
	codes   []uint32 // for each value

	// slots is a hash table with linear probing, at most half full. It holds codes plus one.
	slots []uint32
	shift int      // turns a hash into a slot
	keys  [][]byte // of each entry, unless it is a number
}

// build encodes the values of a leaf, and reports whether a dictionary is worthwhile.
func (d *dictionary) build(l *leaf) bool {
	limit := min(l.values/minRepeats, maxDictionaryBytes/max(l.width, 4))
	if limit == 0 || l.physical == parquet.Types.Boolean {
		return false
	}
	size := bits.Len(uint(limit)) + 1
	d.slots, d.shift, d.codes = vec.Resize(d.slots, 1<<size), 64-size, vec.Resize(d.codes, l.values)
	clear(d.slots)
	// Floating-point numbers are compared by their bits, which keeps -0 and NaN.
	switch l.width {
	case 4:
		return buildNumbers[uint32](d, l.plain, limit)
	case 8:
		return buildNumbers[uint64](d, l.plain, limit)
	}
	return d.buildBytes(l, limit)
}

// spread mixes all bits of a number into the high ones.
func spread(x uint64) uint64 {
	high, low := bits.Mul64(x, 0x9e3779b97f4a7c15)
	return (high ^ low) * 0xd6e8feb86659fd93
}

func buildNumbers[T uint32 | uint64](d *dictionary, plain []byte, limit int) bool {
	width := len(plain) / len(d.codes)
	d.plain = vec.Resize(d.plain, limit*width)
	keys, slots, codes, mask := vec.BytesAs[T](d.plain)[:0], d.slots, d.codes, uint64(len(d.slots)-1)
	for i, value := range vec.BytesAs[T](plain) {
		at := spread(uint64(value)) >> (d.shift & 63)
		for slots[at] != 0 && keys[slots[at]-1] != value {
			at = (at + 1) & mask
		}
		if slots[at] == 0 {
			if len(keys) == limit {
				return false
			}
			keys = append(keys, value)
			slots[at] = uint32(len(keys))
		}
		codes[i] = slots[at] - 1
	}
	d.entries, d.plain = len(keys), d.plain[:len(keys)*width]
	return true
}

func (d *dictionary) buildBytes(l *leaf, limit int) bool {
	d.plain, d.keys = d.plain[:0], d.keys[:0]
	defer func() { clear(d.keys) }() // they point into the leaf
	plain, slots, mask := l.plain, d.slots, uint64(len(d.slots)-1)
	for i := range d.codes {
		value, rest := l.cut(plain)
		at := xxhash.Sum64(value) >> (d.shift & 63)
		for slots[at] != 0 && string(d.keys[slots[at]-1]) != string(value) {
			at = (at + 1) & mask
		}
		if slots[at] == 0 {
			entry := plain[:len(plain)-len(rest)]
			if len(d.keys) == limit || len(d.plain)+len(entry) > maxDictionaryBytes {
				return false
			}
			d.plain, d.keys = append(d.plain, entry...), append(d.keys, value)
			slots[at] = uint32(len(d.keys))
		}
		d.codes[i], plain = slots[at]-1, rest
	}
	d.entries = len(d.keys)
	return true
}
