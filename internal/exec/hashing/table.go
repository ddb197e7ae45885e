package hashing

import (
	"bytes"
	"math"

	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/shorttext"
	"skein/internal/exec/vec"
	"skein/sqlstate"
)

// Table maps keys to dense ids in the order of their arrival, also within a batch. A join
// relies on that: if its keys are unique, it takes the id of a key for its row.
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
	// Reset removes all keys and frees the memory.
	Reset()
	// clear removes all keys and keeps the memory.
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
	size := threshold.MinSlots.Int()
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
	var err error
	t.slots, err = rehash(t.acct, t.slots, size, simd.WordBucket, func(from []wordSlot, used *usedSlots[wordSlot]) (n int) {
		for _, s := range from {
			used.slots[n], used.hashes[n] = s, Mix64(s.key, k.seed.word)
			n += kernel.BoolToInt(s.id != 0)
		}
		return n
	})
	return err
}

// search finds the keys that are in their buckets, and returns the other rows.
func (t *wordTable) search(k *KeyEncoder, ids []int32) []int32 {
	simd.ProbeWords(ids, asWords(t.slots), k.hashes, k.words)
	reopenNulls(ids, k.nulls)
	k.open = openRows(k.open, ids, asWords(t.slots), k.hashes, simd.WordBucket)
	return k.open
}

// slotOf returns the first slot from at on that has the key or is empty.
func (t *wordTable) slotOf(key, at uint64) *wordSlot {
	for mask := uint64(len(t.slots) - 1); ; at++ {
		if s := &t.slots[at&mask]; s.id == 0 || s.key == key {
			return s
		}
	}
}

func (t *wordTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	for _, i := range t.search(k, ids[:k.n]) {
		if k.nulls != nil && k.nulls[i] {
			if t.nullID < 0 {
				t.nullID = int32(t.count)
				t.count++
				fresh = append(fresh, i)
			}
			ids[i] = t.nullID
			continue
		}
		s := t.slotOf(k.words[i], resume(k.hashes[i], ids[i], simd.WordBucket))
		if s.id == 0 {
			t.count++
			*s = wordSlot{key: k.words[i], id: int32(t.count)}
			fresh = append(fresh, i)
		}
		ids[i] = s.id - 1
	}
	return fresh
}

func (t *wordTable) Find(k *KeyEncoder, ids []int32) {
	if len(t.slots) == 0 {
		vec.FillMissing(ids, k.n)
		return
	}
	for _, i := range t.search(k, ids[:k.n]) {
		if k.nulls != nil && k.nulls[i] {
			ids[i] = t.nullID
		} else {
			ids[i] = t.slotOf(k.words[i], resume(k.hashes[i], ids[i], simd.WordBucket)).id - 1
		}
	}
}

// tagSlot is a slot of a table that stores its keys separately: the lower half of the hash, and 1 + id. The hash bits
// avoid most key comparisons, and locate the slot when the table grows.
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
	return rehash(acct, old, size, simd.TagBucket, func(from []tagSlot, used *usedSlots[tagSlot]) (n int) {
		for _, s := range from {
			used.slots[n], used.hashes[n] = s, uint64(s>>32)
			n += kernel.BoolToInt(s != 0)
		}
		return n
	})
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
	t.keys, err = mem.Grow(t.acct, t.keys, k.n)
	if err != nil {
		return err
	}
	t.slots, err = growTags(t.acct, t.slots, len(t.keys)+k.n)
	return err
}

// search is like wordTable.search.
func (t *wideTable) search(k *KeyEncoder, ids []int32) []int32 {
	simd.ProbeTags(ids, asWords(t.slots), k.hashes)
	k.open = foundRows(k.open, ids)
	keys, wide := t.keys, k.wide
	k.candidates = vec.Resize(k.candidates, len(k.open))
	for j, i := range k.open {
		k.candidates[j] = ids[i]
	}
	simd.Prefetch(keys, k.candidates)
	for _, i := range k.open {
		if !keys[ids[i]].equals(&wide[i]) {
			ids[i] = -1
		}
	}
	k.open = openRows(k.open, ids, asWords(t.slots), k.hashes, simd.TagBucket)
	return k.open
}

// slotOf returns the slot of an open row's key, or the empty one where it belongs.
func (t *wideTable) slotOf(key *wideKey, hash uint64, outcome int32) *tagSlot {
	for at, mask := resume(hash, outcome, simd.TagBucket), uint64(len(t.slots)-1); ; at++ {
		if s := &t.slots[at&mask]; *s == 0 || s.matches(hash) && t.keys[s.id()].equals(key) {
			return s
		}
	}
}

func (t *wideTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	for _, i := range t.search(k, ids[:k.n]) {
		s := t.slotOf(&k.wide[i], k.hashes[i], ids[i])
		if *s == 0 {
			*s = makeTag(k.hashes[i], len(t.keys))
			t.keys, fresh = append(t.keys, k.wide[i]), append(fresh, i)
		}
		ids[i] = s.id()
	}
	return fresh
}

func (t *wideTable) Find(k *KeyEncoder, ids []int32) {
	if len(t.slots) == 0 {
		vec.FillMissing(ids, k.n)
		return
	}
	for _, i := range t.search(k, ids[:k.n]) {
		ids[i] = t.slotOf(&k.wide[i], k.hashes[i], ids[i]).id()
	}
}

// bytesTable holds keys of bytesShape. The long ones are in one arena.
type bytesTable struct {
	acct   *mem.Account
	slots  []tagSlot
	keys   []shorttext.Text // by id; of a long key, Low is its start in arena and High has its length
	arena  []byte
	nullID int32 // id of the null key, which has no slot
	// emptied counts the calls of Reset and clear.
	emptied int
}

func (t *bytesTable) Len() int { return len(t.keys) }

func (t *bytesTable) Reset() {
	t.slots = mem.Free(t.acct, t.slots)
	t.keys = mem.Free(t.acct, t.keys)
	t.arena = mem.Free(t.acct, t.arena)
	t.emptied++
	t.nullID = -1
}

func (t *bytesTable) clear() {
	clear(t.slots)
	t.keys, t.arena, t.nullID = t.keys[:0], t.arena[:0], -1
	t.emptied++
}

func (t *bytesTable) Reserve(k *KeyEncoder) error {
	var err error
	t.keys, err = mem.Grow(t.acct, t.keys, k.n)
	if err != nil {
		return err
	}
	t.arena, err = mem.Grow(t.acct, t.arena, k.keyBytes())
	if err != nil {
		return err
	}
	t.slots, err = growTags(t.acct, t.slots, len(t.keys)+k.n)
	return err
}

func (t *bytesTable) key(id int32) []byte {
	key := &t.keys[id]
	if key.IsLong() {
		return t.arena[key.Low:][:key.High-shorttext.Long]
	}
	return key.Bytes()
}

func (t *bytesTable) add(key []byte) int32 {
	packed := shorttext.Of(key)
	if packed.IsLong() {
		packed = shorttext.Text{Low: uint64(len(t.arena)), High: shorttext.Long + uint64(len(key))}
		t.arena = append(t.arena, key...)
	}
	t.keys = append(t.keys, packed)
	return int32(len(t.keys) - 1)
}

// search is like wordTable.search.
func (t *bytesTable) search(k *KeyEncoder, ids []int32) []int32 {
	simd.ProbeTags(ids, asWords(t.slots), k.hashes)
	reopenNulls(ids, k.nulls)
	k.open = foundRows(k.open, ids)
	for open := k.open; len(open) > 0; open = open[1:] {
		if open = open[t.sameShortKeys(k, open, ids):]; len(open) == 0 {
			break
		}
		if i := open[0]; !bytes.Equal(t.key(ids[i]), k.data[k.starts[i]:k.ends[i]]) {
			ids[i] = -1
		}
	}
	k.open = openRows(k.open, ids, asWords(t.slots), k.hashes, simd.TagBucket)
	return k.open
}

// sameShortKeys counts the first rows whose keys are short, and equal to those of their ids. No branch depends on a short
// key's length, so the cache misses of several rows overlap.
func (t *bytesTable) sameShortKeys(k *KeyEncoder, rows, ids []int32) int {
	stored, keys := t.keys, k.short
	for j, i := range rows {
		if stored[ids[i]] != keys[i] { // Only a stored long key has a length, so long keys always differ here.
			return j
		}
	}
	return len(rows)
}

// slotOf is like wideTable.slotOf.
func (t *bytesTable) slotOf(key []byte, hash uint64, outcome int32) *tagSlot {
	for at, mask := resume(hash, outcome, simd.TagBucket), uint64(len(t.slots)-1); ; at++ {
		if s := &t.slots[at&mask]; *s == 0 || s.matches(hash) && bytes.Equal(t.key(s.id()), key) {
			return s
		}
	}
}

func (t *bytesTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	for _, i := range t.search(k, ids[:k.n]) {
		if k.nulls != nil && k.nulls[i] {
			if t.nullID < 0 {
				t.nullID, fresh = t.add(nil), append(fresh, i)
			}
			ids[i] = t.nullID
			continue
		}
		key := k.data[k.starts[i]:k.ends[i]]
		s := t.slotOf(key, k.hashes[i], ids[i])
		if *s == 0 {
			*s, fresh = makeTag(k.hashes[i], int(t.add(key))), append(fresh, i)
		}
		ids[i] = s.id()
	}
	return fresh
}

func (t *bytesTable) Find(k *KeyEncoder, ids []int32) {
	if len(t.slots) == 0 {
		vec.FillMissing(ids, k.n)
		return
	}
	for _, i := range t.search(k, ids[:k.n]) {
		if k.nulls != nil && k.nulls[i] {
			ids[i] = t.nullID
		} else {
			ids[i] = t.slotOf(k.data[k.starts[i]:k.ends[i]], k.hashes[i], ids[i]).id()
		}
	}
}
