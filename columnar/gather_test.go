package columnar

import (
	"bytes"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
)

// Each length meets each distance from the ends of both buffers.
func TestGatherStringsOfAllLengths(t *testing.T) {
	const longest = 34
	text := make([]byte, 1+2*longest)
	for i := range text {
		text[i] = byte(i + 1)
	}
	for first := range int32(longest + 1) {
		for second := range int32(longest + 1) {
			end := 1 + first + second
			v := &Vector{Type: arrow.BinaryTypes.String, Len: 2, Offsets: []int32{1, 1 + first, end}, Data: text[:end:end]}
			for _, sel := range [][]int32{{}, {0}, {1}, {0, 1}, {1, 0}, {0, 0, 1, 1, 0}} {
				want, offsets := []byte{}, []int32{0}
				for _, row := range sel {
					want = append(want, text[v.Offsets[row]:v.Offsets[row+1]]...)
					offsets = append(offsets, int32(len(want)))
				}
				for _, spare := range []int{0, 32} {
					got, buffer := &Vector{}, make([]byte, len(want)+spare)
					gatherStrings(got, v, sel, &Vector{Data: buffer})
					if !bytes.Equal(got.Data, want) || !slices.Equal(got.Offsets, offsets) {
						t.Fatalf("rows %v of lengths %d and %d are %v at %v", sel, first, second, got.Data, got.Offsets)
					}
					if !bytes.Equal(buffer[len(want):], make([]byte, spare)) {
						t.Fatalf("rows %v of lengths %d and %d change bytes beyond the result", sel, first, second)
					}
				}
			}
		}
	}
}
