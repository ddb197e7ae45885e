package hashing

import (
	"bytes"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
)

// dictionaryCopy identifies a dictionary by its content. Many segments have the same small dictionary, each at its own
// address.
type dictionaryCopy struct{ offsets, data []byte }

// worthComparing reports whether comparing a dictionary costs little for a batch of n rows.
func worthComparing(dict *columnar.Vector, n int) bool {
	return 4*dict.Len+len(dict.Data) <= threshold.ComparedDictionaryBytes.Int()*(n+16)
}

func (d *dictionaryCopy) equals(dict *columnar.Vector) bool {
	return len(d.offsets) > 0 && bytes.Equal(d.offsets, columnar.Bytes(dict.Offsets[:dict.Len+1])) && bytes.Equal(d.data, dict.Data)
}

func (d *dictionaryCopy) set(dict *columnar.Vector) {
	d.offsets, d.data = append(d.offsets[:0], columnar.Bytes(dict.Offsets[:dict.Len+1])...), append(d.data[:0], dict.Data...)
}

// knownDictionary identifies a small dictionary by its content, and a large one by its address.
type knownDictionary struct {
	content dictionaryCopy
	address *columnar.Vector // nil if the content counts
}

func (d *knownDictionary) equals(dict *columnar.Vector) bool {
	if d.address != nil {
		return d.address == dict
	}
	return d.content.equals(dict)
}

// set takes the dictionary of a batch of n rows.
func (d *knownDictionary) set(dict *columnar.Vector, n int) {
	d.address = dict
	if worthComparing(dict, n) {
		d.address = nil
		d.content.set(dict)
	}
}

// entryIDs holds the id that each entry of one dictionary has in one table.
type entryIDs struct {
	dict    dictionaryCopy
	table   *bytesTable
	version [2]int  // of table
	rows    int     // that have come with dict
	ids     []int32 // by entry; empty until as many rows have come
	cols    []*columnar.Vector
}

// LookUp is Encode followed by Table.Find, but leaves the encoded keys unspecified. A single
// key with a dictionary is looked up once for each entry.
func (k *KeyEncoder) LookUp(table Table, cols []*columnar.Vector, sel []int32, n int, ids []int32) {
	t, ok := table.(*bytesTable)
	if v := cols[k.cols[0]]; ok && len(k.cols) == 1 && v.Dict != nil && !v.Const && k.lookUpEntries(t, v.Dict, len(ids)) {
		entries, nullable := k.entries.ids, !k.noNulls && v.Valid != nil
		for i, row := range vec.Rows(sel, n) {
			if nullable && v.IsNull(int(row)) {
				ids[i] = t.nullID
			} else {
				ids[i] = entries[v.Codes[row]]
			}
		}
		return
	}
	k.Encode(cols, sel, n)
	table.Find(k, ids)
}

// lookUpEntries fills k.entries for a batch of n rows, and reports whether that pays.
func (k *KeyEncoder) lookUpEntries(t *bytesTable, dict *columnar.Vector, n int) bool {
	if dict.Len == 0 || !worthComparing(dict, n) {
		return false
	}
	e := &k.entries
	if version := [2]int{t.emptied, t.Len()}; e.table != t || e.version != version || !e.dict.equals(dict) {
		e.dict.set(dict)
		e.table, e.version, e.rows, e.ids = t, version, 0, e.ids[:0]
	}
	e.rows += n
	if len(e.ids) == 0 && e.rows >= dict.Len {
		e.cols, e.ids = vec.Resize(e.cols, k.cols[0]+1), vec.Resize(e.ids, dict.Len)
		e.cols[k.cols[0]] = dict
		k.Encode(e.cols, nil, dict.Len)
		t.Find(k, e.ids)
	}
	return len(e.ids) > 0
}
