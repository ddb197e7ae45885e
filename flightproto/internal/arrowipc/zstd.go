package arrowipc

import "encoding/binary"

// Constants of the Zstandard format (RFC 8878).
const (
	zstdFrame, zstdSkipped = 0xfd2fb528, 0x184d2a50 // magic numbers; a skippable frame's low four bits vary
	zstdSingle, zstdSummed = 1 << 5, 1 << 2
	zstdRepeated           = 1 // a kind of block
)

// zstdWindow returns the largest window that the frame headers in b make a decoder allocate. It stops at damaged data,
// as a decoder does.
func zstdWindow(b []byte) (most uint64) {
	for len(b) >= 8 {
		magic := binary.LittleEndian.Uint32(b)
		if magic&^15 == zstdSkipped {
			b = skipBytes(b[8:], int(binary.LittleEndian.Uint32(b[4:])))
			continue
		}
		if magic != zstdFrame {
			break
		}
		head, window := b[4], uint64(0)
		b = b[5:]
		single := head&zstdSingle != 0
		if !single {
			window = 1 << (10 + b[0]>>3)
			window += window / 8 * uint64(b[0]&7)
			b = b[1:]
		}
		b = skipBytes(b, [...]int{0, 1, 2, 4}[head&3]) // the number of a dictionary
		size := [...]int{0, 2, 4, 8}[head>>6]          // of the content's size
		if single {
			size = max(size, 1)
			var content [8]byte
			copy(content[:size], b)
			window = binary.LittleEndian.Uint64(content[:])
		}
		most = max(most, window)
		b = skipBlocks(skipBytes(b, size))
		if head&zstdSummed != 0 {
			b = skipBytes(b, 4)
		}
	}
	return most
}

// skipBlocks returns the bytes after the blocks of a frame.
func skipBlocks(b []byte) []byte {
	for len(b) >= 3 {
		block := int(b[0]) | int(b[1])<<8 | int(b[2])<<16
		size := block >> 3
		if block>>1&3 == zstdRepeated {
			size = 1
		}
		b = skipBytes(b[3:], size)
		if block&1 != 0 { // the last one
			return b
		}
	}
	return nil
}

// skipBytes returns b without its first n bytes, or nil if it is shorter.
func skipBytes(b []byte, n int) []byte {
	if n > len(b) {
		return nil
	}
	return b[n:]
}
