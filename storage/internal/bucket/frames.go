package bucket

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"skein/internal/base/wire"
)

// An object stores its content in frames, each of which ends with a checksum. The last frame may be short. The content
// starts with the magic, whose last byte is the version of the format.
const (
	frameBytes   = 16 << 10
	sumBytes     = 8
	contentBytes = frameBytes - sumBytes // of a full frame

	// pageBytes is the unit of requests and of the disk cache.
	pageBytes = 4 * frameBytes

	magic = "SKOB\x01"
	// Start is the offset of the first byte that the caller of a Writer writes.
	Start = len(magic)
)

// StoredSize returns the size of an object whose content ends at an offset.
func StoredSize(end int64) int64 { return end + (end+contentBytes-1)/contentBytes*sumBytes }

// Range is a range of an object's content.
type Range struct {
	Object       Object
	Offset, Size int64
}

// frames returns the stored bytes [from, to) of the frames that have the range.
func (r Range) frames() (from, to int64) {
	end := (r.Offset + r.Size + contentBytes - 1) / contentBytes
	return r.Offset / contentBytes * frameBytes, min(end*frameBytes, r.Object.Size)
}

// pages returns the numbers [first, end) of the pages that have the range.
func (r Range) pages() (first, end int64) {
	from, to := r.frames()
	return from / pageBytes, (to + pageBytes - 1) / pageBytes
}

// identity is two independent hashes of an object's name: one names its pages in the cache, and one enters its checksums.
type identity struct{ key, seed uint64 }

func identityOf(name string) identity {
	sum := sha256.Sum256([]byte(name))
	return identity{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
}

// checksum returns that of the frame at a stored offset.
func (id identity) checksum(offset int64, content []byte) uint64 {
	return xxhash.Sum64(content) ^ (id.seed + uint64(offset))
}

// verify checks whole frames that start at a stored offset.
func (id identity) verify(offset int64, stored []byte) error {
	for ; len(stored) > 0; offset += frameBytes {
		size := min(len(stored), frameBytes)
		end := size - sumBytes
		if end <= 0 || id.checksum(offset, stored[:end]) != binary.LittleEndian.Uint64(stored[end:]) {
			return fmt.Errorf("the frame at byte %d: %w", offset, wire.ErrChecksum)
		}
		stored = stored[size:]
	}
	return nil
}

// contentOf removes the checksums from whole frames, in place.
func contentOf(stored []byte) []byte {
	size := 0
	for at := 0; at < len(stored); at += frameBytes {
		content := stored[at : min(at+frameBytes, len(stored))-sumBytes]
		if at > 0 {
			copy(stored[size:], content)
		}
		size += len(content)
	}
	return stored[:size]
}
