package aggregate

import (
	"math"
	"math/bits"
)

const (
	digitBits = 32
	digitMask = 1<<digitBits - 1
	// floatDigits covers the 2,098 bit positions of a float64.
	floatDigits = 66
	// leastExponent is that of the smallest positive float64.
	leastExponent = -1074
)

// superaccumulator is the exact sum of fewer than 2^31 floats, from which a value can be removed again. It is a
// fixed-point number whose digits keep their carries. The zero value is an empty sum.
type superaccumulator struct {
	digits   [floatDigits]int64
	from, to int // the digits that have been used
	// The counts of the values that are not finite. A NaN counts as both.
	above, below int64
}

// add adds x, or removes it if count is -1.
func (s *superaccumulator) add(x float64, count int64) {
	if !isFinite(x) {
		if !math.IsInf(x, -1) {
			s.above += count
		}
		if !math.IsInf(x, 1) {
			s.below += count
		}
		return
	}
	if x == 0 {
		return
	} else if x < 0 {
		count = -count
	}
	word := math.Float64bits(x)
	mantissa, position := word&(1<<52-1), int(word>>52&0x7ff)
	if position > 0 { // a normal number
		mantissa, position = mantissa|1<<52, position-1
	}
	at, shift := position/digitBits, position%digitBits
	high := mantissa >> (digitBits - shift)
	s.digits[at] += count * int64(mantissa<<shift&digitMask)
	s.digits[at+1] += count * int64(high&digitMask)
	s.digits[at+2] += count * int64(high>>digitBits)
	if s.to == 0 {
		s.from = at
	}
	s.from, s.to = min(s.from, at), max(s.to, at+3)
}

// rounded returns the float that is nearest to the sum.
func (s *superaccumulator) rounded() float64 {
	switch {
	case s.above > 0 && s.below > 0:
		return math.NaN()
	case s.above > 0:
		return math.Inf(1)
	case s.below > 0:
		return math.Inf(-1)
	}
	if x, ok := s.magnitude(1); ok {
		return x
	}
	x, _ := s.magnitude(-1)
	return -x
}

// magnitude rounds the sum times a sign. It reports false if that is negative.
func (s *superaccumulator) magnitude(sign int64) (float64, bool) {
	const below = 2 // zeros before the lowest digit, so that any digit has two predecessors
	var carried [below + floatDigits + 1]uint32
	carry := int64(0)
	for i := s.from; i < s.to; i++ {
		carry += sign * s.digits[i]
		carried[below+i], carry = uint32(carry), carry>>digitBits
	}
	if carry < 0 {
		return 0, false
	}
	top := below + s.to
	for carried[top] = uint32(carry); carried[top] == 0; top-- {
		if top == below+s.from {
			return 0, true
		}
	}
	// The conversion rounds the first 64 bits. Their last one says whether any further bit is set.
	zeros := bits.LeadingZeros32(carried[top])
	third := uint64(carried[top-2]) << zeros
	first, rest := (uint64(carried[top])<<digitBits|uint64(carried[top-1]))<<zeros|third>>digitBits, uint32(third)
	for i := below + s.from; i < top-2; i++ {
		rest |= carried[i]
	}
	return math.Ldexp(float64(first|uint64(min(rest, 1))), (top-1-below)*digitBits-zeros+leastExponent), true
}
