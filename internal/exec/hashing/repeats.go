package hashing

import (
	"math"
	"slices"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/shorttext"
	"skein/internal/exec/vec"
)

// repeatBits is the size of a repeatFinder's table, which fits the first-level cache.
const repeatBits = 14

// repeatFinder is a shortcut for keys with a dictionary that is too large for a cellCache. It finds the rows of a batch
// that have the codes and the other values of an earlier row. Only the remaining rows have their texts hashed and compared.
//
// Rows meet in a table without probing. A row whose slot has another key is looked up like a first one.
type repeatFinder struct {
	backoff
	table   *[1 << repeatBits]uint16 // by slot: the first position
	hashes  []uint32                 // by position
	leaders []int32                  // by position: one at or before it with the same key, and then its index in heads
	heads   []int32                  // the rows that lead themselves
}

// suitsRepeats reports whether some key has a dictionary of many or long texts, and all can be compared as words.
func suitsRepeats(keys []*columnar.Vector) bool {
	hasCodes := func(v *columnar.Vector) bool {
		return v.Dict != nil && !v.Const && (v.Dict.Len > threshold.DictionaryEntries.Int() || len(v.Dict.Data) > shorttext.MaxLen*v.Dict.Len)
	}
	isWide := func(v *columnar.Vector) bool { return !v.Const && v.Dict == nil && !vec.ExactPrefixes(v.Type) }
	return slices.ContainsFunc(keys, hasCodes) && !slices.ContainsFunc(keys, isWide)
}

// find fills heads for some rows. It reports false if that would save too little.
func (f *repeatFinder) find(keys []*columnar.Vector, rows []int32) bool {
	n := len(rows)
	if n < threshold.KeyRunRows.Int() || n > math.MaxUint16 || !suitsRepeats(keys) || f.paused() {
		return false
	}
	f.hashes, f.leaders, f.heads = vec.Resize(f.hashes, n), vec.Resize(f.leaders, n), vec.Resize(f.heads, n)
	clear(f.hashes)
	for _, v := range keys {
		f.column(v, rows, false)
	}
	f.meet()
	for _, v := range keys {
		f.column(v, rows, true)
		if !v.Const && vec.MayHaveNulls(v) {
			separateNulls(f.leaders, v.Valid, rows)
		}
	}
	f.heads = f.heads[:numberLeaders(f.heads, f.leaders, rows)]
	return f.note(4*len(f.heads) <= 3*n)
}

// column adds the codes or values of a column to the hashes, or else verifies the leaders by them.
func (f *repeatFinder) column(v *columnar.Vector, rows []int32, verify bool) {
	switch width := columnar.Width(v.Type); {
	case v.Const:
	case v.Dict != nil:
		repeatWords(f, v.Codes, rows, verify)
	case width == 1:
		repeatWords(f, v.Data, rows, verify)
	case width == 2:
		repeatWords(f, columnar.Values[int16](v), rows, verify)
	case width == 4:
		repeatWords(f, columnar.Values[int32](v), rows, verify)
	default:
		repeatWords(f, columnar.Values[int64](v), rows, verify)
	}
}

func repeatWords[T uint8 | int16 | int32 | int64](f *repeatFinder, values []T, rows []int32, verify bool) {
	if !verify {
		hashes := f.hashes[:len(rows)]
		for i, row := range rows {
			hashes[i] = uint32((uint64(hashes[i]) + uint64(values[row])) * hashMul >> 32)
		}
		return
	}
	leaders := f.leaders[:len(rows)]
	for i, leader := range leaders {
		if values[rows[leader]] != values[rows[i]] {
			leaders[i] = int32(i)
		}
	}
}

// meet makes the first position of each slot the leader of the others. It writes each slot that it reads, so the table
// is never cleared.
func (f *repeatFinder) meet() {
	if f.table == nil {
		f.table = new([1 << repeatBits]uint16)
	}
	table, hashes, leaders := f.table, f.hashes, f.leaders[:len(f.hashes)]
	for i := len(hashes) - 1; i >= 0; i-- {
		table[hashes[i]>>(32-repeatBits)] = uint16(i)
	}
	for i, hash := range hashes {
		leaders[i] = int32(table[hash>>(32-repeatBits)])
	}
}

func separateNulls(leaders []int32, valid []byte, rows []int32) {
	for i, leader := range leaders {
		if bitmap.At(valid, rows[leader]) != bitmap.At(valid, rows[i]) {
			leaders[i] = int32(i)
		}
	}
}

// numberLeaders lists the rows that lead themselves in heads, and returns their number. It replaces each leader by its
// index there.
func numberLeaders(heads, leaders, rows []int32) (n int) {
	for i, leader := range leaders {
		heads[n], leaders[i] = rows[i], int32(n)
		leaders[i] = leaders[leader]
		n += kernel.BoolToInt(int(leader) == i)
	}
	return n
}

// spread gives each row the group that was found for its leader.
func (f *repeatFinder) spread(found, ids []int32) {
	for i, head := range f.leaders[:len(ids)] {
		ids[i] = found[head]
	}
}
