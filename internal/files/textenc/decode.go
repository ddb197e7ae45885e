package textenc

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

// invalid stands for undecodable input. No UTF-8 text contains it.
const invalid = 0xff

// asciiPrefix returns the number of leading ASCII bytes.
func asciiPrefix(p []byte) int {
	const highBits = 0x8080808080808080
	i, le := 0, binary.LittleEndian
	for ; i+32 <= len(p); i += 32 {
		if q := (*[32]byte)(p[i:]); (le.Uint64(q[:])|le.Uint64(q[8:])|le.Uint64(q[16:])|le.Uint64(q[24:]))&highBits != 0 {
			break
		}
	}
	for i < len(p) && p[i] < utf8.RuneSelf {
		i++
	}
	return i
}

// FirstInvalid returns the offset of the first byte that SQL text cannot hold: a NUL or a
// byte that is not UTF-8. It returns -1 if there is none.
func FirstInvalid(p []byte) int {
	if utf8.Valid(p) {
		return bytes.IndexByte(p, 0)
	}
	for i := 0; ; {
		r, size := utf8.DecodeRune(p[i:])
		if r == 0 || r == utf8.RuneError && size == 1 {
			return i
		}
		i += size
	}
}

// strictDecoder wraps a decoder of a legacy encoding. Those write U+FFFD for invalid
// input, which would pass for text.
type strictDecoder struct{ transform.Transformer }

func (d strictDecoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	for rest := dst[:nDst]; ; {
		i := bytes.Index(rest, []byte("\uFFFD"))
		if i < 0 {
			return nDst, nSrc, err
		}
		rest[i], rest = invalid, rest[i+1:]
	}
}

// utf16Decoder, unlike the decoder of x/text, distinguishes an unpaired surrogate from a U+FFFD in the input.
type utf16Decoder struct {
	transform.NopResetter
	bigEndian bool
}

func (d *utf16Decoder) unit(p []byte) rune {
	if d.bigEndian {
		return rune(binary.BigEndian.Uint16(p))
	}
	return rune(binary.LittleEndian.Uint16(p))
}

func (d *utf16Decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	for nSrc < len(src) {
		rest := src[nSrc:]
		if len(dst)-nDst < utf8.UTFMax {
			return nDst, nSrc, transform.ErrShortDst
		}
		if len(rest) < 4 && !atEOF {
			return nDst, nSrc, transform.ErrShortSrc
		}
		r, size := rune(-1), min(2, len(rest))
		if size == 2 {
			r = d.unit(rest)
		}
		if utf16.IsSurrogate(r) && len(rest) >= 4 {
			if pair := utf16.DecodeRune(r, d.unit(rest[2:])); pair != utf8.RuneError {
				r, size = pair, 4
			}
		}
		if nSrc += size; utf8.ValidRune(r) {
			nDst += utf8.EncodeRune(dst[nDst:], r)
		} else {
			dst[nDst] = invalid
			nDst++
		}
	}
	return nDst, nSrc, nil
}
