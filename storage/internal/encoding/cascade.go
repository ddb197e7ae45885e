package encoding

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
)

// A cascade stores integers by a method whose own integers are cascades again. Timestamps may thus become multiples of a
// millisecond, those their differences, and those runs. It starts with the method's byte, and its length comes from outside.
// Single numbers are varints. All arithmetic wraps around at 64 bits.
type method byte

const (
	byPacking     method = 0 // AppendPacked
	bySequence    method = 1 // first value, step
	byFactor      method = 2 // base, factor, cascade of (value - base) / factor
	byDifferences method = 3 // every anchorRows-th value less the one before, cascade of each value less the one before
	byRuns        method = 4 // count, cascade of lengths, cascade of values
	byExceptions  method = 5 // count, cascade with a neighbour for each exception, cascade of their rows, cascade of their values
)

const (
	// maxDepth is the most methods above packed integers or a sequence.
	maxDepth = 4
	// anchorRows bounds the differences that a read of one row adds up.
	anchorRows = 512
	// cascadeSample is how many values show a common factor or the usual range.
	cascadeSample = 48
)

// stack lends integers to nested calls. The zero value is ready.
type stack struct {
	words []int64
	used  int
}

// take returns n integers of unspecified values, which are valid until a release of an earlier s.used.
func (s *stack) take(n int) []int64 {
	const maxKept = 1 << 18
	if s.used+n > maxKept {
		return make([]int64, n)
	}
	s.used += n
	if s.used > len(s.words) {
		s.words = make([]int64, min(2*s.used, maxKept))
	}
	return s.words[s.used-n : s.used : s.used]
}

// takeInt32 is take for narrower integers.
func (s *stack) takeInt32(n int) []int32 {
	return columnar.Values[int32](&columnar.Vector{Data: columnar.Bytes(s.take(n/2 + 1))})[:n]
}

func (s *stack) release(used int) { s.used = used }

// appendCascade appends the cascade of at least one value. It takes the first method whose estimate pays.
func (s *stack) appendCascade(dst []byte, values []int64, depth int) []byte {
	if step, ok := stepOf(values); ok {
		return binary.AppendVarint(binary.AppendVarint(append(dst, byte(bySequence)), values[0]), step)
	}
	if depth == maxDepth || len(values) < threshold.CascadedValues.Int() {
		return AppendPacked(append(dst, byte(byPacking)), values)
	}
	defer s.release(s.used)
	n, packed := len(values), packedBits(values)
	ends := s.findRuns(values)
	if runs := ends.count(); saves(runs*(packed/n+bits.Len(uint(n/runs))+2), packed, 40) {
		return s.appendRuns(dst, values, ends, depth+1)
	}
	derived := s.take(n)
	if base, factor, ok := divide(derived, values); ok {
		return s.appendCascade(binary.AppendVarint(binary.AppendVarint(append(dst, byte(byFactor)), base), factor), derived, depth+1)
	}
	for i, v := range values[1:] {
		derived[i+1] = v - values[i]
	}
	derived[0] = derived[1] // The first difference is not used, and must not widen its frame.
	usual := usualRangeOf(values)
	if saves(min(packedBits(derived), usualRangeOf(derived).bits), min(packed, usual.bits), 15) {
		dst = append(dst, byte(byDifferences))
		for row, last := 0, int64(0); row < n; row, last = row+anchorRows, values[row] {
			dst = binary.AppendVarint(dst, values[row]-last)
		}
		return s.appendCascade(dst, derived, depth+1)
	}
	if saves(usual.bits, packed, 25) {
		if out, ok := s.appendExceptions(dst, values, usual, depth+1); ok && saves(8*(len(out)-len(dst)), packed, 15) {
			return out
		}
	}
	return AppendPacked(append(dst, byte(byPacking)), values)
}

// stepOf returns the difference between neighbours, if it is always the same.
func stepOf(values []int64) (step int64, ok bool) {
	step = values[min(1, len(values)-1)] - values[0]
	for i, v := range values[1:] {
		if v-values[i] != step {
			return 0, false
		}
	}
	return step, true
}

// packedBits returns the size of the frames that AppendPacked would write.
func packedBits[T packable](values []T) (total int) {
	for values := range slices.Chunk(values, FrameRows) {
		_, width := frame(values)
		total += len(values) * int(width)
	}
	return total
}

func (s *stack) appendRuns(dst []byte, values []int64, ends runEnds, depth int) []byte {
	runs := ends.count()
	lengths, distinct := s.take(runs), s.take(runs)
	ends.split(values, lengths, distinct)
	dst = binary.AppendVarint(append(dst, byte(byRuns)), int64(runs))
	return s.appendCascade(s.appendCascade(dst, lengths, depth), distinct, depth)
}

// sampleRow returns the row of the i-th value of a sample. The multiples of the golden ratio follow no period of the values.
func sampleRow(i, rows int) int {
	row, _ := bits.Mul64(uint64(i)*0x9e3779b97f4a7c15, uint64(rows))
	return int(row)
}

// divide sets the quotients of byFactor, if all values have the common factor of a sample.
func divide(quotients, values []int64) (base, factor int64, ok bool) {
	const leastFactor = 4
	base, top := simd.MinMax(values)
	gcd := uint64(top - base)
	for i := 0; i < cascadeSample && gcd >= leastFactor; i++ {
		for rest := uint64(values[sampleRow(i, len(values))]-base) % gcd; rest != 0; {
			gcd, rest = rest, gcd%rest
		}
	}
	if gcd < leastFactor {
		return 0, 0, false
	}
	// An exact division is a product with the inverse modulo 2^64, which Newton's method finds. Any remainder makes the
	// result larger than all quotients.
	shift := bits.TrailingZeros64(gcd)
	odd, inverse, most := gcd>>shift, gcd>>shift, math.MaxUint64/gcd
	for range 5 {
		inverse *= 2 - odd*inverse
	}
	for i, v := range values {
		quotient := bits.RotateLeft64(uint64(v-base)*inverse, -shift)
		if quotient > most {
			return 0, 0, false
		}
		quotients[i] = int64(quotient)
	}
	return base, int64(gcd), true
}

// usualRange holds all values but a few exceptions.
type usualRange struct {
	low    int64
	span   uint64
	member int64 // one of the values in it
	bits   int   // estimated size of all values, with the exceptions
}

// usualRangeOf returns the range that stores a sample in the fewest bits.
func usualRangeOf(values []int64) usualRange {
	const rowBits = 10 // of an exception
	var sample [cascadeSample]int64
	for i := range sample {
		sample[i] = values[sampleRow(i, len(values))]
	}
	slices.Sort(sample[:])
	exception := bits.Len64(uint64(sample[len(sample)-1]-sample[0])) + rowBits
	best := usualRange{bits: math.MaxInt}
	for outside := range len(sample) / 5 {
		for first, low := range sample[:outside+1] {
			span := uint64(sample[first+len(sample)-1-outside] - low)
			if size := bits.Len64(span)*len(sample) + outside*exception; size < best.bits {
				room := uint64(1)<<bits.Len64(span) - 1
				best = usualRange{low - int64((room-span)/2), room, low, size}
			}
		}
	}
	best.bits = best.bits * len(values) / len(sample)
	return best
}

// appendExceptions reports false if there are none.
func (s *stack) appendExceptions(dst []byte, values []int64, usual usualRange, depth int) ([]byte, bool) {
	rest, rows, exceptions := s.take(len(values)), s.take(len(values))[:0], s.take(len(values))[:0]
	last := usual.member
	for i, v := range values {
		if uint64(v-usual.low) <= usual.span {
			last = v
		} else {
			rows, exceptions = append(rows, int64(i)), append(exceptions, v)
		}
		rest[i] = last
	}
	if len(rows) == 0 {
		return dst, false
	}
	dst = s.appendCascade(binary.AppendVarint(append(dst, byte(byExceptions)), int64(len(rows))), rest, depth)
	return s.appendCascade(s.appendCascade(dst, rows, depth), exceptions, depth), true
}
