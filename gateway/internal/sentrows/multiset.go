package sentrows

import (
	"context"
	"math/bits"
	"slices"
)

const (
	// taken is the bit that marks a removed key. Marking the last of several equal keys keeps them sorted.
	taken = 1
	// maxPrefixBits bounds the directory of a multiset to 2 MiB.
	maxPrefixBits = 18
)

// multiset is a sorted list of random keys, from which keys can be removed. It ignores their lowest bit.
type multiset struct {
	keys   []uint64
	shift  int   // turns a key into its prefix
	starts []int // of the keys with each prefix, and their end
	left   int
}

// newMultiset takes ownership of the keys.
func newMultiset(ctx context.Context, keys []uint64) (multiset, error) {
	prefixBits := min(bits.Len(uint(len(keys)/16)), maxPrefixBits)
	s := multiset{keys: keys, shift: 64 - prefixBits, starts: make([]int, 1, 1<<prefixBits+1), left: len(keys)}
	err := s.sort(ctx, keys, 63)
	return s, err
}

// sort orders keys that agree above a bit, and appends to the directory. Partitioning by one bit at a time reads a
// mapped file sequentially.
func (s *multiset) sort(ctx context.Context, keys []uint64, bit int) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if bit < s.shift {
		for i := range keys {
			keys[i] &^= taken
		}
		slices.Sort(keys)
		s.starts = append(s.starts, s.starts[len(s.starts)-1]+len(keys))
		return nil
	}
	zeros := 0
	for i, key := range keys {
		keys[i], keys[zeros] = keys[zeros], key
		zeros += int(^key >> bit & 1)
	}
	if err := s.sort(ctx, keys[:zeros], bit-1); err != nil {
		return err
	}
	return s.sort(ctx, keys[zeros:], bit-1)
}

// remove removes one occurrence of a key, and reports whether there was any.
func (s *multiset) remove(key uint64) bool {
	if s.left == 0 {
		return false
	}
	prefix := key >> s.shift
	near := s.keys[s.starts[prefix]:s.starts[prefix+1]]
	end, _ := slices.BinarySearch(near, key|taken)
	if end == 0 || near[end-1] != key&^taken {
		return false
	}
	near[end-1] |= taken
	s.left--
	return true
}
