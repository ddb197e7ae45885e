// Package ngram builds and searches filters that tell which blocks of a segment may contain a text.
//
// A filter maps the hashes of n-grams to the blocks that have them. The n-grams of a text are all its runs of three and
// of four characters, without regard to case. In the runs of four all digits are equal, because numbers and ids would
// otherwise fill the filter. A text thus has every n-gram of each of its parts, and a filter never rules out a match.
package ngram

import (
	"sync"
	"unicode"
	"unicode/utf8"
)

// Format identifies how filters are computed and stored. A filter of another format must not be searched.
const Format = "ngram 1, Unicode " + unicode.Version

// Blocks has a bit for each block of a segment.
type Blocks uint32

// MaxBlocks is the number of bits in Blocks.
const MaxBlocks = 32

// FirstBlocks returns the blocks below n.
func FirstBlocks(n int) Blocks { return 1<<n - 1 }

// Hash is the hash of an n-gram, and has hashBits bits.
type Hash uint32

const hashBits = 20

// folded has, for each character up to the last one with a case, 16 bits that are the same for all its cases.
var folded = sync.OnceValue(func() []uint16 {
	table := make([]uint16, unicode.CaseRanges[len(unicode.CaseRanges)-1].Hi+1)
	for r := range table {
		table[r] = uint16(r)
	}
	for _, cased := range unicode.CaseRanges {
		for r := rune(cased.Lo); r <= rune(cased.Hi); r++ {
			table[r] = uint16(unicode.ToLower(unicode.ToUpper(r)))
		}
	}
	// A regular expression that ignores case takes these letters as equal, although neither is a case of the other.
	for _, pair := range [][2]uint16{{0x0390, 0x1fd3}, {0x03b0, 0x1fe3}, {0xfb05, 0xfb06}} {
		table[pair[1]] = pair[0]
	}
	return table
})

// fold looks a character up in the table of folded.
func fold(table []uint16, r rune) uint64 {
	if int(r) < len(table) {
		return uint64(table[r])
	}
	return uint64(uint16(r))
}

// window has the last four folded characters, as they are and with all digits equal.
type window struct{ exact, shape uint64 }

func (w window) next(c uint64) window {
	shape := c
	if c-'0' < 10 {
		shape = '0'
	}
	return window{w.exact<<16 | c, w.shape<<16 | shape}
}

func (w window) three() Hash { return hashOf(w.exact << 16) }

func (w window) four() Hash { return hashOf(w.shape) }

func hashOf(gram uint64) Hash { return Hash(gram * 0x9E3779B97F4A7C15 >> (64 - hashBits)) }

// hashesOf returns the hashes of a searched text. No n-gram spans an invalid byte, which may match a part of a
// character, or U+FFFD, which a regular expression matches with an invalid byte.
func hashesOf(text string) (hashes []Hash) {
	table, w, seen := folded(), window{}, 0
	for _, r := range text {
		if w, seen = w.next(fold(table, r)), seen+1; r == utf8.RuneError {
			seen = 0
		}
		if seen >= 4 {
			hashes = append(hashes, w.four())
		}
		if seen >= 3 {
			hashes = append(hashes, w.three())
		}
	}
	return hashes
}
