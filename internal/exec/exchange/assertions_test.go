package exchange

import (
	"testing"

	"skein/internal/base/invariants/invariantstest"
)

func TestAssertionOfReleasedBatchesFires(t *testing.T) {
	invariantstest.Expect(t, "released more often than it was sent", new(ownedBatch).release)
}
