package sorting

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// splitters divide rows into buckets by key range, as in a sample sort. They are immutable.
//
// Each row maps to an order-preserving word, with a few bits for each leading key. A sample determines the bits per key
// and the bucket boundaries.
type splitters struct {
	digits []digit
	words  []uint64 // the first word of each bucket but the first, then padding above all words
	// A table of equal ranges of words narrows the search.
	shift int
	cells [splitterCells + 1]uint16 // the first bucket of each range
	step  int                       // first step of the binary search: a power of two above half the buckets that begin in any range
}

const splitterCells = 1 << 12

// digit is the part of a word that stands for one key.
type digit struct {
	key    planner.SortKey
	common []byte   // the bytes with which all sampled strings begin
	listed [][]byte // the sampled strings in order, if they are few
	// The prefixes of the sample lie in (below, above). Others count as one of these two.
	below, above uint64
	drop, shift  int // the digit is the distance from below, without its drop lowest bits, from bit shift on
}

// canSplit reports whether splitters tell the values of a type apart.
func canSplit(dt arrow.DataType) bool {
	return vec.HasPrefixes(dt) || dt.ID() == arrow.FIXED_SIZE_BINARY
}

// newSplitters returns splitters for at most n buckets that have equal shares of a sample, and the
// number of those buckets.
func newSplitters(sample *columnar.Batch, keys []planner.SortKey, n int) (*splitters, int) {
	s, words := &splitters{}, make([]uint64, sample.Len)
	free := 63
	for _, key := range keys {
		v := sample.Cols[key.Column]
		if free == 0 || !canSplit(v.Type) {
			break
		}
		d := digit{key: key, below: math.MaxUint64}
		if coltype.LayoutOf(v.Type) == coltype.Bytes {
			d.sampleStrings(v)
		}
		d.load(words, v)
		for _, word := range words {
			if word != 0 && word != math.MaxUint64 { // which may stand for several values
				d.below, d.above = min(d.below, word-1), max(d.above, word+1)
			}
		}
		d.below = min(d.below, d.above)
		width := bits.Len64(d.above - d.below)
		d.drop = max(0, width-free)
		free -= width - d.drop
		d.shift = free
		s.digits = append(s.digits, d)
		if d.listed == nil && (columnar.Width(v.Type) == 0 || v.Type.ID() == arrow.FIXED_SIZE_BINARY) {
			break // different values share prefixes
		}
	}
	sampled := (&splitting{splitters: s}).wordsOf(sample)
	slices.Sort(sampled)
	for i := 1; i < n; i++ {
		if word := sampled[i*len(sampled)/n]; word > sampled[0] {
			s.words = append(s.words, word)
		}
	}
	s.words = slices.Compact(s.words)
	n = len(s.words) + 1
	s.index()
	return s, n
}

// index fills the table, and pads the words.
func (s *splitters) index() {
	n, most := len(s.words), 0
	if n == 0 {
		return
	}
	s.shift = max(0, bits.Len64(s.words[n-1]-s.words[0])-bits.Len(splitterCells-1))
	for _, word := range s.words {
		s.cells[(word-s.words[0])>>s.shift+1]++
	}
	for i := 1; i < len(s.cells); i++ {
		most = max(most, int(s.cells[i]))
		s.cells[i] += s.cells[i-1]
	}
	s.step = 1 << (bits.Len(uint(most)) - 1)
	s.words = append(s.words, slices.Repeat([]uint64{math.MaxUint64}, 2*s.step)...)
}

func (d *digit) sampleStrings(v *columnar.Vector) {
	var values [][]byte
	for row := range v.Len {
		if !v.IsNull(row) {
			values = append(values, v.BytesAt(row))
		}
	}
	slices.SortFunc(values, bytes.Compare)
	if values = slices.CompactFunc(values, bytes.Equal); len(values) == 0 {
		return
	}
	if len(values) <= threshold.SortListedValues.Int() {
		d.listed = values
		return
	}
	first, last := values[0], values[len(values)-1]
	for d.common = first[:min(len(first), len(last))]; !bytes.HasPrefix(last, d.common); {
		d.common = d.common[:len(d.common)-1]
	}
}

// load writes a prefix for each row. A row that sorts later has no lower one.
func (d *digit) load(words []uint64, v *columnar.Vector) {
	switch text := vec.TextOf(v); {
	case v.Type.ID() == arrow.FIXED_SIZE_BINARY:
		for row := range words {
			words[row] = binary.BigEndian.Uint64(v.Data[16*row:])
		}
	case coltype.LayoutOf(v.Type) != coltype.Bytes:
		Prefixes(words, v, nil, d.key)
		return
	case v.Dict != nil && v.Dict.Len <= len(words)/2:
		entries := make([]uint64, v.Dict.Len+1) // a NULL has code 0 even in an empty dictionary
		for code := range v.Dict.Len {
			entries[code] = d.prefixOf(v.Dict.BytesAt(code))
		}
		for row := range words {
			words[row] = entries[v.Codes[row]]
		}
	case d.listed == nil && len(d.common) == 0:
		Prefixes(words, v, nil, d.key)
		return
	default:
		for row := range words {
			words[row] = d.prefixOf(text.At(row))
		}
	}
	if d.key.Descending {
		for row := range words {
			words[row] = ^words[row]
		}
	}
	if v.Valid != nil {
		placeNulls(words, v, nil, d.key)
	}
}

// prefixOf returns the ascending prefix of a string. That of a listed string is even, and belongs to it alone.
func (d *digit) prefixOf(s []byte) uint64 {
	switch {
	case d.listed != nil:
		at, found := slices.BinarySearchFunc(d.listed, s, bytes.Compare)
		if found {
			return uint64(2*at + 2)
		}
		return uint64(2*at + 1)
	case bytes.HasPrefix(s, d.common):
		return vec.WordAt(s, len(d.common))
	case bytes.Compare(s, d.common) < 0:
		return 0
	}
	return math.MaxUint64
}

// splitting is one goroutine's use of splitters.
type splitting struct {
	*splitters
	row, prefixes []uint64
	open          []uint64 // by row: all bits if its digits so far stand for one value each, else none
}

// wordsOf returns the word of each row. The result is valid until the next call.
func (s *splitting) wordsOf(b *columnar.Batch) []uint64 {
	s.row, s.prefixes, s.open = vec.Resize(s.row, b.Len), vec.Resize(s.prefixes, b.Len), vec.Resize(s.open, b.Len)
	words, prefixes, open := s.row, s.prefixes[:len(s.row)], s.open[:len(s.row)]
	for i := range s.digits {
		d := &s.digits[i]
		d.load(prefixes, b.Cols[d.key.Column])
		below, above, drop, shift := d.below, d.above, d.drop&63, d.shift&63
		if i == 0 {
			for row, prefix := range prefixes {
				words[row], open[row] = (min(max(prefix, below), above)-below)>>drop<<shift, math.MaxUint64
			}
		} else {
			for row, prefix := range prefixes {
				words[row] |= (min(max(prefix, below), above) - below) >> drop << shift & open[row]
			}
		}
		if i == len(s.digits)-1 {
			break
		}
		for row, prefix := range prefixes {
			// The prefix of a string between two listed ones has the parity of below.
			if prefix <= below || prefix >= above || d.listed != nil && (prefix^below)&1 == 0 {
				open[row] = 0
			}
		}
	}
	return words
}

// assign writes the bucket of each row.
func (s *splitting) assign(buckets []uint16, b *columnar.Batch) {
	if len(s.words) == 0 {
		clear(buckets)
		return
	}
	words, starts, shift := s.wordsOf(b), s.words, s.shift&63
	buckets = buckets[:len(words)]
	low, high := starts[0], starts[0]+(splitterCells-1)<<shift
	for row, word := range words {
		buckets[row] = s.cells[(min(max(word, low), high)-low)>>shift]
	}
	for step := s.step; step > 0; step /= 2 {
		for row, word := range words {
			_, before := bits.Sub64(word, starts[int(buckets[row])+step-1], 0)
			buckets[row] += uint16(step) & uint16(before-1)
		}
	}
}
