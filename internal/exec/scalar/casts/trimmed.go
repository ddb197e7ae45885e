package casts

import (
	"bytes"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// TrimmedText names the function that prints a decimal without trailing zeros.
const TrimmedText = "trimmed_text"

func init() {
	scalar.Register(&scalar.Function{
		Name: TrimmedText, Internal: true, Total: true, Doc: "The text of a decimal without trailing zeros.",
		Overloads: []scalar.Overload{scalar.TextForm(appendTrimmed, scalar.Decimal)},
	})
}

func appendTrimmed(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	_, scale, _ := kernel.DecimalParts(args[0].Type)
	if dst = appendDecimal(dst, kernel.WideAt(args[0], i), scale); scale > 0 {
		dst = bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte("."))
	}
	return dst, nil
}
