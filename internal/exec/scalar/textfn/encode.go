package textfn

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	scalar.Register(
		function("encode", "Writes bytes as text in the format hex, base64 or escape.", scalar.GrowingForm(encode, scalar.Bytea, scalar.Text)),
		function("decode", "Reads bytes from text in the format hex, base64 or escape.", byteaForm(decode, scalar.Text, scalar.Text)),
		radix("to_bin", "binary", 2), radix("to_oct", "octal", 8), radix("to_hex", "hexadecimal", 16),
	)
}

func radix(name, system string, base int) *scalar.Function {
	return function(name, "The number in "+system+", negative ones in two's complement.",
		scalar.TextForm(func(dst []byte, a []*columnar.Vector, i int) ([]byte, error) {
			return strconv.AppendUint(dst, uint64(kernel.At[uint32](a[0], i)), base), nil
		}, scalar.Int4),
		scalar.TextForm(func(dst []byte, a []*columnar.Vector, i int) ([]byte, error) {
			return strconv.AppendUint(dst, kernel.At[uint64](a[0], i), base), nil
		}, scalar.Int8))
}

// binaryFormat is a text representation of bytes.
type binaryFormat struct {
	name   string
	size   func(p []byte) int // of the encoded text
	encode func(dst, p []byte) []byte
	decode func(dst, p []byte) ([]byte, error)
}

// base64Line is the number of bytes in one line of base64.
const base64Line = 57

var binaryFormats = []binaryFormat{
	{"hex", func(p []byte) int { return 2 * len(p) }, hex.AppendEncode, casts.DecodeHex},
	{"base64", func(p []byte) int { return base64.StdEncoding.EncodedLen(len(p)) + len(p)/base64Line }, encodeBase64, decodeBase64},
	{"escape", escapedSize, encodeEscape, casts.DecodeEscape},
}

func formatNamed(name []byte) (*binaryFormat, error) {
	for i := range binaryFormats {
		if strings.EqualFold(string(name), binaryFormats[i].name) {
			return &binaryFormats[i], nil
		}
	}
	return nil, sqlstate.New(sqlstate.InvalidParameter, "unrecognized encoding %q", name).WithHint("Use hex, base64 or escape.")
}

func encode(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
	p := f.Args[0].BytesAt(i)
	format, err := formatNamed(f.Args[1].BytesAt(i))
	if err == nil {
		dst, err = f.Grow(dst, format.size(p))
	}
	if err != nil {
		return dst, err
	}
	return format.encode(dst, p), nil
}

func decode(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	format, err := formatNamed(args[1].BytesAt(i))
	if err != nil {
		return dst, err
	}
	return format.decode(dst, args[0].BytesAt(i))
}

func encodeBase64(dst, p []byte) []byte {
	for ; len(p) >= base64Line; p = p[base64Line:] {
		dst = append(base64.StdEncoding.AppendEncode(dst, p[:base64Line]), '\n')
	}
	return base64.StdEncoding.AppendEncode(dst, p)
}

func decodeBase64(dst, p []byte) ([]byte, error) {
	if bytes.ContainsAny(p, " \t") { // the decoder skips only line breaks
		p = bytes.ReplaceAll(bytes.ReplaceAll(p, []byte(" "), nil), []byte("\t"), nil)
	}
	dst = slices.Grow(dst, len(p))
	n, err := base64.StdEncoding.Decode(dst[len(dst):cap(dst)], p)
	if err != nil {
		return dst, sqlstate.New(sqlstate.InvalidParameter, "cannot decode: %v", err)
	}
	return dst[:len(dst)+n], nil
}

func needsOctal(c byte) bool { return c == 0 || c >= utf8.RuneSelf }

func escapedSize(p []byte) int {
	size := len(p)
	for _, c := range p {
		size += 3*kernel.BoolToInt(needsOctal(c)) + kernel.BoolToInt(c == '\\')
	}
	return size
}

func encodeEscape(dst, p []byte) []byte {
	for _, c := range p {
		switch {
		case needsOctal(c):
			dst = append(dst, '\\', '0'+c>>6, '0'+c>>3&7, '0'+c&7)
		case c == '\\':
			dst = append(dst, c, c)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}
