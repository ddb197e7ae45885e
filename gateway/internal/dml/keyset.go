package dml

import (
	"bytes"
	"context"
	"hash/maphash"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/indexkey"
)

var keySeed = maphash.MakeSeed()

// keySet numbers distinct encoded keys from 0. Unlike a map of strings, it allocates nothing per key, and has no pointers
// for the garbage collector to follow. The zero value is empty.
type keySet struct {
	slots  []keySlot // a power of two, at most half full, with linear probing
	data   []byte    // all keys, in the order of their numbers
	ends   []int     // of each key in data
	loaded uint32    // keeps the compiler from dropping the loads of encodeFor
}

type keySlot struct {
	hash  uint32
	after uint32 // the key's number plus one, or 0 in an empty slot
}

func (s *keySet) len() int { return len(s.ends) }

// key returns the key with a number.
func (s *keySet) key(n int) []byte {
	if n == 0 {
		return s.data[:s.ends[0]]
	}
	return s.data[s.ends[n-1]:s.ends[n]]
}

// find returns the number of a key, or -1.
func (s *keySet) find(key []byte) int {
	if s.len() == 0 {
		return -1
	}
	return int(s.slotOf(key, uint32(maphash.Bytes(keySeed, key))).after) - 1
}

// add returns the number of a key, and whether the key is new.
func (s *keySet) add(key []byte) (n int, added bool) {
	s.reserve(s.len() + 1)
	hash := uint32(maphash.Bytes(keySeed, key))
	slot := s.slotOf(key, hash)
	if added = slot.after == 0; added {
		s.data = append(s.data, key...)
		s.ends = append(s.ends, len(s.data))
		*slot = keySlot{hash, uint32(s.len())}
	}
	return int(slot.after) - 1, added
}

// slotOf returns the slot that has a key, or the empty one where it belongs.
func (s *keySet) slotOf(key []byte, hash uint32) *keySlot {
	for at := int(hash); ; at++ {
		slot := &s.slots[at&(len(s.slots)-1)]
		if slot.after == 0 || slot.hash == hash && bytes.Equal(s.key(int(slot.after)-1), key) {
			return slot
		}
	}
}

// reserve makes room for a total of n keys.
func (s *keySet) reserve(n int) {
	if 2*n <= len(s.slots) {
		return
	}
	old := s.slots
	s.slots = make([]keySlot, 1<<bits.Len(uint(2*n-1)))
	s.ends = slices.Grow(s.ends, n-s.len())
	mask := len(s.slots) - 1
	for _, slot := range old {
		if slot.after == 0 {
			continue
		}
		at := int(slot.hash)
		for s.slots[at&mask].after != 0 {
			at++
		}
		s.slots[at&mask] = slot
	}
}

// prefetchedKeys is how many keys have their slots loaded together.
const prefetchedKeys = 64

// encodeFor is key.Encode for keys that f looks up in the set. A large set misses the processor's cache for each key.
// Loading the slots of several keys in one short loop lets those misses overlap.
func (s *keySet) encodeFor(ctx context.Context, budget *exec.Budget, key *indexkey.Key, rows *columnar.Batch, f func(int, []byte)) error {
	type waiting struct{ row, end, slot int }
	block := make([]waiting, 0, min(prefetchedKeys, rows.Rows()))
	var data []byte
	flush := func() {
		for _, w := range block {
			s.loaded += s.slots[w.slot].hash
		}
		from := 0
		for _, w := range block {
			f(w.row, data[from:w.end])
			from = w.end
		}
		block, data = block[:0], data[:0]
	}
	s.reserve(1)
	defer flush()
	return key.Encode(ctx, budget, rows, func(row int, encoded []byte) {
		data = append(data, encoded...)
		block = append(block, waiting{row, len(data), int(maphash.Bytes(keySeed, encoded)) & (len(s.slots) - 1)})
		if len(block) == prefetchedKeys {
			flush()
		}
	})
}

// writtenKeys has the values of unique keys that a statement has written, by indexkey.Name.
type writtenKeys map[string]*keySet

func (w writtenKeys) of(key *indexkey.Key) *keySet {
	name := indexkey.Name(key.Index)
	if w[name] == nil {
		w[name] = &keySet{}
	}
	return w[name]
}
