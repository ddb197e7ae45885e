package textcol

import (
	"bytes"
	"strconv"
	"strings"

	"skein/internal/exec/scalar/casts"
)

// doubleDigits is how many significant digits every double keeps.
const doubleDigits = 15

// magnitude is what a set of numbers needs of a type.
type magnitude struct {
	whole, scale int  // digits before and after the decimal mark
	beyondInt64  bool // an integer does not fit BIGINT
	beyondDouble bool // a double would print other digits
	// Of the short fractions other than zero: the most places of one that ends in zero, and
	// the fewest places of any. Each is 0 if there is none.
	zeroPlaces, fewestPlaces int
	trailingZero             bool // a fraction of several digits ends in zero
}

func (m *magnitude) merge(o magnitude) {
	m.whole, m.scale, m.zeroPlaces = max(m.whole, o.whole), max(m.scale, o.scale), max(m.zeroPlaces, o.zeroPlaces)
	m.beyondInt64, m.beyondDouble, m.trailingZero = m.beyondInt64 || o.beyondInt64, m.beyondDouble || o.beyondDouble, m.trailingZero || o.trailingZero
	if m.fewestPlaces == 0 || o.fewestPlaces > 0 && o.fewestPlaces < m.fewestPlaces {
		m.fewestPlaces = o.fewestPlaces
	}
}

func (m *magnitude) mayMerge() bool { return m.fewestPlaces < m.zeroPlaces }

// addFraction records the digits after a point.
func (m *magnitude) addFraction(digits []byte) {
	places := len(digits)
	if digits[places-1] == '0' {
		m.trailingZero = m.trailingZero || places > 1
		if len(bytes.TrimRight(digits, "0")) == 0 {
			return
		}
		m.zeroPlaces = max(m.zeroPlaces, places)
	}
	if m.fewestPlaces == 0 || places < m.fewestPlaces {
		m.fewestPlaces = places
	}
}

// plainNumber is the fast path of classifyNumber. It covers -?digits[.digits] with few
// digits and no padding, and returns 0 for other text.
func plainNumber(p []byte, m *magnitude) class {
	negative := len(p) > 0 && p[0] == '-'
	if negative {
		p = p[1:]
	}
	if len(p) == 0 || len(p) > doubleDigits {
		return 0
	}
	whole := len(p)
	for i, c := range p {
		if !casts.IsDigit(c) {
			if c != '.' || whole != len(p) {
				return 0
			}
			whole = i
		}
	}
	scale := len(p) - whole - 1
	if whole == 0 || scale == 0 || p[0] == '0' && (whole > 1 || negative) {
		return 0
	}
	m.whole, m.scale = max(m.whole, whole), max(m.scale, scale)
	if scale > 0 && (scale != m.fewestPlaces || scale > m.zeroPlaces && p[len(p)-1] == '0') {
		m.addFraction(p[whole+1:])
	}
	switch {
	case scale < 0:
		return integer
	case scale == 3 && whole <= 3 && p[0] != '0':
		m.whole = max(m.whole, whole+scale)
		return pointOrGroup
	}
	return point
}

// groupMark returns the length of the mark between groups of digits at the start of p,
// other than a point or a comma.
func groupMark(p []byte) int {
	for _, mark := range [...]string{" ", "'", "\u00a0", "\u202f", "\u2019"} {
		if len(p) > len(mark) && string(p[:len(mark)]) == mark {
			return len(mark)
		}
	}
	return 0
}

// classifyNumber returns the class of a trimmed value, or other. It adds the value to m.
func classifyNumber(text []byte, m *magnitude) class {
	if c := plainNumber(text, m); c != 0 {
		return c
	}
	s := casts.Scanner{Rest: text}
	plus := s.Accept('+')
	negative := !plus && s.Accept('-')
	if casts.IsLetter(s.Peek(0)) {
		for _, word := range [...]string{"nan", "inf", "infinity"} {
			if len(word) == len(s.Rest) && strings.EqualFold(word, string(s.Rest)) {
				return nonFinite
			}
		}
		return other
	}
	var stack [48]byte
	digits := stack[:0] // without marks
	run := func() int {
		n := 0
		for casts.IsDigit(s.Peek(n)) {
			n++
		}
		digits = append(digits, s.Rest[:n]...)
		s.Skip(n)
		return n
	}
	zero := s.Peek(0) == '0'
	first := run()
	var group, mark byte // ' ' stands for all marks of groupMark
	groups, fraction := 0, 0
	for mark == 0 {
		c, size := s.Peek(0), 1
		if c != '.' && c != ',' {
			if c, size = ' ', groupMark(s.Rest); size == 0 {
				break
			}
		}
		s.Skip(size)
		switch n := run(); {
		case n == 3 && first >= 1 && first <= 3 && !zero && (group == 0 || group == c) && (groups > 0 || s.Peek(0)|0x20 != 'e'):
			group, groups = c, groups+1
		case c == ' ', c == group, c == ',' && (n == 0 || first == 0):
			return other
		default:
			mark, fraction = c, n
		}
	}
	power, c := 0, integer
	if s.Peek(0)|0x20 == 'e' && groups == 0 {
		s.Skip(1)
		if c = exponent; casts.IsDigit(s.Peek(0)) {
			c = bareExponent
		}
		sign := s.Sign()
		n, width := s.Digits(4)
		if power = int(sign * n); width == 0 {
			return other
		}
	}
	if !s.Done() || len(digits) == 0 {
		return other
	}
	if plus || zero && first > 1 {
		return padded
	}
	switch {
	case mark == '.' && groups > 0:
		c = groupedPoint
	case mark == ',' && groups > 0:
		c = groupedComma
	case mark == '.':
		c = point
	case mark == ',':
		c = comma
	case group == ' ':
		c = spaceGroups
	case groups > 1 && group == ',':
		c = commaGroups
	case groups > 1:
		c = pointGroups
	case group == ',':
		c, m.scale = commaOrGroup, max(m.scale, 3)
	case group == '.':
		c, m.scale = pointOrGroup, max(m.scale, 3)
	case c == integer && negative && zero: // only a float has a negative zero
		c = exponent
	}
	m.merge(measure(digits, power-fraction, negative, power != 0))
	return c
}

// measure returns the magnitude of digits * 10^power.
func measure(digits []byte, power int, negative, scientific bool) magnitude {
	digits = bytes.TrimLeft(digits, "0")
	m := magnitude{whole: max(0, len(digits)+power), scale: max(0, -power)}
	limit := "9223372036854775807"
	if negative {
		limit = "9223372036854775808"
	}
	m.beyondInt64 = len(digits) > len(limit) || len(digits) == len(limit) && string(digits) > limit
	significant := bytes.TrimRight(digits, "0")
	if order := len(digits) + power; len(digits) == 0 || len(significant) <= doubleDigits && order > -300 && order < 300 {
		return m
	}
	var in, out [64]byte
	x, err := casts.ParseDouble(strconv.AppendInt(append(append(in[:0], digits...), 'e'), int64(power), 10))
	prints := func(precision int, want []byte) bool {
		got, _, _ := bytes.Cut(strconv.AppendFloat(out[:0], x, 'e', precision, 64), []byte("e"))
		return got[0] == want[0] && string(got[min(2, len(got)):]) == string(want[1:])
	}
	// Programs print a double with the fewest digits, or in scientific notation with a
	// fixed number of them.
	m.beyondDouble = err != nil || !prints(-1, significant) && !(scientific && prints(len(digits)-1, digits))
	return m
}

// Marks says what the points and commas in a column's numbers mean.
type Marks struct {
	Comma   bool // the decimal mark is a comma
	Grouped bool // marks between groups of three digits are allowed
	// Ambiguous is set if the file does not show whether 1.234 has a fraction.
	Ambiguous bool
}

// accepted returns the classes of the numbers that can be read with the marks.
func (m Marks) accepted() class {
	const unmarked = integer | exponent | bareExponent | nonFinite
	switch {
	case m.Ambiguous:
		return unmarked | point
	case m.Comma && m.Grouped:
		return unmarked | comma | commaOrGroup | pointOrGroup | pointGroups | groupedComma | spaceGroups
	case m.Comma:
		return unmarked | comma | commaOrGroup
	case m.Grouped:
		return unmarked | point | pointOrGroup | commaOrGroup | commaGroups | groupedPoint | spaceGroups
	}
	return unmarked | point | pointOrGroup
}

// fractions returns the classes of the numbers that are no integers with the marks.
func (m Marks) fractions() class {
	const always = exponent | bareExponent | nonFinite | point | comma | groupedPoint | groupedComma
	if m.Comma {
		return always | commaOrGroup
	}
	return always | pointOrGroup
}

// rewrite appends a number as SQL spells it. It reports false if the number contradicts
// the marks. Text that is no number is left to the cast.
func (m Marks) rewrite(dst, text []byte) (_ []byte, ok bool) {
	text = trim(text)
	unpadded := bytes.TrimLeft(text, "+")
	for len(unpadded) > 1 && unpadded[0] == '0' && casts.IsDigit(unpadded[1]) {
		unpadded = unpadded[1:]
	}
	c := classifyNumber(unpadded, new(magnitude))
	if !c.has(numbers) || c == nonFinite {
		return append(dst, text...), !m.Comma || bytes.IndexByte(text, '.') < 0
	}
	decimal := byte('.')
	if m.Comma {
		decimal = ','
	}
	for _, b := range text {
		if b == decimal {
			dst = append(dst, '.')
		} else if casts.IsDigit(b) || b|0x20 == 'e' || b == '-' || b == '+' {
			dst = append(dst, b)
		}
	}
	return dst, c.only(m.accepted())
}
