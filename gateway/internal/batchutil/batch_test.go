package batchutil

import (
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func TestRowWidthOfASlice(t *testing.T) {
	v := &columnar.Vector{Type: catalog.Text, Len: 3, Data: make([]byte, 1020), Offsets: []int32{0, 1000, 1010, 1020}}
	if got := RowWidth(v.Slice(1, 3)); got != 14 {
		t.Errorf("%d bytes, want 14", got)
	}
}
