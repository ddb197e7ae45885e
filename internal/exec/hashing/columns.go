package hashing

import (
	"bytes"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// columnTable is the hash table of a Grouper whose keys are too wide to pack, or too many to
// store twice. It keeps no keys of its own. A probe stops at the first slot with the row's tag. All rows of the
// batch are then compared with the stored keys, one column at a time, and the few that
// differ probe on.
type columnTable struct {
	acct  *mem.Account
	keys  *rowstore.Store // by id
	slots []tagSlot

	hasher          RowHasher
	hashes, widened []uint64 // by position in the selection
	next            []uint32 // by position: the slot to probe
	open, matched   []int32  // positions
	rows, ids       []int32  // of matched
	fresh           []int32  // rows that brought a new key
	differs         []bool
}

// comparesByColumn reports whether equal values of all the types have equal bytes.
func comparesByColumn(types []arrow.DataType) bool {
	return !slices.ContainsFunc(types, func(dt arrow.DataType) bool {
		return vec.HasEncodedKey(dt) || arrow.IsFloating(dt.ID()) || dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO
	})
}

// reserve makes room for n more keys.
func (t *columnTable) reserve(n int) (err error) {
	t.slots, err = growTags(t.acct, t.slots, t.keys.Len()+n)
	return err
}

// lookUp writes the id of each row's key to ids. With insert, it stores the unknown keys,
// for which room must be reserved, and lists their rows in fresh. Without, they get -1.
// given is empty, or has the hashes by row.
func (t *columnTable) lookUp(cols []*columnar.Vector, rows []int32, given []uint32, ids []int32, insert bool) error {
	t.fresh = t.fresh[:0]
	if len(t.slots) == 0 {
		vec.FillMissing(ids, len(rows))
		return nil
	}
	t.hash(cols, rows, given)
	tagMask := uint32(uint64(1)<<threshold.TagBits.Int() - 1)
	if tagMask == math.MaxUint32 {
		simd.ProbeTags(ids, asWords(t.slots), t.hashes)
	} else {
		vec.FillMissing(ids, len(rows))
	}
	t.matched = foundRows(t.matched, ids)
	t.rows, t.ids = vec.Resize(t.rows, len(t.matched)), vec.Resize(t.ids, len(t.matched))
	for k, i := range t.matched {
		t.rows[k], t.ids[k] = rows[i], ids[i]
	}
	for _, i := range t.compare(cols) {
		ids[i] = -1
	}
	t.open, t.next = openRows(t.open, ids, asWords(t.slots), t.hashes, simd.TagBucket), vec.Resize(t.next, len(rows))
	for _, i := range t.open {
		t.next[i] = uint32(resume(t.hashes[i], ids[i], simd.TagBucket))
	}
	for open := t.open; len(open) > 0; open = t.compare(cols) {
		known := len(t.fresh)
		t.probe(open, rows, ids, tagMask, insert)
		if added := t.fresh[known:]; len(added) > 0 {
			// A second append may have to decode a dictionary, which no reservation covers.
			if err := mem.Overcommit(t.acct, func() error { return t.keys.Append(cols, added, len(added)) }); err != nil {
				return execerr.Internalf("storing the keys of new groups: %v", err)
			}
		}
	}
	return nil
}

// compare returns the matched positions whose keys differ from the stored ones.
func (t *columnTable) compare(cols []*columnar.Vector) []int32 {
	t.open, t.differs = t.open[:0], vec.Resize(t.differs, len(t.matched))
	if len(t.matched) == 0 {
		return t.open
	}
	clear(t.differs)
	for c, stored := range t.keys.Cols {
		stored.MarkDifferent(t.ids, cols[c], t.rows, t.differs)
	}
	for flags, k := columnar.Bytes(t.differs), 0; ; k++ {
		next := bytes.IndexByte(flags[k:], 1)
		if next < 0 {
			return t.open
		}
		k += next
		t.open = append(t.open, t.matched[k])
	}
}

// indexStored enters the keys that are already stored into an empty table.
func (t *columnTable) indexStored() error {
	if err := t.reserve(0); err != nil {
		return err
	}
	views, mask := vec.ChildVectors(nil, len(t.keys.Cols)), uint64(len(t.slots)-1)
	for lo, hi := 0, 0; lo < t.keys.Len(); lo = hi {
		hi = rowstore.BatchEnd(t.keys.Cols, lo, t.keys.Len())
		t.keys.View(lo, hi, views)
		t.hash(views, vec.Rows(nil, hi-lo), nil)
		for i, hash := range t.hashes {
			at := resume(hash, -1, simd.TagBucket)
			for t.slots[at&mask] != 0 {
				at++
			}
			t.slots[at&mask] = makeTag(hash, lo+i)
		}
	}
	return nil
}

// probe moves each open position to the next slot that is empty or has its tag, in the bits of tagMask.
func (t *columnTable) probe(open, rows, ids []int32, tagMask uint32, insert bool) {
	slots, mask, count := t.slots, uint32(len(t.slots)-1), t.keys.Len()
	matched, matchedRows, matchedIDs := vec.Resize(t.matched, len(open)), vec.Resize(t.rows, len(open)), vec.Resize(t.ids, len(open))
	n := 0
	for _, i := range open {
		hash, at := t.hashes[i], t.next[i]&mask
		for slots[at] != 0 && (uint32(slots[at]>>32)^uint32(hash))&tagMask != 0 {
			at = (at + 1) & mask
		}
		ids[i] = slots[at].id()
		switch {
		case slots[at] != 0:
			matched[n], matchedRows[n], matchedIDs[n], t.next[i] = i, rows[i], ids[i], at+1
			n++
		case insert:
			slots[at], ids[i], t.fresh = makeTag(hash, count), int32(count), append(t.fresh, rows[i])
			count++
		}
	}
	t.matched, t.rows, t.ids = matched[:n], matchedRows[:n], matchedIDs[:n]
}

// hash fills t.hashes.
func (t *columnTable) hash(cols []*columnar.Vector, rows []int32, given []uint32) {
	if len(given) == 0 {
		t.hashes = t.hasher.Hash(cols, rows)
		return
	}
	t.widened = vec.Resize(t.widened, len(rows))
	hashes := t.widened[:len(rows)]
	for i, row := range rows {
		hashes[i] = uint64(given[row])
	}
	t.hashes = hashes
}
