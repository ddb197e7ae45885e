package kernel

import (
	"errors"
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// Arithmetic with constants that ends in a rounding, such as floor((x - 3600) / 86400), has wide intermediate results, but
// equals one division of 64-bit integers. This file finds that division, and the values for which the two are equal.

// StepOp is the operation of a Step on a value x and a constant c.
type StepOp uint8

// The operations: a cast of x, x + c, c - x, x * c and x / c.
const (
	StepCast StepOp = iota
	StepAdd
	StepSubtractFrom
	StepMultiply
	StepDivide
)

// Step is one operation with a finite constant.
type Step struct {
	Op       StepOp
	Constant numeric.Value
	// Result is a physical decimal type, or numeric without a precision.
	Result arrow.DataType
}

// ErrNotFused is the error of a RoundSteps kernel for a batch that it cannot compute.
var ErrNotFused = errors.New("the steps must be computed one by one")

// RoundSteps returns the kernel that applies steps to an exact number, and rounds the result to a BIGINT. Only the last
// step may divide. The kernel fails with ErrNotFused if a step might overflow, or if its own rounding might change the result.
func RoundSteps(steps []Step, mode RoundMode) Func {
	var known *fusedSteps
	var refused struct { // the least magnitude for which fuse has failed
		scale int
		bound int64
	}
	return scaledKernel(func(a, _ numericvec.Scaled, out []int64) bool {
		if known == nil || known.scale != a.Scale || known.bound < a.Bound {
			if refused.bound > 0 && refused.scale == a.Scale && refused.bound <= a.Bound {
				return false
			}
			fused := fuse(steps, mode, a.Scale, a.Bound)
			if fused == nil {
				refused.scale, refused.bound = a.Scale, a.Bound
				return false
			}
			known = fused
		}
		known.apply(a, out)
		return true
	}, func(*Frame) error { return ErrNotFused })
}

// fusedSteps computes (x*factor + offset) / divisor, for the coefficients x of one scale up to a magnitude.
type fusedSteps struct {
	scale          int
	bound          int64
	factor, offset int64
	division       roundedDivision
}

func (s *fusedSteps) apply(a numericvec.Scaled, out []int64) {
	factor, offset, division := s.factor, s.offset-a.Bias*s.factor, s.division // exact modulo 2^64
	quotient := func(x int64) int64 { return division.short(x*factor + offset) }
	for from, piece := 0, threshold.PeriodRows.Int(); from < len(out); from += piece {
		results := out[from:min(from+piece, len(out))]
		values := a.Values[from:][:len(results)]
		// The quotient is monotonic, and neighbouring times often lie in one bucket.
		results[0] = quotient(values[0])
		if results[0] == quotient(values[len(values)-1]) {
			if least, most := simd.MinMax(values); quotient(least) == quotient(most) {
				Repeat(results, 1)
				continue
			}
		}
		for i, x := range values {
			results[i] = division.short(x*factor + offset)
		}
	}
}

// line is the value x*slope + offset of a coefficient x. The slope has the scale of that value.
type line struct{ slope, offset numeric.Value }

// largest bounds the magnitude of the values.
func (l line) largest(bound int64) numeric.Value {
	return l.slope.Abs().Times(numeric.FromInt64(bound, 0)).Plus(l.offset.Abs())
}

// after returns the exact result of a step that does not divide.
func (l line) after(s Step) line {
	c := s.Constant
	switch s.Op {
	case StepAdd:
		l.offset = l.offset.Plus(c)
	case StepSubtractFrom:
		l = line{l.slope.Neg(), c.Plus(l.offset.Neg())}
	case StepMultiply:
		l = line{l.slope.Times(c), l.offset.Times(c)}
	}
	return l.at(max(l.slope.Scale(), l.offset.Scale()))
}

// at appends zeros.
func (l line) at(scale int) line {
	return line{l.slope.Round(scale, numeric.Truncate), l.offset.Round(scale, numeric.Truncate)}
}

// maxFusedDigits bounds the places and the whole digits of a numeric step. It is far from the limits of that type.
const maxFusedDigits = 38

// holds reports whether the type of a step holds a value's digits before the point.
func (s Step) holds(v numeric.Value) bool {
	whole := maxFusedDigits
	if precision, scale, fixed := DecimalParts(s.Result); fixed {
		whole = precision - scale
	}
	return v.Digits()-v.Scale() <= whole
}

// fuse returns nil if the steps have no equal integer division for coefficients up to a magnitude.
func fuse(steps []Step, mode RoundMode, scale int, bound int64) *fusedSteps {
	l := line{slope: numeric.FromInt64(1, scale)}.at(scale)
	divisor, places := numeric.FromInt64(1, 0), maxFusedDigits
	for _, s := range steps {
		_, resultScale, fixed := DecimalParts(s.Result)
		if s.Op == StepDivide {
			largest := l.largest(bound)
			if divisor, places = s.Constant, resultScale; !fixed {
				places = numeric.QuotientScale(largest, divisor) // Smaller dividends get at least as many.
			}
			if divisor.IsZero() || !s.holds(largest.DivAt(divisor, places)) {
				return nil
			}
			break
		}
		if l = l.after(s); !fixed {
			resultScale = min(l.slope.Scale(), maxFusedDigits)
		}
		if resultScale < l.slope.Scale() || !s.holds(l.largest(bound)) {
			return nil
		}
		l = l.at(resultScale)
	}
	factor, offset, d := lowestTerms(l.slope, l.offset, divisor)
	// A multiple of 1/d is an integer or a half, or else at least 1/2d away from those. Rounding the quotient to more
	// places than d has digits moves it by less.
	keepsSide := d.Cmp(numeric.Pow10(places)) < 0
	largest := line{numeric.FromBig(factor, 0), numeric.FromBig(offset, 0)}.largest(max(bound, 1))
	limit := big.NewInt(i128.Pow10Int64[18])
	if !keepsSide || d.Cmp(limit) >= 0 || largest.Big().Cmp(limit) >= 0 {
		return nil
	}
	return &fusedSteps{scale, bound, factor.Int64(), offset.Int64(), newRoundedDivision(d.Uint64(), mode)}
}

// lowestTerms returns the smallest integers with the ratios of three numbers. The last is not zero, and becomes positive.
func lowestTerms(a, b, c numeric.Value) (x, y, z *big.Int) {
	scale := max(a.Scale(), b.Scale(), c.Scale())
	whole := func(v numeric.Value) *big.Int { return v.Round(scale, numeric.Truncate).Big() }
	x, y, z = whole(a), whole(b), whole(c)
	common := new(big.Int).GCD(nil, nil, x, y)
	common.GCD(nil, nil, common, z)
	if z.Sign() < 0 {
		common.Neg(common)
	}
	return new(big.Int).Quo(x, common), new(big.Int).Quo(y, common), new(big.Int).Quo(z, common)
}
