package ngram

import (
	"math/bits"
	"unicode"
	"unicode/utf8"
)

// A filter may take bytesPerText for each text, or 1/textShare of the texts if that is more. Few need that much.
const (
	bytesPerText = 4
	textShare    = 16
	minPageBytes = 64
)

// hashSet has a bit for each Hash.
type hashSet [1 << hashBits / 64]uint64

func (s *hashSet) add(h Hash) { s[h/64%Hash(len(s))] |= 1 << (h % 64) }

// Builder collects the texts of one segment. It takes 128 KiB for each block.
type Builder struct {
	blocks       []hashSet
	folded       []uint16
	texts, bytes int
}

// NewBuilder returns a builder for 1 to MaxBlocks blocks.
func NewBuilder(blocks int) *Builder {
	return &Builder{blocks: make([]hashSet, blocks), folded: folded()}
}

// Add records a text of a block. Its first characters yield some shorter n-grams too, which saves a test in the loop.
func (b *Builder) Add(block int, text []byte) {
	b.texts, b.bytes = b.texts+1, b.bytes+len(text)
	set, w := &b.blocks[block], window{}
	for {
		if w, text = set.addASCII(w, text); len(text) == 0 {
			return
		}
		r, n := utf8.DecodeRune(text)
		w, text = w.next(fold(b.folded, r)), text[n:]
		set.add(w.three())
		set.add(w.four())
	}
}

// asciiWindows has the window of each single ASCII character.
var asciiWindows = func() (table [utf8.RuneSelf]window) {
	for c := range table {
		table[c] = window{}.next(uint64(unicode.ToLower(rune(c))))
	}
	return table
}()

// addASCII adds the n-grams that end in the leading ASCII characters of a text, and returns the rest.
func (s *hashSet) addASCII(w window, text []byte) (window, []byte) {
	for i, c := range text {
		if c >= utf8.RuneSelf {
			return w, text[i:]
		}
		w = window{w.exact<<16 | asciiWindows[c].exact, w.shape<<16 | asciiWindows[c].shape}
		s.add(w.three())
		s.add(w.four())
	}
	return w, nil
}

// Pages returns the filter, in as many pages as there are blocks.
func (b *Builder) Pages() [][]byte {
	pages := make([][]byte, len(b.blocks))
	limit := max(max(b.texts*bytesPerText, b.bytes/textShare)/len(pages), minPageBytes)
	var entries []entry
	word := 0
	for page := range pages {
		for entries = entries[:0]; word < len(hashSet{}) && Hash(64*word).Page(len(pages)) == page; word++ {
			entries = b.appendEntries(entries, word)
		}
		pages[page] = encodePage(entries, FirstBlocks(len(b.blocks)), limit)
	}
	return pages
}

// appendEntries appends the hashes in one word of the blocks' sets.
func (b *Builder) appendEntries(entries []entry, word int) []entry {
	var blocks [64]Blocks
	var used uint64
	for block := range b.blocks {
		set := b.blocks[block][word]
		for used |= set; set != 0; set &= set - 1 {
			blocks[bits.TrailingZeros64(set)] |= 1 << block
		}
	}
	for ; used != 0; used &= used - 1 {
		bit := bits.TrailingZeros64(used)
		entries = append(entries, entry{Hash(64*word + bit), blocks[bit]})
	}
	return entries
}
