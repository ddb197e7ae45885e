// Package duckfn registers the functions on texts, numbers and documents that only DuckDB's dialect calls.
package duckfn

import (
	"math"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// Prefix begins the name of each function.
const Prefix = "duckdb "

func register(name, doc string, overload scalar.Overload) {
	scalar.Register(&scalar.Function{Name: Prefix + name, Doc: doc, Internal: true, Gate: compat.NewerFunctions, Overloads: []scalar.Overload{overload}})
}

func init() {
	register("strip_accents", "The text without combining marks.", scalar.TextForm(stripAccents, scalar.Text))
	register("bar", "A bar whose length shows a value between two bounds, padded to a width.",
		scalar.TextForm(bar, scalar.Double, scalar.Double, scalar.Double, scalar.Double))
	register("array_text", "The text of a list in brackets as that of an array. Other texts stay as they are.", scalar.GrowingForm(arrayText, scalar.Text))
}

func stripAccents(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	start := len(dst)
	for rest := norm.NFD.Bytes(args[0].BytesAt(i)); len(rest) > 0; { // Bytes copies only a text that changes.
		c, size := utf8.DecodeRune(rest)
		if !unicode.Is(unicode.M, c) {
			dst = append(dst, rest[:size]...)
		}
		rest = rest[size:]
	}
	return append(dst[:start], norm.NFC.Bytes(dst[start:])...), nil
}

// maxBarWidth is DuckDB's bound of the characters of a bar.
const maxBarWidth = 1000

// eighths are the blocks from one eighth of a character to a whole one.
var eighths = []rune("▏▎▍▌▋▊▉█")

func bar(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	arg := func(k int) float64 { return kernel.At[float64](args[k], i) }
	x, low, high, width := arg(0), arg(1), arg(2), arg(3)
	if !(1 <= width && width <= maxBarWidth) {
		return dst, sqlstate.New(sqlstate.InvalidParameter, "the width of a bar must be between 1 and %d, not %v", maxBarWidth, width)
	}
	length := width * (x - low) / (high - low)
	switch {
	case x <= low:
		length = 0
	case x >= high:
		length = width
	case math.IsNaN(length):
		length = 0
	}
	drawn := 0
	for rest := int(length * float64(len(eighths))); rest > 0; rest -= len(eighths) {
		dst, drawn = utf8.AppendRune(dst, eighths[min(rest, len(eighths))-1]), drawn+1
	}
	for ; drawn < int(width); drawn++ {
		dst = append(dst, ' ')
	}
	return dst, nil
}
