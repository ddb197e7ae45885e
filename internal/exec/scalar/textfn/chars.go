package textfn

import (
	"bytes"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
	"unicode"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/sqlstate"
)

func init() { scalar.Register(charFunctions()...) }

// charFunctions work on the characters of texts and on their encodings.
func charFunctions() []*scalar.Function {
	return []*scalar.Function{
		{Name: "ascii", Total: true, Doc: "The code point of the first character, 0 for an empty text.", Overloads: []scalar.Overload{
			scalar.IntForm(func(a []*columnar.Vector, i int) int32 {
				r, n := utf8.DecodeRune(a[0].BytesAt(i))
				if n == 0 {
					return 0
				}
				return int32(r)
			}, scalar.Text)}},
		{Name: "chr", Doc: "The character of a code point.", Overloads: []scalar.Overload{scalar.TextForm(chrText, scalar.Int4)}},
		{Name: "bit_length", Total: true, Doc: "Number of bits.", Overloads: []scalar.Overload{
			scalar.IntForm(func(a []*columnar.Vector, i int) int32 { return int32(len(a[0].BytesAt(i))) * 8 }, scalar.Text),
			scalar.IntForm(func(a []*columnar.Vector, i int) int32 { return int32(len(a[0].BytesAt(i))) * 8 }, scalar.Bytea)}},
		{Name: "split_part", Doc: "The n-th part between separators; a negative n counts from the end.", Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text, scalar.Text, scalar.Int4}, Result: scalar.Returns(catalog.Text), Make: scalar.Plain(splitParts)}}},
		{Name: "translate", Doc: "Maps each character in the second argument to its counterpart in the third. Deletes characters without one.",
			Overloads: []scalar.Overload{scalar.GrowingForm(translateText, scalar.Text, scalar.Text, scalar.Text)}},
		{Name: "initcap", Total: true, Doc: "The first letter of each word in upper case, the others in lower case.", Overloads: []scalar.Overload{scalar.SameLengthForm(initcapText)}},
		{Name: "overlay", Doc: "Replaces a substring. The arguments are text, replacement, start and length, which defaults to the replacement's length.",
			Overloads: []scalar.Overload{scalar.TextForm(overlayText, scalar.Text, scalar.Text, scalar.Int4), scalar.TextForm(overlayText, scalar.Text, scalar.Text, scalar.Int4, scalar.Int4)}},
		{Name: "md5", Total: true, Properties: scalar.NeverFails,
			Doc: "The MD5 digest in hexadecimal.", Overloads: []scalar.Overload{scalar.TextForm(md5Text, scalar.Text), scalar.TextForm(md5Text, scalar.Bytea)}},
		{Name: "concat_ws", NonStrict: true, Doc: "Concatenates with the first argument as separator, skipping NULLs.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Printable}, Variadic: true, Result: scalar.Returns(catalog.Text), Make: makeConcatWithSeparator}}},
	}
}

func chrText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	n := kernel.At[int32](args[0], i)
	switch {
	case n == 0:
		return dst, sqlstate.New(sqlstate.ProgramLimitExceeded, "null character not permitted")
	case n < 0:
		return dst, sqlstate.New(sqlstate.InvalidParameter, "character number must be positive")
	case !utf8.ValidRune(n):
		return dst, sqlstate.New(sqlstate.ProgramLimitExceeded, "requested character not valid for encoding: %d", n)
	}
	return utf8.AppendRune(dst, n), nil
}

// splitParts has a loop for a constant separator of one byte.
func splitParts(f *kernel.Frame) error {
	text, sep, n := f.Args[0], f.Args[1], f.Args[2]
	if !sep.Const || !n.Const || len(sep.BytesAt(0)) != 1 || scalar.IntArg(n, 0) < 1 {
		return f.Text(func(dst []byte, i int) ([]byte, error) { return splitPart(dst, f.Args, i) })
	}
	c, nth := sep.BytesAt(0)[0], scalar.IntArg(n, 0)
	return f.Text(func(dst []byte, i int) ([]byte, error) {
		return vec.AppendString(dst, nthPart(text.BytesAt(i), c, nth)), nil
	})
}

// nthPart looks for a separator among eight bytes at a time. It reads spare capacity of p.
func nthPart(p []byte, sep byte, n int) []byte {
	const ones, low = 0x0101010101010101, 0x7f7f7f7f7f7f7f7f
	start := 0
	for at := 0; at < len(p); at += 8 {
		var w uint64
		if at+8 <= cap(p) {
			w = binary.LittleEndian.Uint64(p[at : at+8])
		} else {
			var last [8]byte
			copy(last[:], p[at:])
			w = binary.LittleEndian.Uint64(last[:])
		}
		w ^= uint64(sep) * ones
		for found := ^(w&low + low | w | low); found != 0; found &= found - 1 {
			end := at + bits.TrailingZeros64(found)/8
			if end >= len(p) {
				break
			}
			if n--; n == 0 {
				return p[start:end]
			}
			start = end + 1
		}
	}
	if n > 1 {
		return nil
	}
	return p[start:]
}

func splitPart(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, sep, n := args[0].BytesAt(i), args[1].BytesAt(i), scalar.IntArg(args[2], i)
	switch {
	case n == 0:
		return dst, sqlstate.New(sqlstate.InvalidParameter, "field position must not be zero")
	case len(sep) == 0 && (n == 1 || n == -1):
		return append(dst, p...), nil
	case len(sep) == 0:
		return dst, nil
	case n < 0:
		n += bytes.Count(p, sep) + 2
	}
	for ; n > 1; n-- {
		k := bytes.Index(p, sep)
		if k < 0 {
			return dst, nil
		}
		p = p[k+len(sep):]
	}
	if n < 1 {
		return dst, nil
	}
	if k := bytes.Index(p, sep); k >= 0 {
		p = p[:k]
	}
	return append(dst, p...), nil
}

func translateText(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
	p, from, to := f.Args[0].BytesAt(i), f.Args[1].BytesAt(i), f.Args[2].BytesAt(i)
	for work := 0; len(p) > 0; {
		var err error
		if work += 1 + len(from); work > mem.ChunkBytes {
			work, err = 0, f.Interrupted()
		}
		if err == nil && cap(dst)-len(dst) < utf8.UTFMax { // A character may become a longer one.
			dst, err = f.Grow(dst, 1)
		}
		if err != nil {
			return dst, err
		}
		_, n := utf8.DecodeRune(p)
		k := bytes.Index(from, p[:n])
		if k < 0 {
			dst = append(dst, p[:n]...)
		} else {
			nth := countRunes(from[:k])
			at := skipRunes(to, nth)
			dst = append(dst, to[at:skipRunes(to, nth+1)]...)
		}
		p = p[n:]
	}
	return dst, nil
}

func initcapText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	word := false
	return kernel.AppendMapped(dst, args[0].BytesAt(i), func(r rune) rune {
		first := !word
		word = unicode.IsLetter(r) || unicode.IsDigit(r) || r > unicode.MaxLatin1 && unicode.In(r, unicode.Nl, unicode.Other_Alphabetic)
		if first {
			return kernel.ToUpper(r)
		}
		return kernel.ToLower(r)
	}), nil
}

func overlayText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, with, from := args[0].BytesAt(i), args[1].BytesAt(i), scalar.IntArg(args[2], i)
	count := countRunes(with)
	if len(args) > 3 {
		count = scalar.IntArg(args[3], i)
	}
	if from <= 0 {
		return dst, negativeLength()
	}
	dst = append(append(dst, p[:skipRunes(p, from-1)]...), with...)
	return append(dst, p[skipRunes(p, max(from-1+count, 0)):]...), nil
}

func md5Text(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	sum := md5.Sum(args[0].BytesAt(i))
	return hex.AppendEncode(dst, sum[:]), nil
}

// makeConcatWithSeparator is NULL only where the separator is.
func makeConcatWithSeparator(*kernel.CallSite) (kernel.Func, error) {
	return func(f *kernel.Frame) error {
		f.Out.Valid = nil
		separator := f.Args[0]
		if separator.Valid != nil || separator.Type.ID() == arrow.NULL {
			valid := f.WritableValid()
			for i := range f.N {
				if separator.IsNull(i) {
					columnar.ClearBit(valid, i)
				}
			}
		}
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			return appendJoined(f, dst, f.Args[1:], separator.BytesAt(i), i)
		})
	}, nil
}
