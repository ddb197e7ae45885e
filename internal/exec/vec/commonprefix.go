package vec

import (
	"encoding/binary"
	"math/bits"
)

// CommonPrefix returns the number of bytes with which both strings begin.
func CommonPrefix(a, b []byte) int {
	const block = 64
	n, at := min(len(a), len(b)), 0
	for at+8 <= n {
		if differences := binary.LittleEndian.Uint64(a[at:]) ^ binary.LittleEndian.Uint64(b[at:]); differences != 0 {
			return at + bits.TrailingZeros64(differences)/8
		}
		for at += 8; at%block == 8 && at+block <= n && string(a[at:at+block]) == string(b[at:at+block]); {
			at += block
		}
	}
	for at < n && a[at] == b[at] {
		at++
	}
	return at
}
