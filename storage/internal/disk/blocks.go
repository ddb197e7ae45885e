package disk

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/dgraph-io/badger/v4/y"

	"skein/internal/base/wire"
)

// An uncompressed SSTable is a series of blocks, then an index, its length, a checksum and the checksum's length.
// Counts and those lengths are 32 bits, big endian. A block is:
//
//	entries          the bytes shared with the block's first key and the other bytes (16 bits each), those bytes, the value
//	offsets          one for each entry, then their count
//	checksum         the CRC-32C of all this as field 2 of a protobuf message, then that message's length
const (
	checksumTag      = 0x10
	checksumBytesMax = 1 + binary.MaxVarintLen32
	versionBytes     = 8 // end each key
)

// KeyRange is the keys from First to Last, both included. A nil bound is open.
type KeyRange struct{ First, Last []byte }

// Touches reports whether the range may hold a key with a prefix.
func (r KeyRange) Touches(prefix []byte) bool {
	startsAfter := bytes.Compare(r.First, prefix) > 0 && !bytes.HasPrefix(r.First, prefix)
	endsBefore := r.Last != nil && bytes.Compare(r.Last, prefix) < 0
	return !startsAfter && !endsBefore
}

// userKey returns a copy of a stored key without its version.
func userKey(key []byte) []byte { return bytes.Clone(y.ParseKey(key)) }

// tableEntry is a key with its version, and an encoded y.ValueStruct.
type tableEntry struct{ key, value []byte }

// readBlocks returns the entries of a table's intact blocks, and the ranges in which entries may be missing. It finds
// the blocks by their trailers, because the index may be the damaged part.
func readBlocks(data []byte) (entries []tableEntry, gaps []KeyRange) {
	var last []byte
	intactEnd, trailerEnd := 0, 0
	for end := range len(data) + 1 {
		body, sum, ok := blockTrailer(data[intactEnd:end])
		if !ok {
			continue
		}
		bodyEnd := intactEnd + len(body)
		for _, start := range []int{intactEnd, trailerEnd} {
			if start >= bodyEnd || crc32.Checksum(data[start:bodyEnd], wire.Castagnoli) != sum {
				continue
			}
			block := blockEntries(data[start:bodyEnd])
			if len(block) == 0 || bytes.Compare(y.ParseKey(block[0].key), last) < 0 {
				continue
			}
			if start != intactEnd {
				gaps = append(gaps, KeyRange{last, userKey(block[0].key)})
			}
			entries, last, intactEnd = append(entries, block...), userKey(block[len(block)-1].key), end
			break
		}
		trailerEnd = end
	}
	index, _, ok := splitChecksum(data[intactEnd:])
	if onlyIndexFollows := ok && lastNumber(index) == int64(len(index)-4); !onlyIndexFollows {
		gaps = append(gaps, KeyRange{First: last})
	}
	return entries, gaps
}

// lastNumber returns the number that ends b, which has at least four bytes.
func lastNumber(b []byte) int64 { return int64(binary.BigEndian.Uint32(b[len(b)-4:])) }

// splitChecksum returns the checksum that ends b and the bytes before it, which are at least four.
func splitChecksum(b []byte) (body []byte, sum uint32, ok bool) {
	if len(b) < 4+checksumBytesMax+4 {
		return nil, 0, false
	}
	size := lastNumber(b)
	if size < 2 || size > checksumBytesMax {
		return nil, 0, false
	}
	at := len(b) - 4 - int(size)
	value, n := binary.Uvarint(b[at+1:])
	return b[:at], uint32(value), b[at] == checksumTag && n == int(size)-1
}

// blockTrailer is splitChecksum for bytes that end like a block.
func blockTrailer(b []byte) (body []byte, sum uint32, ok bool) {
	if body, sum, ok = splitChecksum(b); !ok {
		return nil, 0, false
	}
	offsets := int64(len(body)) - 4 - 4*lastNumber(body)
	return body, sum, offsets > 0 && binary.BigEndian.Uint32(body[offsets:]) == 0
}

// blockEntries decodes a block without its checksum. It returns nil for a malformed one.
func blockEntries(block []byte) (entries []tableEntry) {
	const entryHead, valueHead = 4, 3
	if len(block) < 4 || 4*lastNumber(block) > int64(len(block)-4) {
		return nil
	}
	count := lastNumber(block)
	offsets := int64(len(block)) - 4 - 4*count
	var base []byte
	for i := range count {
		// Unlike their count, the offsets are in the machine's byte order.
		start, end := int64(binary.NativeEndian.Uint32(block[offsets+4*i:])), offsets
		if i+1 < count {
			end = int64(binary.NativeEndian.Uint32(block[offsets+4*i+4:]))
		}
		if start+entryHead > end || end > offsets {
			return nil
		}
		shared, own := int(binary.NativeEndian.Uint16(block[start:])), int(binary.NativeEndian.Uint16(block[start+2:]))
		rest := block[start+entryHead : end]
		if shared > len(base) || own+valueHead > len(rest) || shared+own <= versionBytes {
			return nil
		}
		entries = append(entries, tableEntry{append(base[:shared:shared], rest[:own]...), rest[own:]})
		base = entries[0].key
	}
	return entries
}
