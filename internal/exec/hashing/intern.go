package hashing

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// interner numbers the strings of one key column, so that a key of several
// columns is of fixed width. It pays where strings come with dictionaries:
// then only their values are hashed.
type interner struct {
	coder *KeyEncoder
	table *bytesTable
	codes []int32 // of the encoded rows; -1 for unknown strings

	// The last dictionary, and the numbers of its values, -1 for those that have none yet.
	dict    dictionaryCopy
	remap   []int32
	missing []int32
	found   []int32
	fresh   []int32
}

func newInterner(dt arrow.DataType, seed Seed, acct *mem.Account) *interner {
	return &interner{
		coder: &KeyEncoder{shape: bytesShape, cols: []int{0}, types: []arrow.DataType{dt}, seed: seed},
		table: &bytesTable{acct: acct, nullID: -1},
	}
}

func (t *interner) reset() {
	t.table.Reset()
	t.dict, t.remap = dictionaryCopy{}, nil
}

// number fills codes with those of the rows of v, those at sel or the first n.
// With add, unknown strings are added, unless there is no memory for them.
func (t *interner) number(v *columnar.Vector, sel []int32, n int, add bool) error {
	if sel != nil {
		n = len(sel)
	}
	t.codes = vec.Resize(t.codes, n)
	if v.Dict == nil || v.Const || v.Dict.Len > threshold.DictionaryEntries.Int() {
		return t.look(v, sel, n, t.codes, add)
	}
	t.load(v.Dict)
	t.missing = t.missing[:0]
	for i := range t.codes {
		row := vec.RowAt(sel, i)
		if v.Valid != nil && v.IsNull(row) {
			t.codes[i] = 0
			continue
		}
		code := t.remap[v.Codes[row]]
		t.codes[i] = code
		if code == -1 {
			t.remap[v.Codes[row]] = -2 // is in missing
			t.missing = append(t.missing, v.Codes[row])
		}
	}
	if len(t.missing) == 0 {
		return nil
	}
	t.found = vec.Resize(t.found, len(t.missing))
	if err := t.look(v.Dict, t.missing, 0, t.found, add); err != nil {
		t.dict = dictionaryCopy{} // the remap is not complete
		return err
	}
	for k, entry := range t.missing {
		t.remap[entry] = t.found[k]
	}
	for i, code := range t.codes {
		if code < 0 {
			t.codes[i] = t.remap[v.Codes[vec.RowAt(sel, i)]]
		}
	}
	return nil
}

// load points remap at a new dictionary.
func (t *interner) load(dict *columnar.Vector) {
	if t.dict.equals(dict) {
		return
	}
	t.dict.set(dict)
	t.remap = vec.Resize(t.remap, dict.Len)
	vec.FillMissing(t.remap, dict.Len)
}

// look writes the numbers of plain strings to codes.
func (t *interner) look(v *columnar.Vector, sel []int32, n int, codes []int32, add bool) error {
	t.coder.Encode([]*columnar.Vector{v}, sel, n)
	if !add {
		t.table.Find(t.coder, codes)
		return nil
	}
	if err := t.table.Reserve(t.coder); err != nil {
		return err
	}
	t.fresh = t.table.Upsert(t.coder, codes, t.fresh[:0])
	return nil
}

// internedWidth is the width of an interned column in a wideKey.
const internedWidth = 4

// newInternedCoder returns a coder of wideShape for columns of which some are
// strings, or nil when they do not fit.
func newInternedCoder(cols []int, types []arrow.DataType, seed Seed, acct *mem.Account) *KeyEncoder {
	k := &KeyEncoder{shape: wideShape, cols: cols, types: types, seed: seed, interners: make([]*interner, len(cols))}
	widths := make([]int, len(types))
	total := 0
	for i, t := range types {
		widths[i] = columnar.Width(t)
		if widths[i] == 0 {
			k.interners[i], widths[i] = newInterner(t, seed, acct), internedWidth
		}
		total += widths[i]
	}
	if total > maxWide {
		return nil
	}
	k.slots = placeWide(widths)
	return k
}

// intern numbers the strings of the rows that are to be encoded next.
func (k *KeyEncoder) intern(cols []*columnar.Vector, sel []int32, n int, add bool) error {
	for c, t := range k.interners {
		if t == nil {
			continue
		}
		if err := t.number(cols[k.cols[c]], sel, n, add); err != nil {
			return err
		}
	}
	return nil
}

// resetLargeInterners clears the interned strings of high-cardinality columns. Other columns keep theirs, which are
// likely to recur. No key may be in use.
func (k *KeyEncoder) resetLargeInterners() {
	for _, t := range k.interners {
		if t != nil && t.table.Len() > threshold.PoolEntries.Int() {
			t.reset()
		}
	}
}

// resetInterners clears all interned strings.
func (k *KeyEncoder) resetInterners() {
	for _, t := range k.interners {
		if t != nil {
			t.reset()
		}
	}
}
