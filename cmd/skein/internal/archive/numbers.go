package archive

import "math/bits"

// numbers is a set of record numbers that takes about a bit for each.
type numbers map[int64]uint64

func (s numbers) add(n int64)      { s[n/64] |= 1 << (n % 64) }
func (s numbers) has(n int64) bool { return s[n/64]&(1<<(n%64)) != 0 }

// below returns the greatest member that is less than n, or 0.
func (s numbers) below(n int64) (greatest int64) {
	for word, members := range s {
		if word == n/64 {
			members &= 1<<(n%64) - 1
		}
		if word <= n/64 && members != 0 {
			greatest = max(greatest, word*64+int64(bits.Len64(members))-1)
		}
	}
	return greatest
}
