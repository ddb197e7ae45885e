package textfn

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"math/bits"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	const bytea, int4, int8 = scalar.Bytea, scalar.Int4, scalar.Int8
	index := func(in, of int) scalar.Overload {
		return scalar.IntForm(func(a []*columnar.Vector, i int) int32 {
			return int32(bytes.Index(a[in].BytesAt(i), a[of].BytesAt(i))) + 1
		}, bytea, bytea)
	}
	scalar.Extend(scalar.TextFamily,
		function("substring", "", byteaForm(substringBytes, bytea, int4), byteaForm(substringBytes, bytea, int4, int4)),
		function("overlay", "", byteaForm(overlayBytes, bytea, bytea, int4), byteaForm(overlayBytes, bytea, bytea, int4, int4)),
		function("position", "", index(1, 0)),
		function("strpos", "", index(0, 1)),
		function("btrim", "", byteaForm(trimBytes(true, true), bytea, bytea)),
		function("ltrim", "", byteaForm(trimBytes(true, false), bytea, bytea)),
		function("rtrim", "", byteaForm(trimBytes(false, true), bytea, bytea)),
	)
	scalar.Register(
		function("bit_count", "Number of bits that are set.", fixedForm(catalog.BigInt, bitCount, bytea)),
		function("get_byte", "The byte at a 0-based index.", fixedForm(catalog.Integer, getBits[int32](8), bytea, int4)),
		function("get_bit", "The bit at a 0-based index. Bit 0 is the lowest of the first byte.", fixedForm(catalog.Integer, getBits[int64](1), bytea, int8)),
		function("set_byte", "Replaces the byte at a 0-based index.", byteaForm(setBits[int32](8), bytea, int4, int4)),
		function("set_bit", "Replaces the bit at a 0-based index.", byteaForm(setBits[int64](1), bytea, int8, int4)),
		digest("224", sha256.New224), digest("256", sha256.New), digest("384", sha512.New384), digest("512", sha512.New),
	)
}

func digest(size string, newHash func() hash.Hash) *scalar.Function {
	return function("sha"+size, "The SHA-"+size+" digest.", scalar.Overload{Params: []scalar.Kind{scalar.Bytea}, Result: scalar.Returns(catalog.Bytea),
		Make: func(*kernel.CallSite) (kernel.Func, error) {
			h := newHash()
			return func(f *kernel.Frame) error {
				return f.Text(func(dst []byte, i int) ([]byte, error) {
					h.Reset()
					h.Write(f.Args[0].BytesAt(i))
					return h.Sum(dst), nil
				})
			}, nil
		}})
}

func negativeLength() error {
	return sqlstate.New(sqlstate.Code("22011"), "negative substring length not allowed")
}

// offsetOf limits a 1-based position to the offsets of p.
func offsetOf(p []byte, position int) int { return min(max(position-1, 0), len(p)) }

func substringBytes(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, from := args[0].BytesAt(i), scalar.IntArg(args[1], i)
	if len(args) > 2 {
		count := scalar.IntArg(args[2], i)
		if count < 0 {
			return dst, negativeLength()
		}
		p = p[:offsetOf(p, from+count)]
	}
	return append(dst, p[offsetOf(p, from):]...), nil
}

func overlayBytes(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, with, from := args[0].BytesAt(i), args[1].BytesAt(i), scalar.IntArg(args[2], i)
	count := len(with)
	if len(args) > 3 {
		count = scalar.IntArg(args[3], i)
	}
	if from <= 0 {
		return dst, negativeLength()
	}
	dst = append(append(dst, p[:offsetOf(p, from)]...), with...)
	return append(dst, p[offsetOf(p, from+count):]...), nil
}

func trimBytes(left, right bool) scalar.RowText {
	return func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		var member [256]bool
		for _, c := range args[1].BytesAt(i) {
			member[c] = true
		}
		p := args[0].BytesAt(i)
		for left && len(p) > 0 && member[p[0]] {
			p = p[1:]
		}
		for right && len(p) > 0 && member[p[len(p)-1]] {
			p = p[:len(p)-1]
		}
		return append(dst, p...), nil
	}
}

func bitCount(args []*columnar.Vector, i int) (n int64, _ error) {
	for _, c := range args[0].BytesAt(i) {
		n += int64(bits.OnesCount8(c))
	}
	return n, nil
}

// bitOffset returns the first bit of a field of p. Fields are width bits wide.
func bitOffset(p []byte, index int64, width int) (int, error) {
	if count := int64(len(p) * 8 / width); index < 0 || index >= count {
		return 0, sqlstate.New(sqlstate.Code("2202E"), "index %d is outside the valid range 0..%d", index, count-1)
	}
	return int(index) * width, nil
}

func getBits[I int32 | int64](width int) func([]*columnar.Vector, int) (int32, error) {
	return func(args []*columnar.Vector, i int) (int32, error) {
		p := args[0].BytesAt(i)
		bit, err := bitOffset(p, int64(kernel.At[I](args[1], i)), width)
		if err != nil {
			return 0, err
		}
		return int32(p[bit/8]) >> (bit % 8) & (1<<width - 1), nil
	}
}

func setBits[I int32 | int64](width int) scalar.RowText {
	mask := 1<<width - 1
	return func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		p, value := args[0].BytesAt(i), scalar.IntArg(args[2], i)
		bit, err := bitOffset(p, int64(kernel.At[I](args[1], i)), width)
		if err != nil {
			return dst, err
		}
		if width == 1 && value&mask != value {
			return dst, sqlstate.New(sqlstate.InvalidParameter, "a new bit must be 0 or 1, not %d", value)
		}
		at := len(dst) + bit/8
		dst = append(dst, p...)
		dst[at] = dst[at]&^byte(mask<<(bit%8)) | byte(value<<(bit%8))
		return dst, nil
	}
}
