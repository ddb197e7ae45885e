// Package textsearch finds the rows of a batch that contain some bytes, by searching all rows at once.
package textsearch

import (
	"math/bits"
	"slices"

	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
)

const (
	// MinNeedle and MaxNeedle bound the length of a needle. The time of a search can grow with that length.
	MinNeedle, MaxNeedle = 2, 64
	// missesPerPair is the number of false hits after which a needle tries another pair of its bytes.
	missesPerPair = 4
)

// needle is found by two of its bytes, and then compared. It moves on from a pair that is common in the texts, and
// thus searches most of them with a rare one.
type needle struct {
	text            []byte // each byte has the bits of fold
	fold            byte
	first, distance int // the pair
	misses          int
}

// index returns the first offset of the needle in data, or -1.
func (n *needle) index(data []byte) int {
	for at := 0; at+len(n.text) <= len(data); at++ {
		found := simd.IndexPair(data[at+n.first:], n.text[n.first], n.text[n.first+n.distance], n.distance, n.fold)
		if at += found; found < 0 || at+len(n.text) > len(data) {
			break
		}
		same := 0
		for same < len(n.text) && data[at+same]|n.fold == n.text[same] {
			same++
		}
		if same == len(n.text) {
			return at
		}
		n.misses++
		if n.misses%missesPerPair == 0 {
			n.nextPair()
		}
	}
	return -1
}

// nextPair goes through all pairs, the most distant first.
func (n *needle) nextPair() {
	n.first++
	if n.first+n.distance < len(n.text) {
		return
	}
	n.first, n.distance = 0, n.distance-1
	if n.distance == 0 {
		n.distance = len(n.text) - 1
	}
}

// Finder searches for any of its needles. The zero value has none. It is not safe for concurrent use.
type Finder struct {
	needles []needle
	found   []uint64 // a bit for each row
	rows    []int32
}

// Add adds a needle of at least MinNeedle bytes, of which the first MaxNeedle count. With fold, the search ignores the
// bit that gives an ASCII letter its case, in all bytes.
func (s *Finder) Add(text []byte, fold bool) {
	n := needle{fold: kernel.BoolToByte(fold) << 5}
	for _, c := range text[:min(len(text), MaxNeedle)] {
		n.text = append(n.text, c|n.fold)
	}
	n.distance = len(n.text) - 1
	s.needles = append(s.needles, n)
}

// Reset removes the needles.
func (s *Finder) Reset() { s.needles = s.needles[:0] }

// Empty reports whether there is no needle.
func (s *Finder) Empty() bool { return len(s.needles) == 0 }

// Rows returns those of f.Rows whose first argument contains a needle. They are valid until the next call. It returns
// false if there is no needle, or if such a search does not pay.
func (s *Finder) Rows(f *kernel.Frame) ([]int32, bool) {
	text, wanted := f.Args[0], f.Rows()
	if s.Empty() || text.Const || text.Dict != nil || 4*len(wanted) < f.N {
		return nil, false
	}
	s.found, s.rows = slices.Grow(s.found[:0], f.N/64+1)[:f.N/64+1], s.rows[:0]
	clear(s.found)
	for i := range s.needles {
		s.mark(&s.needles[i], text.Data, text.Offsets[:f.N+1])
	}
	if len(wanted) < f.N {
		for _, row := range wanted {
			if s.found[row>>6]>>(row&63)&1 != 0 {
				s.rows = append(s.rows, row)
			}
		}
		return s.rows, true
	}
	for i, word := range s.found {
		for ; word != 0; word &= word - 1 {
			s.rows = append(s.rows, int32(64*i+bits.TrailingZeros64(word)))
		}
	}
	return s.rows, true
}

func (s *Finder) mark(n *needle, data []byte, offsets []int32) {
	data = data[:offsets[len(offsets)-1]]
	for row := 0; ; row++ {
		at := n.index(data[offsets[row]:])
		if at < 0 {
			return
		}
		for at += int(offsets[row]); int(offsets[row+1]) <= at; {
			row++
		}
		if at+len(n.text) <= int(offsets[row+1]) {
			s.found[row>>6] |= 1 << (row & 63)
		}
	}
}
