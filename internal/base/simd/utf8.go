package simd

import "unicode/utf8"

// ValidUTF8 is utf8.Valid, and several times faster for text that is not ASCII.
func ValidUTF8(text []byte) bool {
	if valid, ok := validUTF8Vector(text); ok {
		return valid
	}
	return utf8.Valid(text)
}
