package rowid

import (
	"bytes"
	"encoding/binary"

	"github.com/RoaringBitmap/roaring/v2"

	"skein/internal/base/threshold"
)

const (
	// blockIDs is the range of ids in one container of a Set.
	blockIDs = 1 << 16
	// openBlocks bounds the plain bitmaps of a Collector. A scan of a sorted run returns to all blocks of the run's ids for each key.
	openBlocks = 256
)

// Collector builds a Set. It gathers close ids in plain bitmaps, which costs a fraction of adding
// each to the set. The zero value is empty.
type Collector struct {
	set  Set
	open []*block
}

// block is the plain bitmap of the ids from number*blockIDs on.
type block struct {
	number uint64
	words  []uint64
}

// CollectorOf returns a Collector that takes over a set.
func CollectorOf(set Set) Collector { return Collector{set: set} }

// IsEmpty reports whether there is no id.
func (c *Collector) IsEmpty() bool { return len(c.open) == 0 && c.set.IsEmpty() }

// Add adds ids in any order.
func (c *Collector) Add(ids []uint64) {
	for least := threshold.CollectedRowIDs.Int(); len(ids) >= least; {
		if number := ids[0] / blockIDs; ids[least-1]/blockIDs == number && ids[1]/blockIDs == number {
			ids = c.block(number).add(ids)
		} else {
			c.set.AddMany(ids[:least])
			ids = ids[least:]
		}
	}
	c.set.AddMany(ids)
}

// add takes the ids up to the first of another block, and returns the rest.
func (b *block) add(ids []uint64) []uint64 {
	words, number := (*[blockIDs / 64]uint64)(b.words), b.number
	for i := 0; i < len(ids); {
		at, word := ids[i]/64, uint64(0)
		if ids[i]/blockIDs != number {
			return ids[i:]
		}
		for ; i < len(ids) && ids[i]/64 == at; i++ {
			word |= 1 << (ids[i] % 64)
		}
		words[at%(blockIDs/64)] |= word
	}
	return nil
}

// AddWord adds first+i for each bit i that is set in a word.
func (c *Collector) AddWord(first, word uint64) {
	for k, part := range [2]uint64{word << (first % 64), word >> (64 - first%64)} {
		if at := first/64 + uint64(k); part != 0 {
			c.block(at / (blockIDs / 64)).words[at%(blockIDs/64)] |= part
		}
	}
}

// block returns an open block, to which the caller must add an id.
func (c *Collector) block(number uint64) *block {
	for i := len(c.open) - 1; i >= 0; i-- {
		if c.open[i].number == number {
			return c.open[i]
		}
	}
	if len(c.open) == openBlocks {
		c.open[0].addTo(&c.set)
		c.open = c.open[1:]
	}
	b := &block{number, make([]uint64, blockIDs/64)}
	c.open = append(c.open, b)
	return b
}

// addTo goes through the serialized form, the only way to give a Set a whole container.
func (b *block) addTo(set *Set) {
	first := b.number * blockIDs
	low := roaring.AddOffset64(roaring.FromDense(b.words, false), int64(uint32(first)))
	low.RunOptimize()
	encoded := bytes.NewBuffer(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, 1), uint32(first>>32)))
	_, _ = low.WriteTo(encoded) // Writing to memory cannot fail.
	var ids Set
	_, _ = ids.ReadFrom(encoded) // The bytes were just written by roaring, so reading cannot fail.
	set.Or(&ids)
}

// Set returns the ids so far. The set belongs to the Collector.
func (c *Collector) Set() *Set {
	for _, b := range c.open {
		b.addTo(&c.set)
	}
	c.open = nil
	return &c.set
}
