package hashing

import (
	"bytes"
	"testing"
)

// A different key reaches the comparison only if its tag collides, which other tests seldom see.
func TestShortKeysDifferInEachByte(t *testing.T) {
	for n := range 20 {
		table := &bytesTable{arena: make([]byte, 0, 64)}
		table.add(bytes.Repeat([]byte{'a'}, n))
		for length := range 20 {
			for changed := range 21 {
				k := &KeyEncoder{data: bytes.Repeat([]byte{'a'}, 32), starts: []int32{0}, ends: []int32{int32(length)}}
				k.data[changed] = 'b'
				k.n, k.hashes, k.seed = 1, make([]uint64, 1), NewSeed()
				k.hashBytes()
				if got, want := table.sameShortKeys(k, []int32{0}, []int32{0}) == 1, n < 16 && length == n && changed >= n; got != want {
					t.Errorf("%d and %d bytes, with a change at %d: same is %t", n, length, changed, got)
				}
			}
		}
	}
}
