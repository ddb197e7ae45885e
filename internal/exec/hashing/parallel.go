package hashing

import (
	"skein/internal/base/simd"
	"skein/internal/exec/execerr"
)

// Placer inserts encoded key i of k, which belongs to the given stored row. It probes
// the slots [at, end), with both bounds rounded down to a bucket. It returns the first row
// with that key, or -1 if it found no slot.
type Placer func(k *KeyEncoder, i, row int, at, end uint64) int32

// PrepareParallel empties a hash table of fixed-width keys and sizes it for one key per
// row. Goroutines may call place concurrently on disjoint ranges of the slots.
func PrepareParallel(table Table, k *KeyEncoder, rows int) (place Placer, slots uint64, err error) {
	table.Reset()
	if err := ReserveKeys(table, k, rows); err != nil {
		return nil, 0, err
	}
	switch t := table.(type) {
	case *wordTable:
		t.count = rows
		return t.placeRow, uint64(len(t.slots)), nil
	case *wideTable:
		t.keys = t.keys[:rows]
		return t.placeRow, uint64(len(t.slots)), nil
	}
	return nil, 0, execerr.Malformed("a join's table cannot be built by row")
}

func (t *wordTable) placeRow(k *KeyEncoder, i, row int, at, end uint64) int32 {
	mask := uint64(len(t.slots) - 1)
	key := k.words[i]
	for at &^= simd.WordBucket - 1; at < end&^(simd.WordBucket-1); at++ {
		s := &t.slots[at&mask]
		switch {
		case s.id == 0:
			*s = wordSlot{key: key, id: int32(row) + 1}
			return int32(row)
		case s.key == key:
			return s.id - 1
		}
	}
	return -1
}

func (t *wideTable) placeRow(k *KeyEncoder, i, row int, at, end uint64) int32 {
	mask := uint64(len(t.slots) - 1)
	hash := k.hashes[i]
	t.keys[row] = k.wide[i]
	for at &^= simd.TagBucket - 1; at < end&^(simd.TagBucket-1); at++ {
		s := t.slots[at&mask]
		switch {
		case s == 0:
			t.slots[at&mask] = makeTag(hash, row)
			return int32(row)
		case s.matches(hash) && t.keys[s.id()] == k.wide[i]:
			return s.id()
		}
	}
	return -1
}
