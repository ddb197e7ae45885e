package hashrun

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"

	"skein/internal/base/threshold"
	"skein/storage/internal/chunks"
)

// BytesPerRow is about the size of a run for each of its rows.
const BytesPerRow = 8

// writer stores a run whose entries arrive in order. It holds one part of the filter and one of the entries.
type writer struct {
	*Run
	write WriteFunc
	err   error

	filter []byte // the finished blocks of the current part
	block  int    // the number of the current block
	words  [blockWords]uint64

	pages []byte // the finished pages of the current part
	page  page
	count int // of the entries in page
	last  uint64
}

// newWriter sizes a run for about the given number of entries.
func newWriter(id uint64, extents []extent, rows, entries int, write WriteFunc) *writer {
	s := &stored{
		id: id, rows: rows, blocks: entries/blockKeys + 1, offsetBits: bits.Len64(offsets(extents)),
		partPages: max(threshold.HashRunPartPages.Int(), entries>>20), // A part's number has 16 bits.
	}
	const usualEntries = 100 // bounds those of a page
	distanceBits := bits.Len64(usualEntries << hashBits / uint64(max(entries, usualEntries)))
	s.entryBytes = min(max((distanceBits+s.offsetBits+7)/8, minEntryBytes), 8)
	return &writer{Run: &Run{s, extents}, write: write}
}

func (w *writer) add(entries []entry) {
	assertAscending(w, entries)
	w.addToFilter(entries)
	w.addToPages(entries)
}

func (w *writer) addToFilter(entries []entry) {
	for _, e := range entries {
		for number := w.blockOf(e.hash); w.block < number; {
			w.endBlock()
		}
		at, words := bitsOf(e.hash), &w.words
		words[0] |= 1 << (at & 63)
		words[1] |= 1 << (at >> 6 & 63)
		words[2] |= 1 << (at >> 12 & 63)
		words[3] |= 1 << (at >> 18 & 63)
		words[4] |= 1 << (at >> 24 & 63)
		words[5] |= 1 << (at >> 30 & 63)
		words[6] |= 1 << (at >> 36 & 63)
	}
}

func (w *writer) endBlock() {
	if w.filter == nil {
		w.filter = make([]byte, 0, min(w.partBlocks(), w.blocks-w.block)*blockBytes)
	}
	var b block
	for i, word := range w.words {
		binary.LittleEndian.PutUint64(b[8*i:], word)
	}
	binary.LittleEndian.PutUint64(b[8*blockWords:], b.sum(w.id, w.block))
	w.filter = append(w.filter, b[:]...)
	if len(w.filter) == cap(w.filter) {
		w.store(w.block/w.partBlocks(), w.filter)
		w.filter = nil
	}
	w.block, w.words = w.block+1, [blockWords]uint64{}
}

func (w *writer) addToPages(entries []entry) {
	width, shift, most := w.entryBytes, w.offsetBits&63, w.pageEntries()
	farthest := uint64(1)<<(8*width-shift) - 1
	for len(entries) > 0 {
		if w.count == 0 {
			binary.LittleEndian.PutUint64(w.page[:], entries[0].hash)
		}
		first, count := w.page.firstHash(), w.count
		for _, e := range entries[:min(len(entries), most-count)] {
			if e.hash-first > farthest {
				break
			}
			binary.LittleEndian.PutUint64(w.page[pageHead+count*width:], (e.hash-first)<<shift|e.offset)
			count++
		}
		entries, w.count = entries[count-w.count:], count
		if len(entries) > 0 {
			w.endPage()
		}
	}
}

func (w *writer) endPage() {
	if w.pages == nil {
		w.pages = make([]byte, 0, min(w.partPages*pageBytes, w.blocks*blockKeys*BytesPerRow))
		w.fences = append(w.fences, w.page.firstHash())
	}
	binary.LittleEndian.PutUint16(w.page[6:], uint16(w.count))
	binary.LittleEndian.PutUint32(w.page[pageEnd:], w.pageSum(&w.page, len(w.fences)-1, len(w.pages)/pageBytes))
	w.pages = append(w.pages, w.page[:]...)
	w.page, w.count = (page{}), 0
	if len(w.pages) == w.partPages*pageBytes {
		w.store(w.Parts()-1, w.pages)
		w.pages = nil
	}
}

func (w *writer) store(part int, data []byte) {
	if part > math.MaxUint16 {
		w.err = errors.New("a run of the key index has too many parts")
	}
	w.bytes += len(data)
	if w.err == nil {
		w.err = w.write(chunks.PartKey(w.id, part), data)
	}
}

func (w *writer) finish() (*Run, error) {
	for w.block < w.blocks {
		w.endBlock()
	}
	if w.count > 0 {
		w.endPage()
	}
	if w.pages != nil {
		w.store(w.Parts()-1, w.pages)
	}
	return w.Run, w.err
}
