package numformat

import (
	"strings"
	"unicode/utf8"

	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// reader holds the state of Parse.
type reader struct {
	*Template
	rest                 []byte
	value                numeric.Value // the digits, as an integer
	digits, places       int           // digits read in all, and after the point
	afterPoint, negative bool
}

// Parse reads a number with the places that the text has. Each position of the template
// consumes about one character, and the rest of the text is ignored.
func (t *Template) Parse(text []byte) (numeric.Value, error) {
	if t.roman || t.scientific {
		return numeric.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "RN and EEEE are not supported in to_number")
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
	if r.value.Digits() > t.whole+r.places || r.tooLong() {
		return r.value, numeric.FieldOverflow(t.whole+t.fraction, t.fraction)
	}
	x := r.value.Times(numeric.FromInt64(1, r.places+t.shift))
	if t.shift > 0 { // PostgreSQL multiplies by a power of ten that has this many places more.
		x = x.Round(x.Scale()+numeric.QuotientDigits, numeric.Truncate)
	}
	if r.negative {
		x = x.Neg()
	}
	return x.Checked()
}

// tooLong bounds the time that a huge template takes.
func (r *reader) tooLong() bool { return r.digits > numeric.MaxScale }

func (r *reader) push(digit byte) {
	if !r.tooLong() {
		r.value = r.value.Times(numeric.FromInt64(10, 0)).Plus(numeric.FromInt64(int64(digit), 0))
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
		r.digits++
		if r.afterPoint {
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
