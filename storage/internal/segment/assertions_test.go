package segment

import (
	"testing"

	"skein/catalog"
	"skein/internal/base/invariants/invariantstest"
)

func TestAssertionOfKeyOrderFires(t *testing.T) {
	invariantstest.Expect(t, "row 0 before row 0", func() { assertKeyOrder(catalog.KeysOf([]byte("key")), []int32{0, 0}) })
}
