package exchange

import (
	"slices"

	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/hashing"
	"skein/internal/exec/vec"
	"skein/planner"
)

// frequentKeys are the keys of Partitioning.Spread and Copied. A key that has the hash
// of one of them is treated like it, on both sides of a join.
type frequentKeys struct {
	spread, copied hashSet
	rows           []int32 // of a batch, by position
	sel            []int32
}

// hashSet is a few hashes.
type hashSet struct {
	hashes []uint64
	lowest uint64 // a 64-bit filter, indexed by the low six bits of a hash
}

func newFrequentKeys(by Partitioning) (*frequentKeys, error) {
	k := &frequentKeys{}
	var err error
	k.spread, err = hashesOf(by.Spread)
	if err != nil {
		return nil, err
	}
	k.copied, err = hashesOf(by.Copied)
	return k, err
}

func hashesOf(keys []*planner.Literal) (s hashSet, err error) {
	hasher := hashing.PartitionHasher{Keys: []int{0}}
	for _, l := range keys {
		v, err := eval.ConstVector(l, 1)
		if err != nil {
			return s, err
		}
		hash := hasher.Hash(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: 1})[0]
		s.hashes = append(s.hashes, hash)
		s.lowest |= 1 << (hash & 63)
	}
	return s, nil
}

// find appends the positions of hashes that are in the set.
func (s *hashSet) find(hashes []uint64, at []int32) []int32 {
	if s.lowest == 0 {
		return at
	}
	for i, h := range hashes {
		if s.lowest>>(h&63)&1 != 0 && slices.Contains(s.hashes, h) {
			at = append(at, int32(i))
		}
	}
	return at
}

// placeFrequent assigns a partition to each row, round-robin for Spread keys. A row with a Copied key gets the
// partition of its hash, and is also copied to all other outboxes here.
func (r *hashRouter) placeFrequent(b *columnar.Batch) error {
	hashes, k := r.hasher.Hash(b), r.frequent
	r.placeRows(hashes)
	k.rows = k.spread.find(hashes, k.rows[:0])
	for _, i := range k.rows {
		r.parts[i] = r.nextRoundRobin()
	}
	k.rows = k.copied.find(hashes, k.rows[:0])
	if len(k.rows) == 0 {
		return nil
	}
	b = r.recode(b)
	for p := range r.boxes {
		k.sel = k.sel[:0]
		for _, i := range k.rows {
			if r.parts[i] != int32(p) {
				k.sel = append(k.sel, int32(vec.RowAt(b.Sel, int(i))))
			}
		}
		if len(k.sel) == 0 {
			continue
		}
		if err := r.putRows(&r.boxes[p], b, k.sel); err != nil {
			return err
		}
	}
	return nil
}
