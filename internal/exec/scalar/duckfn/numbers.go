package duckfn

import (
	"crypto/sha1"
	"encoding/hex"
	"math"
	"strconv"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	ofDouble := func(fn func(float64) float64) scalar.Overload {
		total := func(x float64) (float64, error) { return fn(x), nil }
		return scalar.Overload{Params: []scalar.Kind{scalar.Double}, Result: scalar.Returns(catalog.Double), Make: scalar.Plain(kernel.PerRow(total))}
	}
	for _, f := range []struct {
		name, doc string
		overload  scalar.Overload
	}{
		{"gamma", "The gamma function.", ofDouble(math.Gamma)},
		{"lgamma", "The logarithm of the gamma function's absolute value.", ofDouble(logGamma)},
		{"sha1", "The SHA-1 digest in hexadecimal.", scalar.TextForm(sha1Hex, scalar.Bytea)},
		{"to_base", "A number in a base, padded with zeros to a length.", scalar.TextForm(toBase, scalar.Int8, scalar.Int4, scalar.Int4)},
		{"format_bytes", "A number of bytes in a unit that is a power of 1,024.", scalar.TextForm(binaryUnits.format, scalar.Int8)},
		{"format_decimal_bytes", "A number of bytes in a unit that is a power of 1,000.", scalar.TextForm(decimalUnits.format, scalar.Int8)},
	} {
		scalar.Register(&scalar.Function{Name: Prefix + f.name, Doc: f.doc, Internal: true, Gate: compat.Functions7, Overloads: []scalar.Overload{f.overload}})
	}
}

func logGamma(x float64) float64 {
	logarithm, _ := math.Lgamma(x)
	return logarithm
}

func sha1Hex(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	digest := sha1.Sum(args[0].BytesAt(i))
	return hex.AppendEncode(dst, digest[:]), nil
}

func toBase(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	const maxBase, maxDigits = 36, 64
	number, base, length := kernel.At[int64](args[0], i), scalar.IntArg(args[1], i), scalar.IntArg(args[2], i)
	if number < 0 || base < 2 || base > maxBase || length < 0 || length > maxDigits {
		return dst, sqlstate.New(sqlstate.InvalidParameter,
			"to_base takes a number that is not negative, a base from 2 to %d and a length up to %d, not %d, %d and %d", maxBase, maxDigits, number, base, length)
	}
	var buffer [maxDigits]byte
	digits := strconv.AppendInt(buffer[:0], number, base)
	for range length - len(digits) {
		dst = append(dst, '0')
	}
	for _, digit := range digits {
		if digit >= 'a' {
			digit -= 'a' - 'A'
		}
		dst = append(dst, digit)
	}
	return dst, nil
}

// byteUnits are the units above a byte. Each is factor times the one before it.
type byteUnits struct {
	factor uint64
	names  []string
}

var (
	binaryUnits  = byteUnits{1024, []string{" KiB", " MiB", " GiB", " TiB", " PiB"}}
	decimalUnits = byteUnits{1000, []string{" kB", " MB", " GB", " TB", " PB"}}
)

// format truncates to one decimal place.
func (u byteUnits) format(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	bytes := kernel.At[int64](args[0], i)
	size := uint64(bytes)
	if bytes < 0 {
		dst, size = append(dst, '-'), -size
	}
	if size == 1 {
		return append(dst, "1 byte"...), nil
	}
	if size < u.factor {
		return append(strconv.AppendUint(dst, size, 10), " bytes"...), nil
	}
	unit := 0
	for ; size/u.factor >= u.factor && unit < len(u.names)-1; unit++ {
		size /= u.factor
	}
	dst = strconv.AppendUint(dst, size/u.factor, 10)
	dst = append(dst, '.', byte('0'+size%u.factor*10/u.factor))
	return append(dst, u.names[unit]...), nil
}
