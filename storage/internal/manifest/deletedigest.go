package manifest

import (
	"crypto/sha256"
	"encoding/binary"
)

// DigestAt identifies the set of rows that were deleted at or before ts. It is all zeros for the empty set.
func (d *DeleteBitmap) DigestAt(ts uint64) (digest [sha256.Size]byte) {
	if d == nil || d.MinTS > ts {
		return digest
	}
	seesAll := d.maxTS <= ts
	if known := d.digest.Load(); known != nil && seesAll {
		return *known
	}
	var encoded []byte
	for number, page := range d.pages {
		if page == nil || page.minTS > ts {
			continue
		}
		encoded = binary.AppendUvarint(encoded, uint64(number))
		for _, word := range page.deadAt(ts) {
			encoded = binary.LittleEndian.AppendUint64(encoded, word)
		}
	}
	digest = sha256.Sum256(encoded)
	if seesAll {
		d.digest.Store(new(digest))
	}
	return digest
}
