package i128

import "math/bits"

// Wide is an intermediate result with a sign and a magnitude of 256 bits.
type Wide struct {
	words    [4]uint64 // least significant first
	negative bool
}

// Product returns the exact product of a and b.
func Product(a, b Int) Wide {
	x, y := a.Abs(), b.Abs()
	h00, p0 := bits.Mul64(x.Lo, y.Lo)
	h01, l01 := bits.Mul64(x.Lo, uint64(y.Hi))
	h10, l10 := bits.Mul64(uint64(x.Hi), y.Lo)
	h11, l11 := bits.Mul64(uint64(x.Hi), uint64(y.Hi))
	p1, c1 := bits.Add64(h00, l01, 0)
	p1, c2 := bits.Add64(p1, l10, 0)
	p2, c3 := bits.Add64(h01, h10, c1)
	p2, c4 := bits.Add64(p2, l11, c2)
	return Wide{[4]uint64{p0, p1, p2, h11 + c3 + c4}, (a.Hi < 0) != (b.Hi < 0)}
}

// WithCarry returns carry * 2^128 + a.
func WithCarry(a Int, carry int64) Wide {
	high := Wide{[4]uint64{2: uint64(max(carry, -carry))}, carry < 0}
	return high.Add(Product(a, From64(1)))
}

// Add returns w+v. The magnitudes must be below 2^255.
func (w Wide) Add(v Wide) Wide {
	var carry uint64
	if w.negative == v.negative {
		for i := range w.words {
			w.words[i], carry = bits.Add64(w.words[i], v.words[i], carry)
		}
		return w
	}
	for i := range w.words {
		w.words[i], carry = bits.Sub64(w.words[i], v.words[i], carry)
	}
	if carry != 0 {
		w.negative, carry = v.negative, 0
		for i := range w.words {
			w.words[i], carry = bits.Sub64(0, w.words[i], carry)
		}
	}
	return w
}

// wordDigits is the greatest power of ten that a word holds.
const wordDigits = 19

// Round returns w / 10^digits, rounded half away from zero. It reports whether that fits.
func (w Wide) Round(digits int) (Int, bool) {
	up := false
	for ; digits > 0; digits -= wordDigits {
		d := Pow10[min(digits, wordDigits)].Lo
		up = w.divide(d) >= d/2 // the last remainder has the first digit that is dropped
	}
	return w.narrow(up)
}

// Quotient returns w * 10^shift / d, rounded half away from zero. It reports whether that
// fits. d must not be zero.
func (w Wide) Quotient(shift int, d Int) (Int, bool) {
	for left := shift; left > 0; left -= wordDigits {
		if !w.multiply(Pow10[min(left, wordDigits)].Lo) {
			return Int{}, false
		}
	}
	w.negative, d = w.negative != (d.Hi < 0), d.Abs()
	var rest Int
	if d.Hi == 0 {
		rest.Lo = w.divide(d.Lo)
	} else {
		rest = w.divideLong(d)
	}
	if shift < 0 {
		return w.Round(-shift)
	}
	return w.narrow(!rest.Less(d.Sub(rest)))
}

// narrow converts w, whose magnitude grows by one if up is set. It reports whether that fits.
func (w *Wide) narrow(up bool) (Int, bool) {
	x := Int{w.words[0], int64(w.words[1])}
	fits := w.words[2]|w.words[3] == 0 && x.Hi >= 0
	if up {
		x = x.Add(From64(1))
	}
	if fits = fits && x.Hi >= 0; w.negative {
		x = x.Neg()
	}
	return x, fits
}

// multiply multiplies the magnitude and reports whether it fits.
func (w *Wide) multiply(m uint64) bool {
	var carry uint64
	for i, x := range w.words {
		hi, lo := bits.Mul64(x, m)
		w.words[i], carry = bits.Add64(lo, carry, 0)
		carry += hi
	}
	return carry == 0
}

// divide divides the magnitude and returns the remainder.
func (w *Wide) divide(d uint64) (rest uint64) {
	for i := len(w.words) - 1; i >= 0; i-- {
		if x := w.words[i]; rest == 0 && x < d {
			w.words[i], rest = 0, x
		} else {
			w.words[i], rest = bits.Div64(rest, x, d)
		}
	}
	return rest
}

// divideLong is divide for a divisor of two words. It is long division, in which the
// leading words give an estimate of each quotient word that is at most 2 too high.
func (w *Wide) divideLong(d Int) Int {
	n := uint(bits.LeadingZeros64(uint64(d.Hi)))
	d1, d0 := uint64(d.Hi)<<n|d.Lo>>(64-n), d.Lo<<n
	u := w.words
	r1, r0 := u[3]>>(64-n), u[3]<<n|u[2]>>(64-n)
	next := [3]uint64{u[0] << n, u[1]<<n | u[0]>>(64-n), u[2]<<n | u[1]>>(64-n)}
	w.words[3] = 0
	for i := 2; i >= 0; i-- {
		q := ^uint64(0)
		if r1 < d1 {
			q, _ = bits.Div64(r1, r0, d1)
		}
		h0, l0 := bits.Mul64(q, d0)
		h1, l1 := bits.Mul64(q, d1)
		middle, carry := bits.Add64(h0, l1, 0)
		x0, borrow := bits.Sub64(next[i], l0, 0)
		x1, borrow := bits.Sub64(r0, middle, borrow)
		for x2 := r1 - h1 - carry - borrow; x2 != 0; q-- { // negative
			var c uint64
			x0, c = bits.Add64(x0, d0, 0)
			x1, c = bits.Add64(x1, d1, c)
			x2 += c
		}
		w.words[i], r1, r0 = q, x1, x0
	}
	return Int{r0>>n | r1<<(64-n), int64(r1 >> n)}
}
