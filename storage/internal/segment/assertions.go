package segment

import (
	"bytes"

	"skein/catalog"
	"skein/internal/base/invariants"
)

// assertKeyOrder checks the permutation of a new key index. The sort compares abbreviated keys, and lookups compare whole ones.
func assertKeyOrder(keys *catalog.Keys, perm []int32) {
	if !invariants.Enabled {
		return
	}
	for i := 1; i < len(perm); i++ {
		a, b := perm[i-1], perm[i]
		if order := bytes.Compare(keys.Key(int(a)), keys.Key(int(b))); order > 0 || order == 0 && a >= b {
			invariants.Violated("a key index has row %d before row %d", a, b)
		}
	}
}
