package numformat

import (
	"strings"
	"unicode/utf8"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

// reader holds the state of Parse.
type reader struct {
	*Template
	rest                           []byte
	value                          i128.Int
	digits, places                 int // digits read in all, and after the point
	afterPoint, negative, overflow bool
}

// Parse reads a number and returns it times 10^scale. Each position of the template
// consumes about one character, and the rest of the text is ignored.
func (t *Template) Parse(text []byte, scale int) (i128.Int, error) {
	if t.roman || t.scientific {
		return i128.Int{}, sqlstate.New(sqlstate.FeatureNotSupported, "RN and EEEE are not supported in to_number")
	}
	r := reader{Template: t, rest: text}
	for _, e := range t.elements {
		switch e.pattern {
		case "":
			r.skip()
		case "9", ".":
			r.position(e.pattern == "9")
		case ",":
			r.accept(",")
		case "L":
			r.skipSymbol()
		case "TH":
			if !t.point && !r.negative {
				r.skipSymbol()
				r.skipSymbol()
			}
		case "MI":
			r.signOrSymbol("-")
		case "PL":
			r.signOrSymbol("+")
		case "SG":
			r.signOrSymbol("+-")
		}
	}
	if r.digits == 0 {
		return r.value, sqlstate.New(sqlstate.InvalidText, "to_number found no digits in %q", text)
	}
	if precision := t.whole + r.places; precision < catalog.MaxDecimalPrecision && !kernel.InPrecision(r.value, precision) {
		return r.value, kernel.DecimalRangeError(t.whole+t.fraction, t.fraction)
	}
	missing := scale - r.places - t.shift
	for range missing {
		r.push(0)
	}
	if r.overflow || missing < 0 {
		return r.value, kernel.DecimalRangeError(catalog.MaxDecimalPrecision, scale)
	}
	if r.negative {
		return r.value.Neg(), nil
	}
	return r.value, nil
}

func (r *reader) push(digit byte) {
	r.overflow = r.overflow || !kernel.InPrecision(r.value, catalog.MaxDecimalPrecision-1)
	if !r.overflow {
		tens, _ := r.value.Mul(i128.From64(10))
		r.value = tens.Add(i128.From64(int64(digit)))
	}
}

func (r *reader) at(set string) bool {
	return len(r.rest) > 0 && strings.IndexByte(set, r.rest[0]) >= 0
}

func (r *reader) skip() {
	_, n := utf8.DecodeRune(r.rest)
	r.rest = r.rest[n:]
}

// accept consumes a character of the set, and notes a negative sign.
func (r *reader) accept(set string) bool {
	if !r.at(set) {
		return false
	}
	r.negative = r.negative || r.at("-<")
	r.skip()
	return true
}

// skipSymbol consumes a character that cannot be part of a number.
func (r *reader) skipSymbol() {
	if !r.at("0123456789.,+-") {
		r.skip()
	}
}

func (r *reader) signOrSymbol(signs string) {
	if !r.accept(signs) {
		r.skipSymbol()
	}
}

// position consumes the text for a digit or the point, with an adjacent sign.
func (r *reader) position(digit bool) {
	r.accept(" ")
	if digit && r.digits == 0 && !r.accept("+-") && r.brackets {
		r.accept("<")
	}
	switch {
	case r.at("0123456789") && !(r.afterPoint && r.places == r.fraction):
		r.push(r.rest[0] - '0')
		if r.digits++; r.afterPoint {
			r.places++
		}
	case r.at(".") && r.point && !r.afterPoint:
		r.afterPoint = true
	default:
		if r.digits == 0 || !(r.minus || r.plus) || !r.accept("+-") {
			r.skip()
		}
		return
	}
	if r.skip(); r.sign && r.digits > 0 {
		r.accept("+-")
	}
}
