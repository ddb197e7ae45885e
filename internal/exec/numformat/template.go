// Package numformat formats and parses numbers by the templates of to_char and to_number.
// It uses the symbols of the C locale.
package numformat

import (
	"strings"
	"unicode/utf8"

	"skein/sqlstate"
)

// element is one pattern of a template, or one literal character.
type element struct {
	pattern string // in upper case; "" for a literal
	text    string // as written
}

// Template is a compiled template.
type Template struct {
	elements        []element
	whole, fraction int // digit positions before and after the point
	shift           int // digit positions after V, which count in whole
	firstZero       int // first whole position that keeps a leading zero, or -1
	keptFraction    int // fraction positions that keep trailing zeros in fill mode

	point, shifted, fill, roman, scientific bool
	sign, signLast                          bool // S, and whether it follows the digits
	minus, plus, brackets                   bool // MI or SG; PL or SG; PR
}

// maxTemplate is the length limit of a template in bytes.
const maxTemplate = 1 << 16

// patterns lists each pattern before its prefixes.
var patterns = strings.Fields("9 0 . , EEEE FM MI PL PR RN SG SP TH B C D G L S V")

// Compile parses a template.
func Compile(text string) (*Template, error) {
	if len(text) > maxTemplate {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "a number template may have at most %d bytes", maxTemplate)
	}
	t := &Template{firstZero: -1}
	quoted := false
	for rest := text; rest != ""; {
		var e element
		switch {
		case rest[0] == '"':
			quoted, rest = !quoted, rest[1:]
			continue
		case rest[0] == '\\' && len(rest) > 1 && (quoted || rest[1] == '"'):
			rest = rest[1:]
		case !quoted:
			e.pattern = patternAt(rest)
		}
		_, n := utf8.DecodeRuneInString(rest)
		n = max(n, len(e.pattern))
		e.text, rest = rest[:n], rest[n:]
		if problem := t.conflict(e.pattern); problem != "" {
			return nil, sqlstate.New(sqlstate.SyntaxError, "invalid number template %q: %s", text, problem)
		}
		t.add(e)
	}
	return t, nil
}

func patternAt(s string) string {
	for _, p := range patterns {
		if strings.HasPrefix(s, p) || strings.HasPrefix(s, strings.ToLower(p)) {
			return p
		}
	}
	return ""
}

// conflict says why a pattern cannot follow those before it, or returns "".
func (t *Template) conflict(p string) string {
	point, signed := p == "." || p == "D", t.sign || t.minus || t.plus
	switch {
	case p != "" && t.scientific:
		return "EEEE must be the last pattern"
	case (p == "9" || p == "0") && t.brackets:
		return "PR must follow all digits"
	case point && t.point:
		return "it has several decimal points"
	case point && t.shifted, p == "V" && t.point:
		return "V cannot be combined with a decimal point"
	case p == "S" && (signed || t.brackets), p == "PR" && signed, (p == "MI" || p == "PL" || p == "SG") && t.sign:
		return "S and PR cannot be combined with another sign"
	case p == "EEEE" && (signed || t.brackets || t.fill || t.roman || t.shifted):
		return "EEEE can be combined only with digits and a decimal point"
	}
	return ""
}

func (t *Template) add(e element) {
	switch e.pattern {
	case "9", "0":
		t.addDigit(e.pattern == "0")
		e.pattern = "9"
	case ".", "D":
		t.point, e.pattern = true, "."
	case "G":
		e.pattern = ","
	case "S":
		t.sign, t.signLast = true, true
	case "MI":
		t.minus = true
	case "PL":
		t.plus = true
	case "SG":
		t.minus, t.plus = true, true
	case "PR":
		t.brackets = true
	case "FM":
		t.fill = true
	case "RN":
		t.roman = true
	case "V":
		t.shifted = true
	case "EEEE":
		t.scientific = true
	}
	t.elements = append(t.elements, e)
}

func (t *Template) addDigit(zero bool) {
	if t.point {
		t.fraction++
		if zero {
			t.keptFraction = t.fraction
		}
		return
	}
	if zero && t.firstZero < 0 {
		t.firstZero = t.whole
	}
	if t.shifted && !zero {
		t.shift++
	}
	t.whole++
	t.signLast = false
}

// Scale returns the most decimal places that a parsed number has.
func (t *Template) Scale() int { return t.fraction + t.shift }
