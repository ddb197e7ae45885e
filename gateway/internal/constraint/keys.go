package constraint

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
)

// Bounds of the values that Keys lists.
const (
	maxRows  = 16 << 10
	maxBytes = 4 << 20
)

// Keys are the values that a write gives to one key, or takes from it. If there are too many, it lists none.
type Keys struct {
	batches     []*columnar.Batch // dense, with the key's columns
	rows, bytes int
	many        bool
}

// Many returns Keys that list nothing.
func Many() *Keys { return &Keys{many: true} }

// Listed reports whether the values are known.
func (k *Keys) Listed() bool { return !k.many }

// Add copies the key's columns of some rows.
func (k *Keys) Add(rows *columnar.Batch, columns []int) {
	if rows.Rows() > 0 {
		k.addValues(&columnar.Batch{Cols: Columns(rows, columns), Len: rows.Len, Sel: rows.Sel})
	}
}

func (k *Keys) addValues(key *columnar.Batch) {
	if k.many {
		return
	}
	k.Merge(&Keys{batches: []*columnar.Batch{key.Clone()}, rows: key.Rows(), bytes: exec.VariableBytes(key)})
}

// Merge adds the values of other.
func (k *Keys) Merge(other *Keys) {
	k.batches, k.rows, k.bytes = append(k.batches, other.batches...), k.rows+other.rows, k.bytes+other.bytes
	if k.many || other.many || k.rows > maxRows || k.bytes > maxBytes {
		*k = Keys{many: true}
	}
}

// Encoded returns the listed values that have no NULL, with repetitions.
func (k *Keys) Encoded() (keys [][]byte) {
	for _, b := range k.batches {
		for row := range b.Len {
			if !HasNull(b.Cols, row) {
				keys = append(keys, catalog.AppendKey(nil, b.Cols, row))
			}
		}
	}
	return keys
}

// Set returns the keys of Encoded as a set.
func (k *Keys) Set() map[string]bool {
	set := make(map[string]bool, k.rows)
	for _, key := range k.Encoded() {
		set[string(key)] = true
	}
	return set
}

// Columns returns some columns of a batch.
func Columns(b *columnar.Batch, ordinals []int) []*columnar.Vector {
	out := make([]*columnar.Vector, len(ordinals))
	for i, at := range ordinals {
		out[i] = b.Cols[at]
	}
	return out
}

// HasNull reports whether a row's key has a NULL. Such a key equals no other.
func HasNull(key []*columnar.Vector, row int) bool {
	return slices.ContainsFunc(key, func(v *columnar.Vector) bool { return v.IsNull(row) })
}
