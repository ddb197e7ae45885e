package operator

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"slices"

	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
)

// list encodes the keys as KeySet.List. Equal sets have equal lists. The list is nil if the
// keys are unknown or none, if they take more than most bytes, or if acct has no memory.
func (s *keySet) list(most int, acct *mem.Account) (low int64, list []byte) {
	if s.span > 0 {
		return encodeKeys(s.each, s.members(), most, acct)
	}
	if s.keys == nil {
		return 0, nil
	}
	n := s.keys.Len
	both, err := mem.Grow[uint64](acct, nil, 2*n)
	if err != nil {
		return 0, nil
	}
	defer mem.Free(acct, both)
	hashing.LoadWords(both[:n], s.keys, nil)
	least, offsets := uint64(s.bounds[0]), both[:0]
	for i, key := range both[:n] {
		if s.keys.Valid == nil || !s.keys.IsNull(i) {
			offsets = append(offsets, key-least)
		}
	}
	offsets = sortOffsets(offsets, both[n:n+len(offsets)], uint64(s.bounds[1])-least)
	_, list = encodeKeys(slices.Values(slices.Compact(offsets)), uint64(min(n, most)), most, acct)
	return s.bounds[0], list
}

// encodeKeys lists about n ascending keys, and returns the first.
func encodeKeys(keys iter.Seq[uint64], n uint64, most int, acct *mem.Account) (low int64, list []byte) {
	if n > uint64(most) {
		return 0, nil
	}
	last := uint64(0)
	for key := range keys {
		if len(list) == 0 {
			low, last = int64(key), key
		}
		var err error
		if cap(list)-len(list) < binary.MaxVarintLen64 {
			list, err = mem.Grow(acct, list, int(n+n/2)+binary.MaxVarintLen64)
		}
		if err != nil {
			return 0, mem.Free(acct, list)
		}
		if list, last = binary.AppendUvarint(list, key-last), key; len(list) > most {
			return 0, mem.Free(acct, list)
		}
	}
	return low, list
}

// sortOffsets is a radix sort of numbers up to greatest. The result is one of the two slices.
func sortOffsets(offsets, spare []uint64, greatest uint64) []uint64 {
	const digit = 11
	if slices.IsSorted(offsets) {
		return offsets
	}
	for shift := 0; shift < bits.Len64(greatest); shift += digit {
		var starts [1 << digit]int32
		for _, x := range offsets {
			starts[x>>shift%(1<<digit)]++
		}
		start := int32(0)
		for i, n := range starts {
			starts[i], start = start, start+n
		}
		for _, x := range offsets {
			at := &starts[x>>shift%(1<<digit)]
			spare[*at] = x
			*at++
		}
		offsets, spare = spare, offsets
	}
	return offsets
}

// measureList checks a list, and finds the number and the range of its keys.
func measureList(low int64, list []byte) (keyPiece, error) {
	p := keyPiece{list: list, low: low}
	room := uint64(math.MaxInt64) - uint64(low)
	for at := 0; at < len(list); p.count++ {
		gap, size := uint64(list[at]), 1
		if gap >= 0x80 {
			gap, size = binary.Uvarint(list[at:])
		}
		if size <= 0 || gap > room {
			return keyPiece{}, execerr.Malformed("a list of keys is damaged at byte %d", at)
		}
		room, at = room-gap, at+size
	}
	p.high = int64(uint64(math.MaxInt64) - room)
	return p, nil
}

// includeList adds the keys of a list that measureList has accepted.
func (s *keySet) includeList(low int64, list []byte) {
	key := uint64(low)
	for at := 0; at < len(list); {
		gap, size := uint64(list[at]), 1
		if gap >= 0x80 {
			gap, size = binary.Uvarint(list[at:])
		}
		key, at = key+gap, at+size
		s.add(key)
	}
}
