package ngram

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"slices"

	"skein/internal/base/wire"
)

// A page has the entries of one range of hashes:
//
//	page   pageTag | shift | entry | entry | ... | CRC-32C
//	entry  uvarint(difference from the previous hash << 2 | kind) | its blocks, by kind
//
// The hashes lack their lowest shift bits. That merges entries until the page fits its limit.
const (
	inAll     = iota // no bytes
	inOne            // the number of the block
	inSeveral        // Blocks, little endian
	kindBits  = 2
)

const pageTag = 'n'

// IsPage reports whether a stored value begins as a page does.
func IsPage(stored []byte) bool { return len(stored) > 0 && stored[0] == pageTag }

// Page returns which of a filter's pages has the hash.
func (h Hash) Page(pages int) int { return int(h&^63) * pages >> hashBits }

type entry struct {
	hash   Hash
	blocks Blocks
}

// encodePage encodes ascending entries in at most limit bytes. It changes the entries.
func encodePage(entries []entry, all Blocks, limit int) []byte {
	for shift := byte(0); ; shift++ {
		if len(entries) < limit {
			if page := appendEntries([]byte{pageTag, shift}, entries, all); len(page)+crc32.Size <= limit {
				return binary.LittleEndian.AppendUint32(page, crc32.Checksum(page, wire.Castagnoli))
			}
		}
		merged := entries[:0]
		for _, e := range entries {
			e.hash >>= 1
			if len(merged) > 0 && merged[len(merged)-1].hash == e.hash {
				merged[len(merged)-1].blocks |= e.blocks
			} else {
				merged = append(merged, e)
			}
		}
		entries = merged
	}
}

func appendEntries(page []byte, entries []entry, all Blocks) []byte {
	var previous Hash
	for _, e := range entries {
		head := uint64(e.hash-previous) << kindBits
		switch count := bits.OnesCount32(uint32(e.blocks)); {
		case 4*count > 3*bits.OnesCount32(uint32(all)): // So common an n-gram rules out too little for its bytes.
			page = binary.AppendUvarint(page, head+inAll)
		case count == 1:
			page = append(binary.AppendUvarint(page, head|inOne), byte(bits.TrailingZeros32(uint32(e.blocks))))
		default:
			page = binary.LittleEndian.AppendUint32(binary.AppendUvarint(page, head|inSeveral), uint32(e.blocks))
		}
		previous = e.hash
	}
	return page
}

// Page is a decoded page of a filter. It is immutable.
type Page struct {
	shift   byte
	entries []entry
}

// DecodePage verifies and decodes a page. It does not keep the bytes.
func DecodePage(stored []byte) (*Page, error) {
	end := len(stored) - crc32.Size
	if end < 2 || !IsPage(stored) || crc32.Checksum(stored[:end], wire.Castagnoli) != binary.LittleEndian.Uint32(stored[end:]) {
		return nil, wire.ErrChecksum
	}
	p, e := &Page{shift: stored[1], entries: make([]entry, 0, end/2)}, entry{}
	for rest := stored[2:end]; len(rest) > 0; p.entries = append(p.entries, e) {
		head, n := binary.Uvarint(rest)
		if n <= 0 {
			return nil, wire.ErrShort
		}
		e.hash, rest = e.hash+Hash(head>>kindBits), rest[n:]
		switch kind := head & (1<<kindBits - 1); {
		case kind == inAll:
			e.blocks = FirstBlocks(MaxBlocks)
		case kind == inOne && len(rest) >= 1:
			e.blocks, rest = 1<<rest[0], rest[1:]
		case kind == inSeveral && len(rest) >= 4:
			e.blocks, rest = Blocks(binary.LittleEndian.Uint32(rest)), rest[4:]
		default:
			return nil, wire.ErrShort
		}
	}
	return p, nil
}

// Size returns the bytes of memory that the page takes.
func (p *Page) Size() int64 { return int64(128 + 8*cap(p.entries)) }

// Blocks returns the blocks that may have an n-gram of the page's range.
func (p *Page) Blocks(h Hash) Blocks {
	at, found := slices.BinarySearchFunc(p.entries, h>>p.shift, func(e entry, h Hash) int { return cmp.Compare(e.hash, h) })
	if !found {
		return 0
	}
	return p.entries[at].blocks
}
