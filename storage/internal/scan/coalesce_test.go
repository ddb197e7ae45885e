package scan

import (
	"bytes"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func TestCoalescedBatchesAreBounded(t *testing.T) {
	for width, want := range map[int][]int{1: {columnar.BatchRows, 1}, coalescedBytes / 2: {2, 2, 1}} {
		value, rows := bytes.Repeat([]byte("x"), width), 0
		for _, n := range want {
			rows += n
		}
		var c coalescer
		for _, n := range []int{1, rows - 1} {
			c.add(&columnar.Batch{Len: n, Cols: []*columnar.Vector{columnar.NewConst(catalog.Text, value, n)}})
		}
		var got []int
		for range want {
			b, err := c.fill()
			if b == nil {
				b = c.finish()
			}
			if err != nil || b == nil || !bytes.Equal(b.Cols[0].BytesAt(b.Len-1), value) {
				t.Fatalf("values of %d bytes: a wrong batch after %v: %v", width, got, err)
			}
			got = append(got, b.Len)
		}
		if !slices.Equal(got, want) || c.finish() != nil {
			t.Errorf("values of %d bytes: batches of %v rows, want %v", width, got, want)
		}
	}
}
