package sortmerge

import (
	"slices"
	"testing"
)

func TestCut(t *testing.T) {
	var rows []Row
	for window, n := range []int{1, 2, 25, 1, 4, 3, 3, 3} {
		rows = append(rows, slices.Repeat([]Row{{Window: int64(window - 2)}}, n)...)
	}
	var got []int
	for _, member := range Cut(rows, 4, 10) {
		got = append(got, len(member))
	}
	if want := []int{3, 10, 10, 5, 1, 4, 6, 3}; !slices.Equal(got, want) {
		t.Errorf("members of %v rows, want %v", got, want)
	}
}
