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
	for at := 0; at < len(list); {
		gaps, count, size := sumShortGaps(list[at:])
		if size == 0 {
			gaps, size = binary.Uvarint(list[at:])
			count = 1
		}
		if size <= 0 || gaps > room {
			return keyPiece{}, execerr.Malformed("a list of keys is damaged at byte %d", at)
		}
		room, at, p.count = room-gaps, at+size, p.count+count
	}
	p.high = int64(uint64(math.MaxInt64) - room)
	return p, nil
}

// sumShortGaps adds up the gaps that end within the first eight bytes of a list, without a branch
// for each. size is the bytes that they take. It is 0 if the list is shorter, or a gap has over two bytes.
func sumShortGaps(list []byte) (gaps, count uint64, size int) {
	const continued, even = 0x8080808080808080, 0x00ff00ff00ff00ff
	if len(list) < 8 {
		return 0, 0, 0
	}
	word := binary.LittleEndian.Uint64(list)
	more := word & continued
	if more&(more<<8) != 0 {
		return 0, 0, 0
	}
	if size = 8; int64(word) < 0 { // The last gap goes on.
		word, more, size = word<<8>>8, more<<8>>8, 7
	}
	sum := func(bytes uint64) uint64 { return (bytes&even + bytes>>8&even) * 0x0001000100010001 >> 48 }
	digits, upper := word&^continued, (more<<1)*0x7f
	return sum(digits&^upper) + sum(digits&upper)<<7, uint64(size - bits.OnesCount64(more)), size
}

// includeList adds the keys of a list that measureList has accepted.
func (s *keySet) includeList(low int64, list []byte) {
	if s.span > 0 { // The lengths of gaps are unpredictable, so this loop has no branch on them.
		words, at, shift := s.words, uint64(low)-s.low, uint64(0)
		for _, b := range list {
			more := uint64(b >> 7)
			at += uint64(b&0x7f) << (shift & 63)
			words[at>>6] |= (more ^ 1) << (at & 63)
			shift = (shift + 7) & -more
		}
		return
	}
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
