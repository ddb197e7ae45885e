package numformat

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"skein/internal/types/numeric"
)

// AppendExact formats an integer, a decimal or a numeric.
func (t *Template) AppendExact(dst []byte, x numeric.Value) []byte {
	if t.roman || !x.IsFinite() {
		whole, _ := x.Round(0, numeric.HalfAway).Float(64)
		return t.AppendFloat(dst, whole, math.MaxInt)
	}
	if t.scientific {
		return t.appendScientific(dst, x)
	}
	var buf [96]byte
	digits := roundedDigits(buf[:], x, t.Scale())
	negative := x.Sign() < 0 && len(digits) > 0
	for len(digits) <= t.fraction {
		digits = slices.Insert(digits, 0, '0')
	}
	point := len(digits) - t.fraction
	return t.layOut(dst, negative, digits[:point], digits[point:])
}

// roundedDigits returns the digits of |x| * 10^shift, rounded to an integer. Zero has none. It may use buf.
func roundedDigits(buf []byte, x numeric.Value, shift int) []byte {
	places := min(shift, x.Scale())
	if x = x.Abs().Round(places, numeric.HalfAway); x.IsZero() {
		return buf[:0]
	}
	digits := slices.DeleteFunc(bytes.TrimLeft(x.AppendText(buf[:0]), "0."), func(c byte) bool { return c == '.' })
	return appendTimes(digits[:len(digits)+min(places, 0)], '0', shift-places)
}

func appendTimes(dst []byte, c byte, n int) []byte {
	for range n {
		dst = append(dst, c)
	}
	return dst
}

// AppendFloat formats a float. It omits decimal places beyond the given number of
// significant digits.
func (t *Template) AppendFloat(dst []byte, x float64, significant int) []byte {
	switch {
	case t.roman:
		return t.appendRoman(dst, math.RoundToEven(x))
	case t.scientific && (math.IsNaN(x) || math.IsInf(x, 0)):
		dst = appendTimes(append(dst, ' '), '#', t.whole)
		return appendTimes(append(dst, '.'), '#', t.fraction+len("e+00"))
	case t.scientific:
		if !math.Signbit(x) {
			dst = append(dst, ' ')
		}
		return strconv.AppendFloat(dst, x, 'e', t.fraction, 64)
	}
	var buf [96]byte
	size := math.Abs(x) * math.Pow10(t.shift)
	text := strconv.AppendFloat(buf[:0], size, 'f', 0, 64)
	if math.IsInf(size, 0) {
		text = append(buf[:0], "Infinity"...)
	}
	limited := *t
	limited.fraction = max(0, min(t.fraction, significant-len(text)))
	if !math.IsInf(size, 0) {
		text = strconv.AppendFloat(buf[:0], size, 'f', limited.fraction, 64)
	}
	whole, fraction, _ := bytes.Cut(text, []byte{'.'})
	return limited.layOut(dst, math.Signbit(x) && !math.IsNaN(x), whole, fraction)
}

func (t *Template) appendScientific(dst []byte, x numeric.Value) []byte {
	var buf [96]byte
	digits, exponent := appendTimes(buf[:0], '0', t.fraction+1), 0
	if !x.IsZero() {
		exponent = x.Digits() - x.Scale() - 1
		digits = roundedDigits(buf[:], x, t.fraction-exponent)
	}
	point := len(digits) - t.fraction
	dst = append(append(dst, bySign(x.Sign() < 0, "- ")), digits[:point]...)
	if t.fraction > 0 {
		dst = append(append(dst, '.'), digits[point:]...)
	}
	size := max(exponent, -exponent)
	dst = strconv.AppendInt(append(dst, 'e', bySign(exponent < 0, "-+")), int64(size/10), 10)
	return append(dst, '0'+byte(size%10))
}

// bySign returns the first symbol for a negative number, and otherwise the second.
func bySign(negative bool, symbols string) byte {
	if negative {
		return symbols[0]
	}
	return symbols[1]
}

// appendSymbol appends c, unless it is a space in fill mode.
func (t *Template) appendSymbol(dst []byte, c byte) []byte {
	if c == ' ' && t.fill {
		return dst
	}
	return append(dst, c)
}

// cells appends one character for each digit position and for the point. A space is a
// suppressed leading zero. Suppressed trailing positions are left out.
func (t *Template) cells(dst, whole, fraction []byte) []byte {
	if len(whole) > t.whole {
		if dst = appendTimes(dst, '#', t.whole); t.point {
			dst = appendTimes(append(dst, '.'), '#', t.fraction)
		}
		return dst
	}
	point := len(fraction) > 0
	for t.fill && len(fraction) > t.keptFraction && fraction[len(fraction)-1] == '0' {
		fraction = fraction[:len(fraction)-1]
	}
	if whole[0] == '0' && len(fraction) > 0 {
		whole = nil
	}
	padding := t.whole - len(whole)
	blank := padding
	if t.firstZero >= 0 {
		blank = min(blank, t.firstZero)
	}
	dst = append(appendTimes(appendTimes(dst, ' ', blank), '0', padding-blank), whole...)
	if point {
		dst = append(append(dst, '.'), fraction...)
	}
	return dst
}

// anchoredSigns returns the symbols directly before and after the digits, for bySign.
func (t *Template) anchoredSigns() (before, after string) {
	switch {
	case t.signLast:
		return "", "-+"
	case t.sign:
		return "-+", ""
	case t.minus:
		return "", ""
	case t.brackets:
		return "< ", "> "
	}
	return "- ", ""
}

// layOut writes a rounded number into the template.
func (t *Template) layOut(dst []byte, negative bool, whole, fraction []byte) []byte {
	var buf [96]byte
	cells := t.cells(buf[:0], whole, fraction)
	before, after := t.anchoredSigns()
	started := false
	for _, e := range t.elements {
		switch e.pattern {
		case "":
			dst = append(dst, e.text...)
		case "9", ".":
			if len(cells) == 0 {
				continue
			}
			if !started && cells[0] != ' ' {
				if started = true; before != "" {
					dst = t.appendSymbol(dst, bySign(negative, before))
				}
			}
			if dst, cells = t.appendSymbol(dst, cells[0]), cells[1:]; len(cells) == 0 && after != "" {
				dst = t.appendSymbol(dst, bySign(negative, after))
			}
		case ",":
			if started {
				dst = append(dst, ',')
			} else {
				dst = t.appendSymbol(dst, ' ')
			}
		case "L":
			dst = append(dst, ' ')
		case "MI":
			dst = t.appendSymbol(dst, bySign(negative, "- "))
		case "PL":
			dst = t.appendSymbol(dst, bySign(negative, " +"))
		case "SG":
			dst = append(dst, bySign(negative, "-+"))
		case "TH":
			if !negative && !t.point && len(whole) <= t.whole && whole[0] <= '9' {
				dst = e.appendInCase(dst, ordinalSuffix(whole))
			}
		}
	}
	return dst
}

// appendInCase appends upper-case ASCII letters in the case of the pattern.
func (e element) appendInCase(dst []byte, letters string) []byte {
	for i := range len(letters) {
		dst = append(dst, letters[i]|e.text[0]&('a'-'A'))
	}
	return dst
}

func ordinalSuffix(digits []byte) string {
	last := digits[len(digits)-1] - '0'
	if last > 3 || len(digits) > 1 && digits[len(digits)-2] == '1' {
		last = 0
	}
	return [...]string{"TH", "ST", "ND", "RD"}[last]
}

var numerals = []struct {
	value   float64
	letters string
}{
	{1000, "M"}, {900, "CM"}, {500, "D"}, {400, "CD"}, {100, "C"}, {90, "XC"}, {50, "L"}, {40, "XL"},
	{10, "X"}, {9, "IX"}, {5, "V"}, {4, "IV"}, {1, "I"},
}

// appendRoman formats a whole number by a template with RN.
func (t *Template) appendRoman(dst []byte, n float64) []byte {
	const width = 15
	for _, e := range t.elements {
		switch {
		case e.pattern == "":
			dst = append(dst, e.text...)
		case e.pattern != "RN":
		case n >= 1 && n < 4000:
			var buf [width]byte
			text, rest := buf[:0], n
			for _, numeral := range numerals {
				for ; rest >= numeral.value; rest -= numeral.value {
					text = e.appendInCase(text, numeral.letters)
				}
			}
			if !t.fill {
				dst = appendTimes(dst, ' ', width-len(text))
			}
			dst = append(dst, text...)
		default:
			dst = appendTimes(dst, '#', width)
		}
	}
	return dst
}
