package encoding

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/storage/internal/fsst"
)

// This file writes encPrefixes.
//
// Links, titles and paths repeat in nearby rows, and begin like others. Symbols cannot use that, because a table has only
// 255 of them. zstd can, but decodes several times slower, and only whole blocks. This encoding takes out both kinds
// of repetition first, and leaves the rest to symbols. The distinct strings of a block are its entries. An entry takes
// its prefix from an earlier one, its source, and stores only its suffix:
//
//	row  string                entry  source  prefix  suffix
//	0    http://a.org/shop/1   0      0       0       http://a.org/shop/1
//	1    http://a.org/news     1      0       13      news
//	2    http://a.org/shop/1   0
//	3    http://a.org/news/7   2      1       17      /7
//
// Row 3 decodes without the rest of the block: its bytes from 17 on are its own suffix, those from 13 are the suffix of
// entry 1, and the others that of entry 0. The body is:
//
//	count    of the entries
//	cascade  for each row, 1 if it is the first of its entry; absent if all are
//	cascade  the entry of each other row; absent if there is none
//	cascade  the length of each entry
//	cascade  the length of its prefix
//	cascade  its source
//	cascade  for each group of suffixGroup entries, the number of their codes
//	codes    of all suffixes, into the shared symbols
const (
	suffixGroup = 8
	// maxPrefixesBytes bounds the text of a block, and thus what a malformed one can make a reader allocate.
	maxPrefixesBytes = 8 << 20
)

// The search for a source remembers the last entry that began with the same bytes, for each of these lengths.
var prefixProbes = [...]int{8, 16, 24, 40, 64}

const (
	probeBits = 12
	// leastPrefix is the length below which a prefix saves less than it costs by cutting a symbol.
	leastPrefix = 6
)

// prefixEncoder divides the strings of a block into entries, prefixes and suffixes. The zero value is ready.
type prefixEncoder struct {
	keepsWhole bool // no entry gets a prefix

	symbols  fsst.Encoder // of the suffixes
	distinct dictionaryBuilder
	recent   [len(prefixProbes)][1 << probeBits]int32 // entries, by the hash of their first bytes

	firsts, repeats            []int64
	lengths, prefixes, sources []int64
	suffixes                   []byte
	offsets                    []int32 // of the suffixes
}

// split replaces the block by a flat vector.
func (s *prefixEncoder) split(v *columnar.Vector) {
	s.distinct.number(v)
	s.firsts, s.repeats = resized(s.firsts, v.Len), s.repeats[:0]
	clear(s.firsts)
	for _, row := range s.distinct.firsts {
		s.firsts[row] = 1
	}
	for row, entry := range s.distinct.codes {
		if s.firsts[row] == 0 {
			s.repeats = append(s.repeats, int64(entry))
		}
	}

	n := len(s.distinct.firsts)
	s.lengths, s.prefixes, s.sources = resized(s.lengths, n), resized(s.prefixes, n), resized(s.sources, n)
	s.suffixes, s.offsets = withRoom(s.suffixes[:0], valueBytes(v, 0, v.Len)), append(slices.Grow(s.offsets[:0], n+1), 0)
	clear(s.recent[:])
	for entry, row := range s.distinct.firsts {
		text := v.Data[v.Offsets[row]:v.Offsets[row+1]]
		source, prefix := s.findSource(v, int32(entry), text)
		s.lengths[entry], s.prefixes[entry], s.sources[entry] = int64(len(text)), int64(prefix), int64(source)
		s.suffixes = append(s.suffixes, text[prefix:]...)
		s.offsets = append(s.offsets, int32(len(s.suffixes)))
	}
}

// findSource returns an earlier entry that shares a long prefix with a new one, and the length of that prefix.
func (s *prefixEncoder) findSource(v *columnar.Vector, entry int32, text []byte) (source int32, prefix int) {
	if s.keepsWhole || entry == 0 { // An unused slot of recent names the first entry.
		return 0, 0
	}
	likeliest, hash, hashed := entry-1, uint64(0), 0
	for i, length := range prefixProbes {
		if length > len(text) {
			break
		}
		for ; hashed < length; hashed += 8 {
			hash = (bits.RotateLeft64(hash, 29) ^ binary.LittleEndian.Uint64(text[hashed:])) * 0x9e3779b97f4a7c15
		}
		slot := &s.recent[i][hash>>(64-probeBits)]
		if other := s.entryText(v, *slot); len(other) >= length && string(other[length-8:length]) == string(text[length-8:length]) {
			likeliest = *slot
		}
		*slot = entry
	}
	source, prefix = likeliest, commonPrefix(text, s.entryText(v, likeliest))
	if prefix < leastPrefix {
		return 0, 0
	}
	// A source that has taken all these bytes from another one would only lengthen the read of a single row.
	for s.prefixes[source] >= int64(prefix) {
		source = int32(s.sources[source])
	}
	return source, prefix
}

func (s *prefixEncoder) entryText(v *columnar.Vector, entry int32) []byte {
	row := s.distinct.firsts[entry]
	return v.Data[v.Offsets[row]:v.Offsets[row+1]]
}

func commonPrefix(a, b []byte) (n int) {
	for most := min(len(a), len(b)) - 8; n <= most; n += 8 {
		if differing := binary.LittleEndian.Uint64(a[n:]) ^ binary.LittleEndian.Uint64(b[n:]); differing != 0 {
			return n + bits.TrailingZeros64(differing)/8
		}
	}
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// appendPrefixes appends the body of encPrefixes.
func (e *Encoder) appendPrefixes(dst []byte, v *columnar.Vector, from, to int) []byte {
	defer e.stack.release(e.stack.used)
	s := e.prefixes
	s.split(v.Slice(from, to))
	dst = binary.AppendVarint(dst, int64(len(s.lengths)))
	if len(s.repeats) > 0 {
		dst = e.appendRowLengths(dst, s.firsts)
		dst = e.appendRowLengths(dst, s.repeats)
	}
	for _, integers := range [...][]int64{s.lengths, s.prefixes, s.sources} {
		dst = e.appendRowLengths(dst, integers)
	}

	lengths := e.stack.take(len(s.lengths))
	codes := s.symbols.Encode(e.codes[:0], s.suffixes, s.offsets, lengths)
	if cap(codes) <= prefixesBlockBytes {
		e.codes = codes
	}
	groups := e.stack.take((len(lengths) + suffixGroup - 1) / suffixGroup)
	clear(groups)
	for entry, n := range lengths {
		groups[entry/suffixGroup] += n
	}
	return append(e.appendRowLengths(dst, groups), codes...)
}
