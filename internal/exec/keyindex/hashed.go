package keyindex

import (
	"context"
	"math"
	"math/bits"
	"slices"
	"sync/atomic"
	"unsafe"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// hashTable has a slot for each key: its tag, and below that 1 + its id. The tag is the key's code
// or a part of its hash. A lookup takes the first slot with its tag, as the insertion of that key did.
type hashTable struct {
	simd.Slots
	memory  []uint64 // of the slots, which begin at a cache line
	seed    uint64
	tagMask uint64 // of a hash
}

// rowsPerBucket fills half of the slots if all keys differ.
const rowsPerBucket = simd.TagBucket / 2

// fitsSlot reports whether a slot has room for a code, or for span itself, and for a row.
func fitsSlot(span uint64, rows int) bool {
	return bits.Len64(span)+bits.Len(uint(rows)) <= threshold.JoinSlotBits.Int()
}

func (b *builder) newHashTable(ctx context.Context) (t *hashTable, err error) {
	rows := b.rows
	t = &hashTable{seed: b.index.keys.Seed.Word(), tagMask: math.MaxUint64 >> (64 - threshold.JoinSlotBits.Int())}
	size := (rows/rowsPerBucket + 1) * simd.TagBucket
	t.memory, err = allocateShared[uint64](ctx, b, size+simd.TagBucket)
	if err != nil {
		return nil, err
	}
	skip := -uintptr(unsafe.Pointer(&t.memory[0])) / 8 % simd.TagBucket
	t.Slots = simd.Slots{Words: t.memory[skip:][:size], IDBits: uint(bits.Len(uint(rows)))}
	return t, nil
}

// placeCodes replaces codes by their tags, and writes their buckets to homes.
func (t *hashTable) placeCodes(codes []uint64, homes []int32, span uint64) {
	buckets, shift, seed, homes := uint64(len(t.Words)/simd.TagBucket), t.IDBits&63, t.seed, homes[:len(codes)]
	for i, code := range codes {
		// The top bits of one product would follow the regular patterns of codes.
		hash := hashing.Mix64(code, seed) * scatter
		codes[i], homes[i] = min(code, span)<<shift, int32(hash>>32*buckets>>32)
	}
}

// scatter is an odd factor, which lets all bits of a hash affect the top ones.
const scatter = 0xD6E8FEB86659FD93

// placeHashes writes the tags and the buckets of hashes.
func (t *hashTable) placeHashes(tags []uint64, homes []int32, hashes []uint64) {
	buckets, shift, mask := uint64(len(t.Words)/simd.TagBucket), t.IDBits&63, t.tagMask
	for i, hash := range hashes {
		tags[i], homes[i] = hash&mask<<shift, int32(hash*scatter>>32*buckets>>32)
	}
}

func (b *builder) buildHashed(ctx context.Context) (err error) {
	x := b.index
	x.hashed, err = b.newHashTable(ctx)
	if err != nil {
		return err
	}
	if err := b.makeKeyOf(); err != nil {
		return err
	}
	var repeats atomic.Int64
	keyed, err := b.each(ctx, len(b.readers), func(r *reader) error {
		x.hashed.Insert(r.ids, r.codes, r.homes, r.rows)
		r.storeIDs()
		n := 0
		for i, id := range r.ids {
			if id != r.rows[i] {
				n++
			} else {
				r.ids[i] = -1 // it need not be compared with itself
			}
		}
		if repeats.Add(int64(n)); n > 0 && !x.packed && !r.compare(r.cols, vec.Rows(r.sel, len(r.ids)), r.ids) {
			return errCollision
		}
		return nil
	})
	keys := keyed - int(repeats.Load())
	switch x.IDs = b.rows; {
	case err != nil:
		return err
	case keys == keyed || x.keys.OnlyPresence:
		x.KeyOf = mem.Free(b.acct, x.KeyOf)
	case x.packed && keys <= b.rows/rowsPerBucket:
		return b.renumber()
	}
	return nil
}

// renumber gives consecutive ids to keys that have many rows each. Until then the id of a key is one of its rows.
func (b *builder) renumber() error {
	x := b.index
	idOf, err := allocate[int32](b.acct, b.rows)
	if err != nil {
		return err
	}
	defer mem.Free(b.acct, idOf)
	x.IDs = 0
	mask := uint64(1)<<x.hashed.IDBits - 1
	err = mem.InChunks(b.acct, x.hashed.Words, func(_ int, slots []uint64) {
		for i, slot := range slots {
			if slot != 0 {
				idOf[slot&mask-1] = int32(x.IDs)
				x.IDs++
				slots[i] = slot&^mask | uint64(x.IDs)
			}
		}
	})
	if err != nil {
		return err
	}
	return mem.InChunks(b.acct, x.KeyOf, func(_ int, ids []int32) {
		for i, id := range ids {
			if id >= 0 {
				ids[i] = idOf[id]
			}
		}
	})
}

// compare sets an id to -1 if the stored row of that number has another key. It reports whether none has.
func (f *Finder) compare(keys []*columnar.Vector, rows, ids []int32) bool {
	f.found = vec.Resize(f.found, len(ids))
	n := simd.SelectRange(f.found, ids, nil, 0, math.MaxInt32)
	f.foundIDs, f.foundRows, f.differs = vec.Resize(f.foundIDs, n), vec.Resize(f.foundRows, n), vec.Resize(f.differs, n)
	for k, i := range f.found[:n] {
		f.foundIDs[k], f.foundRows[k] = ids[i], rows[i]
	}
	clear(f.differs)
	for i, c := range f.index.keys.Cols {
		c.MarkDifferent(f.foundIDs, keys[i], f.foundRows, f.differs)
	}
	if !slices.Contains(f.differs, true) {
		return true
	}
	for k, differs := range f.differs {
		if differs {
			ids[f.found[k]] = -1
		}
	}
	return false
}
