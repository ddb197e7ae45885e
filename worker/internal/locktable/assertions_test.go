package locktable

import (
	"testing"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/internal/base/invariants/invariantstest"
)

func TestAssertionOfExclusiveLocksFires(t *testing.T) {
	invariantstest.Expect(t, "b and a hold one row", func() {
		locks := New(time.Now, func() uint64 { return 1 })
		locks.Try(&Request{Owner: "a", Tablet: 1, Rows: *roaring64.BitmapOf(7)})
		locks.holding(1, "b").add(&Request{Rows: *roaring64.BitmapOf(7)}) // a grant without the check
		locks.Try(&Request{Owner: "b", Tablet: 1, Rows: *roaring64.BitmapOf(8)})
	})
}
