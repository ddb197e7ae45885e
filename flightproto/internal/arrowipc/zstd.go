package arrowipc

import "encoding/binary"

// Where things stand in the Zstandard format (RFC 8878).
const (
	zstdFrame, zstdSkipped = 0xfd2fb528, 0x184d2a50 // the latter but for four bits
	zstdSingle, zstdSummed = 1 << 5, 1 << 2
	zstdRepeated           = 1 // a kind of block
)

// zstdWindow is the largest memory that a decoder takes for one of the frames in some
// bytes, because their heads say so. What comes behind damage is not decoded.
func zstdWindow(b []byte) (most uint64) {
	for len(b) >= 8 {
		magic := binary.LittleEndian.Uint32(b)
		if magic&^15 == zstdSkipped {
			b = behind(b[8:], int(binary.LittleEndian.Uint32(b[4:])))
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
		b = behind(b, [...]int{0, 1, 2, 4}[head&3]) // the number of a dictionary
		size := [...]int{0, 2, 4, 8}[head>>6]       // of the content's size
		if single {
			size = max(size, 1)
			var content [8]byte
			copy(content[:size], b)
			window = binary.LittleEndian.Uint64(content[:])
		}
		most = max(most, window)
		b = behindBlocks(behind(b, size))
		if head&zstdSummed != 0 {
			b = behind(b, 4)
		}
	}
	return most
}

// behindBlocks is what follows the blocks of a frame.
func behindBlocks(b []byte) []byte {
	for len(b) >= 3 {
		block := int(b[0]) | int(b[1])<<8 | int(b[2])<<16
		size := block >> 3
		if block>>1&3 == zstdRepeated {
			size = 1
		}
		b = behind(b[3:], size)
		if block&1 != 0 { // the last one
			return b
		}
	}
	return nil
}

// behind is what follows n bytes, nil if there are fewer.
func behind(b []byte, n int) []byte {
	if n > len(b) {
		return nil
	}
	return b[n:]
}
