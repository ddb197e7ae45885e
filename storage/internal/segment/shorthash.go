package segment

import (
	"encoding/binary"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/hll"
)

// The constants of xxHash64.
const (
	xxPrime1 = 0x9e3779b185ebca87
	xxPrime2 = 0xc2b2ae3d27d4eb4f
	xxPrime3 = 0x165667b19e3779f9
	xxPrime4 = 0x85ebca77c2b2ae63
	xxPrime5 = 0x27d4eb2f165667c5
	// xxStripe is the length from which the hash works on four lanes.
	xxStripe = 32
)

// addStrings adds the xxHash64 of each string of a flat vector. It computes that of a short string in place, because a
// call costs more than the hash, and keeps the processor from working on several strings at once.
func addStrings(s *hll.Builder, v *columnar.Vector) {
	for row := range v.Len {
		if v.Valid != nil && v.IsNull(row) {
			continue
		}
		text := v.Data[v.Offsets[row]:v.Offsets[row+1]]
		if len(text) >= xxStripe {
			s.Add(xxhash.Sum64(text))
			continue
		}
		h := xxPrime5 + uint64(len(text))
		for ; len(text) >= 8; text = text[8:] {
			h ^= bits.RotateLeft64(binary.LittleEndian.Uint64(text)*xxPrime2, 31) * xxPrime1
			h = bits.RotateLeft64(h, 27)*xxPrime1 + xxPrime4
		}
		if len(text) >= 4 {
			h ^= uint64(binary.LittleEndian.Uint32(text)) * xxPrime1
			h, text = bits.RotateLeft64(h, 23)*xxPrime2+xxPrime3, text[4:]
		}
		for _, b := range text {
			h = bits.RotateLeft64(h^uint64(b)*xxPrime5, 11) * xxPrime1
		}
		h = (h ^ h>>33) * xxPrime2
		h = (h ^ h>>29) * xxPrime3
		s.Add(h ^ h>>32)
	}
}
