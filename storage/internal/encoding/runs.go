package encoding

import (
	"math/bits"

	"skein/columnar"
	"skein/internal/base/simd"
)

// runEnds has a bit for each of some values, which is set for the last value of each run of equal ones.
type runEnds []uint64

// findRuns takes the bitmap of at least one value from the stack.
func (s *stack) findRuns(values []int64) runEnds {
	last := len(values) - 1
	ends := columnar.Values[uint64](&columnar.Vector{Data: columnar.Bytes(s.take(last/64 + 1))})
	simd.Equal(ends, last, simd.Operand[int64]{Values: values}, simd.Operand[int64]{Values: values[1:]})
	for i, repeats := range ends {
		ends[i] = ^repeats
	}
	lastBit := uint64(1) << (last % 64)
	ends[last/64] = ends[last/64]&(lastBit-1) | lastBit
	return ends
}

func (ends runEnds) count() (runs int) {
	for _, word := range ends {
		runs += bits.OnesCount64(word)
	}
	return runs
}

// split sets the length and the value of each run.
func (ends runEnds) split(values, lengths, distinct []int64) {
	run, previous := 0, -1
	for i, word := range ends {
		for ; word != 0; word &= word - 1 {
			row := 64*i + bits.TrailingZeros64(word)
			lengths[run], distinct[run] = int64(row-previous), values[row]
			run, previous = run+1, row
		}
	}
}
