package constraint

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
)

// Bounds on the number and size of the values that Keys lists.
const (
	MaxListed = 16 << 10
	maxBytes  = 4 << 20
)

// MaxHashed bounds the hashes that Keys stores. That many take 8 MiB, and fit into one lock request.
const MaxHashed = 1 << 20

// Keys holds the values that a write adds to or removes from one key. It degrades in two steps as it grows: from a list
// of the values, to only their hashes (enough for locking), to a marker that stands for all values.
type Keys struct {
	batches     []*columnar.Batch // dense, with the key's columns
	rows, bytes int
	many        bool
	hashes      []uint64 // if many
	all         bool
}

// Many returns Keys that stand for all values.
func Many() *Keys { return &Keys{many: true, all: true} }

// Listed reports whether the values are known.
func (k *Keys) Listed() bool { return !k.many }

// Add copies the key's columns of some rows.
func (k *Keys) Add(rows *columnar.Batch, columns []int) {
	if rows.Rows() > 0 {
		k.addValues(&columnar.Batch{Cols: Columns(rows, columns), Len: rows.Len, Sel: rows.Sel})
	}
}

func (k *Keys) addValues(key *columnar.Batch) {
	switch {
	case k.all:
	case k.many:
		k.hashes = appendHashes(k.hashes, key)
		k.boundHashes()
	default:
		k.Merge(&Keys{batches: []*columnar.Batch{key.Clone()}, rows: key.Rows(), bytes: exec.VariableBytes(key)})
	}
}

// Merge adds the values of other.
func (k *Keys) Merge(other *Keys) {
	if k.all || other.all {
		*k = *Many()
		return
	}
	k.batches, k.rows, k.bytes = append(k.batches, other.batches...), k.rows+other.rows, k.bytes+other.bytes
	if k.many || other.many || k.rows > MaxListed || k.bytes > maxBytes {
		*k = Keys{many: true, hashes: appendHashes(append(k.hashes, other.hashes...), k.batches...)}
		k.boundHashes()
	}
}

func (k *Keys) boundHashes() {
	if len(k.hashes) > MaxHashed {
		*k = *Many()
	}
}

// Hash returns the hash under which an encoded value is locked.
func Hash(value []byte) uint64 { return xxhash.Sum64(value) }

// appendHashes appends the Hash of each row that has no NULL.
func appendHashes(hashes []uint64, batches ...*columnar.Batch) []uint64 {
	var value []byte
	for _, b := range batches {
		_ = batchutil.EachRow(b, func(row int) error {
			if !HasNull(b.Cols, row) {
				value = catalog.AppendKey(value[:0], b.Cols, row)
				hashes = append(hashes, Hash(value))
			}
			return nil
		})
	}
	return hashes
}

// Hashes returns the distinct hashes of the values that have no NULL, in ascending order. If all is true, the hashes
// are unknown and k stands for all values.
func (k *Keys) Hashes() (hashes []uint64, all bool) {
	hashes = appendHashes(slices.Clone(k.hashes), k.batches...)
	slices.Sort(hashes)
	return slices.Compact(hashes), k.all
}

// minus returns the multiset difference of k and other. Both must be listed.
func (k *Keys) minus(other *Keys) *Keys {
	out, left := &Keys{}, map[string]int{}
	for _, value := range other.Encoded() {
		left[string(value)]++
	}
	var value []byte
	for _, b := range k.batches {
		kept := &columnar.Batch{Cols: b.Cols, Len: b.Len}
		for row := range b.Len {
			if value = catalog.AppendKey(value[:0], b.Cols, row); left[string(value)] > 0 {
				left[string(value)]--
			} else {
				kept.Sel = append(kept.Sel, int32(row))
			}
		}
		if kept.Sel != nil {
			out.addValues(kept)
		}
	}
	return out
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
