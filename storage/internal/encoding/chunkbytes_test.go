package encoding

import (
	"bytes"
	"slices"
	"testing"
)

func TestWholeJoinsThePieces(t *testing.T) {
	for _, size := range []int{1, 9000, 20, 50000, maxPooledJoin + 1} {
		want := bytes.Repeat([]byte{byte(size), 1, 2, 3, 4, 5, 6}, size/7+1)[:size]
		var b Buffer
		for piece := range slices.Chunk(want, size/3+1) {
			b.Add(piece)
		}
		equal := false
		if err := b.Whole(func(got []byte) error { equal = bytes.Equal(got, want); return nil }); err != nil || !equal {
			t.Errorf("%d bytes: equal %t, error %v", size, equal, err)
		}
	}
}
