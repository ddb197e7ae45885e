package kernel

import (
	"encoding/binary"
	"math"
	"unicode"
	"unicode/utf8"
)

// Indexes, keys and generated columns store the results of lower and upper, so a new version of Go must not change them. ToLower and
// ToUpper keep to Unicode 15. laterCases has the letters that have gained another case since, up to the version that a test names.
var laterCases = &unicode.RangeTable{
	R16: []unicode.Range16{
		{Lo: 0x019b, Hi: 0x019b, Stride: 1},
		{Lo: 0x0264, Hi: 0x0264, Stride: 1},
		{Lo: 0x1c89, Hi: 0x1c8a, Stride: 1},
		{Lo: 0xa7cb, Hi: 0xa7cf, Stride: 1},
		{Lo: 0xa7d2, Hi: 0xa7d5, Stride: 1},
		{Lo: 0xa7da, Hi: 0xa7dc, Stride: 1},
	},
	R32: []unicode.Range32{
		{Lo: 0x10d50, Hi: 0x10d85, Stride: 1},
		{Lo: 0x16ea0, Hi: 0x16ed3, Stride: 1},
	},
}

// ToLower returns the lower case of a letter in Unicode 15.
func ToLower(r rune) rune { return unlessLater(r, unicode.ToLower(r)) }

// ToUpper returns the upper case of a letter in Unicode 15.
func ToUpper(r rune) rune { return unlessLater(r, unicode.ToUpper(r)) }

func unlessLater(r, changed rune) rune {
	if r > unicode.MaxLatin1 && changed != r && unicode.Is(laterCases, r) {
		return r
	}
	return changed
}

// AppendLower appends p in lower case.
func AppendLower(dst, p []byte) []byte { return appendInCase(dst, p, 'A', ToLower) }

// AppendUpper appends p in upper case.
func AppendUpper(dst, p []byte) []byte { return appendInCase(dst, p, 'a', ToUpper) }

// appendInCase flips the 26 ASCII letters from first on, eight bytes at a time. It applies change to other characters.
// It reads spare capacity of p, and may overwrite that of dst.
func appendInCase(dst, p []byte, first byte, change func(rune) rune) []byte {
	const ones, high = 0x0101010101010101, 0x8080808080808080
	from := uint64(0x80-first) * ones
	for len(p) > 0 {
		if cap(p) >= 8 && cap(dst)-len(dst) >= 8 {
			n := min(len(p), 8)
			if w := binary.LittleEndian.Uint64(p[:8]) & (math.MaxUint64 >> ((64 - 8*n) & 63)); w&high == 0 {
				letters := (w + from) &^ (w + from - 26*ones) & high
				binary.LittleEndian.PutUint64(dst[len(dst):len(dst)+8], w^letters>>2)
				dst, p = dst[:len(dst)+n], p[n:]
				continue
			}
		}
		if c := p[0]; c < utf8.RuneSelf {
			dst, p = append(dst, c^BoolToByte(c-first < 26)<<5), p[1:]
			continue
		}
		n := runeStep(p)
		dst, p = AppendMapped(dst, p[:n], change), p[n:]
	}
	return dst
}

// AppendMapped appends p to dst with fn applied to each rune. Invalid UTF-8 is copied
// unchanged.
func AppendMapped(dst, p []byte, fn func(rune) rune) []byte {
	for len(p) > 0 {
		if p[0] < utf8.RuneSelf {
			dst = append(dst, byte(fn(rune(p[0]))))
			p = p[1:]
			continue
		}
		r, n := utf8.DecodeRune(p)
		if r == utf8.RuneError && n <= 1 {
			dst = append(dst, p[0])
		} else {
			dst = utf8.AppendRune(dst, fn(r))
		}
		p = p[n:]
	}
	return dst
}
