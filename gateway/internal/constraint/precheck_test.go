package constraint

import (
	"testing"

	"skein/catalog"
)

func TestPrecheckCoversNoRowOfARecoveredOrNewTablet(t *testing.T) {
	checked := Prechecked{1: {generation: 1, end: 50}, 2: {generation: 1, end: 60}}
	ranges := checked.in(&catalog.Table{Tablets: []catalog.Tablet{{ID: 1, Generation: 1}, {ID: 2, Generation: 2}, {ID: 3}}})
	for i, want := range []uint64{50, 0, 0} {
		if ranges[i].GetTabletId() != uint64(i+1) || ranges[i].GetEndRow() != want {
			t.Errorf("%v, want the end %d", ranges[i], want)
		}
	}
}
