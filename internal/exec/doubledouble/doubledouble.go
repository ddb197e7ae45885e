// Package doubledouble computes with pairs of floats, which have about 32 significant digits.
package doubledouble

import "math"

// Float is the unevaluated sum Hi + Lo, where Hi is that sum rounded.
type Float struct{ Hi, Lo float64 }

// Ln2 is the natural logarithm of 2.
var Ln2 = Float{0x1.62e42fefa39efp-1, math.Ln2 - 0x1.62e42fefa39efp-1}

// Of converts a float.
func Of(x float64) Float { return Float{Hi: x} }

// Sum returns a + b exactly.
func Sum(a, b float64) Float {
	sum := a + b
	part := sum - a
	return Float{sum, (a - (sum - part)) + (b - part)}
}

// Add returns a + b. Its error is relative to the operands, and not to the sum.
func (a Float) Add(b Float) Float {
	s := Sum(a.Hi, b.Hi)
	return Sum(s.Hi, s.Lo+a.Lo+b.Lo)
}

// Mul returns a * b.
func (a Float) Mul(b Float) Float {
	product := float64(a.Hi * b.Hi) // the conversion prevents fusing
	return Sum(product, math.FMA(a.Hi, b.Hi, -product)+a.Hi*b.Lo+a.Lo*b.Hi)
}

// Div returns a / b.
func (a Float) Div(b Float) Float {
	q := a.Hi / b.Hi
	return Sum(q, (math.FMA(-q, b.Hi, a.Hi)+a.Lo-q*b.Lo)/b.Hi)
}
