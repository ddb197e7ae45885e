package urlfn

import (
	"encoding/hex"
	"unicode/utf8"
)

// unreserved marks the bytes that RFC 3986 never escapes.
var unreserved = func() (set [256]bool) {
	for c := range byte(utf8.RuneSelf) {
		set[c] = isLetter(c) || isDigit(c) || c == '-' || c == '.' || c == '_' || c == '~'
	}
	return set
}()

func encodedLength(p []byte) int {
	n := len(p)
	for _, c := range p {
		if !unreserved[c] {
			n += 2
		}
	}
	return n
}

func appendEncoded(dst, p []byte) []byte {
	const digits = "0123456789ABCDEF"
	for _, c := range p {
		if unreserved[c] {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', digits[c>>4], digits[c&15])
		}
	}
	return dst
}

// appendDecoded replaces the escapes in a text, and each + by plus. A % that begins no escape stays. An escaped byte that
// text cannot hold becomes U+FFFD, and valid is then false. The result is never longer than p.
func appendDecoded(dst, p []byte, plus byte) (_ []byte, valid bool) {
	for valid = true; ; {
		plain := before(p, '%')
		dst = append(dst, plain...)
		if plus != '+' {
			replacePlus(dst[len(dst)-len(plain):], plus)
		}
		if p = p[len(plain):]; len(p) == 0 {
			return dst, valid
		}
		r, escapes := escapedRune(p)
		switch {
		case escapes == 0:
			r = '%'
		case r == 0, r == utf8.RuneError && escapes == 1:
			r, valid = utf8.RuneError, false
		}
		dst, p = utf8.AppendRune(dst, r), p[max(3*escapes, 1):]
	}
}

func replacePlus(p []byte, by byte) {
	for i, c := range p {
		if c == '+' {
			p[i] = by
		}
	}
}

// escapedRune is utf8.DecodeRune for the escaped bytes at the start of p.
func escapedRune(p []byte) (r rune, escapes int) {
	var raw [utf8.UTFMax]byte
	n := 0
	for ; len(p) >= 3 && p[0] == '%' && !utf8.FullRune(raw[:n]); n, p = n+1, p[3:] {
		if _, err := hex.Decode(raw[n:], p[1:3]); err != nil {
			break
		}
	}
	return utf8.DecodeRune(raw[:n])
}
