package cowtree

import (
	"cmp"
	"maps"
	"slices"
	"testing"
)

func TestCopiesAreIndependent(t *testing.T) {
	const items = 100 // enough for three levels of nodes
	numbers, squares := NewSet(cmp.Less[int], 2), NewMap[int, int](2)
	for i := range items {
		numbers.Set(i)
		squares.Set(i, i*i)
	}
	fewerNumbers, fewerSquares := numbers.Copy(), squares.Copy()
	for i := range items - 3 {
		fewerNumbers.Delete(i)
		fewerSquares.Delete(i)
	}
	if square, _ := squares.Get(7); square != 49 || numbers.Len() != items || squares.Len() != items {
		t.Errorf("the originals have %d and %d items, and 7 maps to %d", numbers.Len(), squares.Len(), square)
	}
	if got := slices.Collect(func(yield func(int) bool) { fewerNumbers.Ascend(98, yield) }); !slices.Equal(got, []int{98, 99}) {
		t.Errorf("from 98 on, the copy of the set has %v", got)
	}
	if got := maps.Collect(fewerSquares.Scan); !maps.Equal(got, map[int]int{97: 9409, 98: 9604, 99: 9801}) {
		t.Errorf("the copy of the map has %v", got)
	}
}
