package hashing

import (
	"iter"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/fastpath"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// denseRowFactor is how much each input row adds to the allowed key range of an array. Every row needs a lookup, so
// many rows justify a larger array than the number of keys alone would.
const denseRowFactor = 64

// jumpFactor is the range for each key beyond which runs of neighbouring keys get pages instead of a larger array.
const jumpFactor = 16

// DenseTable is a Table for integer keys in a small range. It is an array indexed by
// key.
type DenseTable struct {
	acct   *mem.Account
	low    uint64
	ids    []int32 // by key - low: 1 + id; 0 is unknown
	count  int
	nullID int32
}

// Reserve does nothing, because the array covers all keys.
func (t *DenseTable) Reserve(*KeyEncoder) error { return nil }

func (t *DenseTable) Len() int { return t.count }

func (t *DenseTable) Reset() {
	t.ids = mem.Free(t.acct, t.ids)
	t.count, t.nullID = 0, -1
}

func (t *DenseTable) clear() {
	clear(t.ids)
	t.count, t.nullID = 0, -1
}

func (t *DenseTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	for i, key := range k.words[:k.n] {
		if k.nulls != nil && k.nulls[i] {
			ids[i], fresh = t.upsertNull(i, fresh)
			continue
		}
		at := &t.ids[key-t.low]
		if *at == 0 {
			t.count++
			*at = int32(t.count)
			fresh = append(fresh, int32(i))
		}
		ids[i] = *at - 1
	}
	return fresh
}

// upsertNull returns the id of NULL for row i.
func (t *DenseTable) upsertNull(i int, fresh []int32) (int32, []int32) {
	if t.nullID < 0 {
		t.nullID = int32(t.count)
		t.count++
		fresh = append(fresh, int32(i))
	}
	return t.nullID, fresh
}

// entries yields each key with 1 + its id.
func (t *DenseTable) entries(yield func(uint64, int32) bool) {
	for i, entry := range t.ids {
		if entry != 0 && !yield(t.low+uint64(i), entry) {
			return
		}
	}
}

func (t *DenseTable) Find(k *KeyEncoder, ids []int32) {
	if k.nulls == nil {
		for i, key := range k.words[:k.n] {
			id := int32(0)
			if at := key - t.low; at < uint64(len(t.ids)) {
				id = t.ids[at]
			}
			ids[i] = id - 1
		}
		return
	}
	for i, key := range k.words[:k.n] {
		id := int32(0)
		if at := key - t.low; at < uint64(len(t.ids)) {
			id = t.ids[at]
		}
		ids[i] = id - 1
		if k.nulls[i] {
			ids[i] = t.nullID
		}
	}
}

// groupTable is an adaptive Table for integer keys of wordShape. It is an array while the keys are dense, a paged array
// while they arrive in runs, and then a hash table.
type groupTable struct {
	DenseTable
	based       bool  // there is a range
	first, last int64 // the range of the stored and reserved keys
	rows        int   // that were looked up so far
	growing     bool  // the last batch had many new keys
	pages       *pagedIDs
	sparePages  []int32 // the memory of the pages before the last clear
	hash        *wordTable
}

// IsIntegerKey reports whether the values of a physical type are signed integers that a range or a bitmap can hold.
func IsIntegerKey(dt arrow.DataType) bool {
	switch dt.ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.DATE32, arrow.DECIMAL64, arrow.TIMESTAMP:
		return true
	}
	return false
}

// newGroupTable returns a table for the keys that a coder makes.
func newGroupTable(k *KeyEncoder, acct *mem.Account) Table {
	if k.shape != wordShape || !IsIntegerKey(k.types[0]) {
		return newKeyTable(k.shape, acct)
	}
	k.unhashed = true
	return &groupTable{DenseTable: DenseTable{acct: acct, nullID: -1}}
}

func (t *groupTable) Len() int {
	if t.hash != nil {
		return t.hash.Len()
	}
	return t.count
}

func (t *groupTable) Reset() {
	t.DenseTable.Reset()
	t.dropPages()
	t.based, t.rows = false, 0
	if t.hash != nil {
		t.hash.Reset()
	}
}

// clear also resets the key range, because the next keys may lie elsewhere.
func (t *groupTable) clear() {
	if t.hash != nil {
		t.hash.clear()
		return
	}
	if t.based { // The array has room on both sides of the keys, which is still clear.
		clear(t.ids[uint64(t.first)-t.low : uint64(t.last)-t.low+1])
	}
	if t.pages != nil {
		t.sparePages, t.pages = t.pages.ids[:0], nil
	}
	t.count, t.nullID, t.based = 0, -1, false
}

func (t *groupTable) dropPages() {
	t.sparePages = mem.Free(t.acct, t.sparePages)
	if t.pages != nil {
		mem.Free(t.acct, t.pages.ids)
		t.pages = nil
	}
}

func (t *groupTable) Reserve(k *KeyEncoder) error {
	if t.hash != nil {
		return t.hash.Reserve(k)
	}
	t.rows += k.n
	limit := uint64(max(threshold.DenseSpan.Int(), threshold.DenseSpanPerGroup.Int()*(t.count+k.n),
		min(denseRowFactor*t.rows, threshold.DenseSpanForRows.Int())))
	if t.pages != nil {
		if covered, err := t.pages.cover(k, limit, t.acct); covered || err != nil {
			return err
		}
		return t.toHash(k, t.pages.entries)
	}
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	if t.based {
		low, high = t.first, t.last
	}
	if k.nulls == nil && k.n > 0 {
		least, most := simd.MinMax(vec.BytesAs[int64](columnar.Bytes(k.words[:k.n])))
		low, high = min(low, least), max(high, most)
	} else {
		for i, w := range k.words[:k.n] {
			if !k.nulls[i] {
				low, high = min(low, int64(w)), max(high, int64(w))
			}
		}
	}
	if low > high {
		return nil // nothing but nulls
	}
	span := uint64(high) - uint64(low) // one less than the keys in the range
	// A scan that skips the segments of other workers would fill the array with gaps.
	jumps := t.based && span >= uint64(len(t.ids)) && span/jumpFactor > uint64(t.count+k.n)
	if span >= limit || jumps && k.neighbours() {
		return t.toPages(k, limit)
	}
	if err := t.cover(uint64(low), int(span)+1); err != nil {
		return err
	}
	t.based, t.first, t.last = true, low, high
	return nil
}

// cover extends the array to span keys from low on. Spare capacity is split between both ends. The array thus stays
// within twice the key range for any key order, and a range that grows in one direction is seldom moved.
func (t *groupTable) cover(low uint64, span int) error {
	if t.based && low-t.low <= uint64(len(t.ids)) && low-t.low+uint64(span) <= uint64(len(t.ids)) {
		return nil
	}
	if !t.based && span <= len(t.ids) {
		t.low = low
		return nil
	}
	size, base := max(span, 64), low
	if t.based {
		size = 2 * span
		base -= uint64(span / 2) // may wrap around below the minimum key, as the indexes do
	}
	ids, err := mem.Grow[int32](t.acct, nil, size)
	if err != nil {
		return err
	}
	ids = ids[:size]
	if t.based {
		used := t.ids[uint64(t.first)-t.low : uint64(t.last)-t.low+1]
		copy(ids[uint64(t.first)-base:], used)
	}
	mem.Free(t.acct, t.ids)
	t.ids, t.low = ids, base
	return nil
}

// toPages moves the keys from the array to pages if those suit the keys of k, and otherwise to a hash table.
func (t *groupTable) toPages(k *KeyEncoder, limit uint64) error {
	// A hash table of so few keys stays in the cache. Ascending keys may be the first of many.
	if t.count+k.n < threshold.PagedGroups.Int() && !k.neighbours() {
		return t.toHash(k, t.entries)
	}
	t.pages, t.sparePages = &pagedIDs{starts: map[uint64]int{}, ids: t.sparePages}, nil
	if covered, err := t.pages.cover(k, limit, t.acct); !covered || err != nil || t.pages.fill(t.entries, t.acct) != nil {
		t.dropPages()
		return t.toHash(k, t.entries)
	}
	t.ids, t.based = mem.Free(t.acct, t.ids), false
	return nil
}

// toHash moves the entries to a hash table that has room for the keys of k.
func (t *groupTable) toHash(k *KeyEncoder, entries iter.Seq2[uint64, int32]) error {
	hash := &wordTable{acct: t.acct, nullID: t.nullID, count: t.count}
	if err := hash.Reserve(k); err != nil {
		return err
	}
	for key, id := range entries {
		*hash.slotOf(key, resume(Mix64(key, k.seed.word), -1, simd.WordBucket)) = wordSlot{key: key, id: id}
	}
	t.DenseTable.Reset()
	t.dropPages()
	t.hash, k.unhashed = hash, false
	k.hashWords()
	return nil
}

func (t *groupTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	if t.hash != nil {
		return t.hash.Upsert(k, ids, fresh)
	}
	mem.NotePath(t.acct, fastpath.ArrayGroups)
	if t.pages != nil {
		return t.pages.upsert(&t.DenseTable, k, ids, fresh)
	}
	before := t.count
	if t.growing && k.nulls == nil {
		fresh = slices.Grow(fresh, k.n)
		t.count += numberKeys(t.ids, t.low, k.words[:k.n], ids, fresh[len(fresh):][:k.n], int32(t.count))
		fresh = fresh[:len(fresh)+t.count-before]
	} else {
		fresh = t.DenseTable.Upsert(k, ids, fresh)
	}
	t.growing = 16*(t.count-before) > k.n
	return fresh
}

// numberKeys is Upsert without a branch, for an array of entries from key low on that has count keys.
// It returns the number of new keys.
func numberKeys(entries []int32, low uint64, keys []uint64, ids, fresh []int32, count int32) (added int) {
	ids = ids[:len(keys)]
	for i, key := range keys {
		at := &entries[key-low]
		unknown := (*at - 1) >> 31
		fresh[added] = int32(i)
		added -= int(unknown)
		entry := *at | (count+int32(added))&unknown
		*at, ids[i] = entry, entry-1
	}
	return added
}

func (t *groupTable) Find(k *KeyEncoder, ids []int32) {
	switch {
	case t.hash != nil:
		t.hash.Find(k, ids)
	case t.pages != nil:
		t.pages.find(k, ids, t.nullID)
	default:
		t.DenseTable.Find(k, ids)
	}
}
