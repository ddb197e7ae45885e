package simd

// The kernel is Keiser and Lemire's lookup algorithm. Almost every error of UTF-8 shows in the first twelve bits of two
// adjacent bytes. A table for each four of those bits lists the errors that they allow, and an error is real if all
// three tables list it.
const (
	tooShort     = 1 << 0 // a lead byte without a continuation
	tooLong      = 1 << 1 // a continuation after ASCII
	overlong3    = 1 << 2
	tooLarge     = 1 << 3 // above U+10FFFF, with a second byte from 0x90
	surrogate    = 1 << 4
	overlong2    = 1 << 5
	badFour      = 1 << 6 // overlong or too large, with a second byte below 0x90
	continuedTwo = 1 << 7 // two continuations, which the third and fourth byte of a character must be

	anyLowBits   = tooShort | tooLong | continuedTwo
	beyondF4     = anyLowBits | tooLarge | badFour
	continuation = tooLong | overlong2 | continuedTwo
)

// utf8Errors has the tables for the high and the low bits of the first byte, and for the high bits of the second.
var utf8Errors = [3][16]byte{{
	tooLong, tooLong, tooLong, tooLong, tooLong, tooLong, tooLong, tooLong,
	continuedTwo, continuedTwo, continuedTwo, continuedTwo,
	tooShort | overlong2, tooShort, tooShort | overlong3 | surrogate, tooShort | tooLarge | badFour,
}, {
	anyLowBits | overlong2 | overlong3 | badFour, anyLowBits | overlong2, anyLowBits, anyLowBits, anyLowBits | tooLarge,
	beyondF4, beyondF4, beyondF4, beyondF4, beyondF4, beyondF4, beyondF4, beyondF4, beyondF4 | surrogate, beyondF4, beyondF4,
}, {
	tooShort, tooShort, tooShort, tooShort, tooShort, tooShort, tooShort, tooShort,
	continuation | overlong3 | badFour, continuation | overlong3 | tooLarge,
	continuation | surrogate | tooLarge, continuation | surrogate | tooLarge,
	tooShort, tooShort, tooShort, tooShort,
}}

const (
	utf8Step     = 32
	utf8Lookback = 3 // bytes that the kernel reads before its first
)

//go:noescape
func validUTF8AVX2(text *byte, steps int, errors *[3][16]byte) bool

// validUTF8Vector reports with ok whether it has checked the text.
func validUTF8Vector(text []byte) (valid, ok bool) {
	if !enabled || len(text) < 2*utf8Step {
		return false, false
	}
	// Both ends are checked in copies with zeros around them. Those also show a last character that is cut off.
	var head, tail [utf8Lookback + utf8Step]byte
	end := len(text) &^ (utf8Step - 1)
	copy(head[utf8Lookback:], text)
	copy(tail[:], text[end-utf8Lookback:])
	valid = validUTF8AVX2(&head[utf8Lookback], 1, &utf8Errors) && validUTF8AVX2(&tail[utf8Lookback], 1, &utf8Errors)
	for at := utf8Step; valid && at < end; at += maxSearch {
		valid = validUTF8AVX2(&text[at], min(end-at, maxSearch)/utf8Step, &utf8Errors)
	}
	return valid, true
}
