package hashing

import (
	"bytes"
	"math"

	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/sqlstate"
)

// Table maps keys to dense ids in the order of their arrival.
type Table interface {
	// Reserve makes room for all rows that k has encoded to be new keys, or
	// fails and leaves the table as it was.
	Reserve(k *KeyEncoder) error
	// Upsert writes the id of each encoded row's key to ids and appends to
	// fresh the positions of the rows that brought a new key. Room must have
	// been reserved.
	Upsert(k *KeyEncoder, ids, fresh []int32) []int32
	// Find writes the id of each encoded row's key to ids, -1 for unknown
	// keys. Several goroutines may call it, each with its own coder.
	Find(k *KeyEncoder, ids []int32)
	// Len is the number of keys.
	Len() int
	// Reset forgets the keys and frees the memory.
	Reset()
	// clear forgets the keys and keeps the memory.
	clear()
}

func newKeyTable(shape keyShape, acct *mem.Account) Table {
	switch shape {
	case wordShape:
		return &wordTable{acct: acct, nullID: -1}
	case wideShape:
		return &wideTable{acct: acct}
	}
	return &bytesTable{acct: acct, nullID: -1}
}

// ReserveKeys makes room in t for n more keys of the encoder's type.
func ReserveKeys(t Table, k *KeyEncoder, n int) error {
	encoded := k.n
	k.n = n
	err := t.Reserve(k)
	k.n = encoded
	return err
}

// slotCount is the size of an open-addressing table of n keys: a power of two
// that they fill by at most 5/8.
func slotCount(n int) int {
	size := 64
	for size*5 < n*8 {
		size *= 2
	}
	return size
}

// CheckKeyCount returns an error if n keys or rows are too many for 32-bit ids.
func CheckKeyCount(n int) error {
	if n >= math.MaxInt32 {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a hash table of more than %d keys is not supported", math.MaxInt32)
	}
	return nil
}

// wordTable holds keys of wordShape in the slots themselves.
type wordTable struct {
	acct   *mem.Account
	slots  []wordSlot
	count  int
	nullID int32
}

type wordSlot struct {
	key uint64
	id  int32 // 1 + id; 0 is empty
}

func (t *wordTable) Len() int { return t.count }

func (t *wordTable) Reset() {
	t.slots = mem.Free(t.acct, t.slots)
	t.count, t.nullID = 0, -1
}

func (t *wordTable) clear() {
	clear(t.slots)
	t.count, t.nullID = 0, -1
}

func (t *wordTable) Reserve(k *KeyEncoder) error {
	want := t.count + k.n
	if err := CheckKeyCount(want); err != nil {
		return err
	}
	size := slotCount(want)
	if size <= len(t.slots) {
		return nil
	}
	slots, err := mem.Grow[wordSlot](t.acct, nil, size)
	if err != nil {
		return err
	}
	slots = slots[:size]
	mask := uint64(size - 1)
	err = mem.InChunks(t.acct, t.slots, func(_ int, old []wordSlot) {
		for _, s := range old {
			if s.id == 0 {
				continue
			}
			at := Mix64(s.key, k.seed.word) & mask
			for slots[at].id != 0 {
				at = (at + 1) & mask
			}
			slots[at] = s
		}
	})
	if err != nil {
		mem.Free(t.acct, slots)
		return err
	}
	mem.Free(t.acct, t.slots)
	t.slots = slots
	return nil
}

func (t *wordTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	prefetchWords(t.slots, k.hashes)
	mask := uint64(len(t.slots) - 1)
	for i, hash := range k.hashes {
		if k.nulls != nil && k.nulls[i] {
			if t.nullID < 0 {
				t.nullID = int32(t.count)
				t.count++
				fresh = append(fresh, int32(i))
			}
			ids[i] = t.nullID
			continue
		}
		key := k.words[i]
		for at := hash & mask; ; at = (at + 1) & mask {
			s := &t.slots[at]
			if s.id == 0 {
				t.count++
				*s = wordSlot{key: key, id: int32(t.count)}
				fresh = append(fresh, int32(i))
			} else if s.key != key {
				continue
			}
			ids[i] = s.id - 1
			break
		}
	}
	return fresh
}

func (t *wordTable) Find(k *KeyEncoder, ids []int32) {
	if len(t.slots) == 0 {
		vec.FillMissing(ids, k.n)
		return
	}
	prefetchWords(t.slots, k.hashes)
	mask := uint64(len(t.slots) - 1)
	for i, hash := range k.hashes {
		if k.nulls != nil && k.nulls[i] {
			ids[i] = t.nullID
			continue
		}
		key := k.words[i]
		at := hash & mask
		for t.slots[at].id != 0 && t.slots[at].key != key {
			at = (at + 1) & mask
		}
		ids[i] = t.slots[at].id - 1
	}
}

// tagSlot is a slot of the tables that keep their keys aside: the lower half
// of the hash and 1 + id. That half spares most comparisons with other keys, and tells
// the slot's place when the table grows.
type tagSlot uint64

func makeTag(hash uint64, id int) tagSlot {
	return tagSlot(hash<<32 | uint64(id+1))
}

func (s tagSlot) id() int32 { return int32(uint32(s)) - 1 }

func (s tagSlot) matches(hash uint64) bool { return uint32(s>>32) == uint32(hash) }

// growTags returns a larger slot array for want keys.
func growTags(acct *mem.Account, old []tagSlot, want int) ([]tagSlot, error) {
	if err := CheckKeyCount(want); err != nil {
		return old, err
	}
	size := slotCount(want)
	if size <= len(old) {
		return old, nil
	}
	slots, err := mem.Grow[tagSlot](acct, nil, size)
	if err != nil {
		return old, err
	}
	slots = slots[:size]
	mask := uint64(size - 1)
	err = mem.InChunks(acct, old, func(_ int, piece []tagSlot) {
		for _, s := range piece {
			if s == 0 {
				continue
			}
			at := uint64(s>>32) & mask
			for slots[at] != 0 {
				at = (at + 1) & mask
			}
			slots[at] = s
		}
	})
	if err != nil {
		mem.Free(acct, slots)
		return old, err
	}
	mem.Free(acct, old)
	return slots, nil
}

// wideTable holds keys of wideShape.
type wideTable struct {
	acct  *mem.Account
	slots []tagSlot
	keys  []wideKey
}

func (t *wideTable) Len() int { return len(t.keys) }

func (t *wideTable) Reset() {
	t.slots = mem.Free(t.acct, t.slots)
	t.keys = mem.Free(t.acct, t.keys)
}

func (t *wideTable) clear() {
	clear(t.slots)
	t.keys = t.keys[:0]
}

func (t *wideTable) Reserve(k *KeyEncoder) error {
	var err error
	if t.keys, err = mem.Grow(t.acct, t.keys, k.n); err != nil {
		return err
	}
	t.slots, err = growTags(t.acct, t.slots, len(t.keys)+k.n)
	return err
}

func (t *wideTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	t.prefetch(k.hashes)
	mask := uint64(len(t.slots) - 1)
	for i, hash := range k.hashes {
		for at := hash & mask; ; at = (at + 1) & mask {
			s := t.slots[at]
			if s == 0 {
				ids[i] = int32(len(t.keys))
				t.slots[at] = makeTag(hash, len(t.keys))
				t.keys = append(t.keys, k.wide[i])
				fresh = append(fresh, int32(i))
				break
			}
			if s.matches(hash) && t.keys[s.id()] == k.wide[i] {
				ids[i] = s.id()
				break
			}
		}
	}
	return fresh
}

func (t *wideTable) Find(k *KeyEncoder, ids []int32) {
	t.prefetch(k.hashes)
	if len(t.slots) == 0 {
		vec.FillMissing(ids, k.n)
		return
	}
	mask := uint64(len(t.slots) - 1)
	for i, hash := range k.hashes {
		id := int32(-1)
		for at := hash & mask; t.slots[at] != 0; at = (at + 1) & mask {
			if s := t.slots[at]; s.matches(hash) && t.keys[s.id()] == k.wide[i] {
				id = s.id()
				break
			}
		}
		ids[i] = id
	}
}

// bytesTable holds keys of bytesShape in one arena.
type bytesTable struct {
	acct   *mem.Account
	slots  []tagSlot
	ends   []int64 // by id: end of the key in arena
	arena  []byte
	nullID int32 // id of the null key, which has no slot
}

func (t *bytesTable) Len() int { return len(t.ends) }

func (t *bytesTable) Reset() {
	t.slots = mem.Free(t.acct, t.slots)
	t.ends = mem.Free(t.acct, t.ends)
	t.arena = mem.Free(t.acct, t.arena)
	t.nullID = -1
}

func (t *bytesTable) clear() {
	clear(t.slots)
	t.ends, t.arena, t.nullID = t.ends[:0], t.arena[:0], -1
}

func (t *bytesTable) Reserve(k *KeyEncoder) error {
	var err error
	if t.ends, err = mem.Grow(t.acct, t.ends, k.n); err != nil {
		return err
	}
	if t.arena, err = mem.Grow(t.acct, t.arena, k.keyBytes()); err != nil {
		return err
	}
	t.slots, err = growTags(t.acct, t.slots, len(t.ends)+k.n)
	return err
}

func (t *bytesTable) key(id int32) []byte {
	start := int64(0)
	if id > 0 {
		start = t.ends[id-1]
	}
	return t.arena[start:t.ends[id]]
}

func (t *bytesTable) add(key []byte) int32 {
	t.arena = append(t.arena, key...)
	t.ends = append(t.ends, int64(len(t.arena)))
	return int32(len(t.ends) - 1)
}

func (t *bytesTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	prefetchTags(t.slots, k.hashes)
	mask := uint64(len(t.slots) - 1)
	for i, hash := range k.hashes {
		key := k.data[k.starts[i]:k.ends[i]]
		if k.nulls != nil && k.nulls[i] {
			if t.nullID < 0 {
				t.nullID = t.add(nil)
				fresh = append(fresh, int32(i))
			}
			ids[i] = t.nullID
			continue
		}
		for at := hash & mask; ; at = (at + 1) & mask {
			s := t.slots[at]
			if s == 0 {
				ids[i] = t.add(key)
				t.slots[at] = makeTag(hash, int(ids[i]))
				fresh = append(fresh, int32(i))
				break
			}
			if s.matches(hash) && bytes.Equal(t.key(s.id()), key) {
				ids[i] = s.id()
				break
			}
		}
	}
	return fresh
}

func (t *bytesTable) Find(k *KeyEncoder, ids []int32) {
	prefetchTags(t.slots, k.hashes)
	if len(t.slots) == 0 {
		vec.FillMissing(ids, k.n)
		return
	}
	mask := uint64(len(t.slots) - 1)
	for i, hash := range k.hashes {
		if k.nulls != nil && k.nulls[i] {
			ids[i] = t.nullID
			continue
		}
		key := k.data[k.starts[i]:k.ends[i]]
		id := int32(-1)
		for at := hash & mask; t.slots[at] != 0; at = (at + 1) & mask {
			if s := t.slots[at]; s.matches(hash) && bytes.Equal(t.key(s.id()), key) {
				id = s.id()
				break
			}
		}
		ids[i] = id
	}
}
