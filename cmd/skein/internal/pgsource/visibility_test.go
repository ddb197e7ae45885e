package pgsource

import (
	"math"
	"testing"
)

func TestVisibilityAcrossWraparound(t *testing.T) {
	v := Visibility{next: 1<<32 + 10, running: []int64{1<<32 - 2, 1<<32 + 5}}
	for xid, want := range map[uint32]bool{math.MaxUint32: true, math.MaxUint32 - 1: false, 4: true, 5: false, 9: true, 10: false, 11: false} {
		if v.Sees(xid) != want {
			t.Errorf("Sees(%d) is not %v", xid, want)
		}
	}
}
