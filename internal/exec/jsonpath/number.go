package jsonpath

import (
	"bytes"
	"cmp"

	"skein/internal/base/jsondoc"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// A number is the text of a jsonb number: digits with an optional minus sign and point.

var point, minus = []byte("."), []byte("-")

func isZero(number []byte) bool { return len(bytes.TrimLeft(number, "0.")) == 0 }

func appendNegated(dst, number []byte) []byte {
	number, negative := bytes.CutPrefix(number, minus)
	if !negative && !isZero(number) {
		dst = append(dst, '-')
	}
	return append(dst, number...)
}

func compareNumbers(a, b []byte) int {
	switch {
	case a[0] == '-' && b[0] == '-':
		a, b = b[1:], a[1:]
	case a[0] == '-' || b[0] == '-':
		return cmp.Compare(a[0], b[0])
	}
	a, aFraction, _ := bytes.Cut(a, point)
	b, bFraction, _ := bytes.Cut(b, point)
	return cmp.Or(len(a)-len(b), bytes.Compare(a, b), bytes.Compare(bytes.TrimRight(aFraction, "0"), bytes.TrimRight(bFraction, "0")))
}

// normalNumber appends the number that SQL's text stands for, as in +01., .5 and 1_000e3.
func normalNumber(p *jsondoc.Parser, dst, text []byte) ([]byte, error) {
	start := len(dst)
	if len(text) > 0 && text[0] == '-' {
		dst = append(dst, '-')
	}
	if text = bytes.TrimLeft(text, "+-0_"); len(text) == 0 || !isDigit(text[0]) {
		dst = append(dst, '0')
	}
	for i, c := range text {
		if c != '_' && (c != '.' || i+1 < len(text) && isDigit(text[i+1])) {
			dst = append(dst, c)
		}
	}
	end := len(dst)
	dst, err := p.Normalize(dst, dst[start:])
	return append(dst[:start], dst[end:]...), err
}

// valueOf converts a number. Those of jsonb are within the limits of numeric.
func valueOf(number []byte) numeric.Value {
	v, _ := numeric.Parse(number)
	return v
}

// rounded returns a number with the given scale, which may be negative.
func (e *Evaluator) rounded(number []byte, scale int, mode numeric.Rounding) (Item, error) {
	return e.number(valueOf(number).Round(scale, mode).Checked())
}

// number returns the result of a computation that may have overflowed.
func (e *Evaluator) number(v numeric.Value, overflow error) (Item, error) {
	if overflow != nil {
		return Item{}, e.fail(sqlstate.NumericOutOfRange, "a number that the jsonpath computes is out of range for type jsonb")
	}
	return e.keep(v.AppendText(e.computed)), nil
}

var arithmetic = map[string]func(a, b numeric.Value) (numeric.Value, error){
	"+": numeric.Value.Add, "-": numeric.Value.Sub, "*": numeric.Value.Mul, "/": numeric.Value.Div, "%": numeric.Value.Mod,
}
