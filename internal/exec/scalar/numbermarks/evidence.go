// Package numbermarks finds out whether the point in a text such as 1.234 separates thousands.
//
// A cast always takes it as the decimal mark. Another value of the column, such as 1.234,5, may show that this is wrong.
package numbermarks

import (
	"bytes"

	"skein/internal/exec/scalar/casts"
)

// Evidence is a set of facts about numbers. That of a column is the union of those of its values. Workers send its bits.
type Evidence int32

const (
	ambiguous    Evidence = 1 << iota // 1.234
	decimalPoint                      // 1.5, 0.125 or 1,234.5
	pointGroups                       // 1.234.567, or a decimal comma as in 1.234,5 and 2,5
)

// groupDigits is the number of digits between two marks that separate thousands.
const groupDigits = 3

// EvidenceOf returns what a text shows. One that is no number shows nothing.
func EvidenceOf(text []byte) Evidence {
	text = bytes.TrimSpace(text)
	at := len(text) - 1 // of the last mark
	for at >= 0 && casts.IsDigit(text[at]) {
		at--
	}
	hasDigitsAround := at > 0 && at < len(text)-1
	if !hasDigitsAround || text[at] != '.' && text[at] != ',' {
		return 0
	}
	whole, isPoint := text[:at], text[at] == '.'
	if whole[0] == '-' || whole[0] == '+' {
		whole = whole[1:]
	}
	mayEndGroup := len(text)-at-1 == groupDigits
	switch {
	case isPoint && mayEndGroup && isGrouped(whole, '.') && len(whole) <= groupDigits:
		return ambiguous
	case isPoint && mayEndGroup && isGrouped(whole, '.'):
		return pointGroups
	case isPoint && (isDigits(whole) || isGrouped(whole, ',')):
		return decimalPoint
	case isPoint, mayEndGroup && isGrouped(whole, ','):
		return 0
	case isDigits(whole) || isGrouped(whole, '.'):
		return pointGroups
	}
	return 0
}

func isDigits(text []byte) bool {
	for _, c := range text {
		if !casts.IsDigit(c) {
			return false
		}
	}
	return len(text) > 0
}

// isGrouped reports whether a text is a positive integer with a mark before each group of thousands, if it has any.
func isGrouped(text []byte, mark byte) bool {
	for len(text) > groupDigits {
		at := len(text) - groupDigits - 1
		if text[at] != mark || !isDigits(text[at+1:]) {
			return false
		}
		text = text[:at]
	}
	return isDigits(text) && text[0] != '0'
}

// isPlain is a fast test for a text that cannot show pointGroups, because it has no comma and at most one point.
func isPlain(text []byte) bool {
	points := 0
	for _, c := range text {
		if c == ',' {
			return false
		}
		if c == '.' {
			points++
		}
	}
	return points <= 1
}

// arePlain is a faster test that none of some adjacent texts shows pointGroups. Without a comma, that takes two groups
// at the end of a text, so it reads only three bytes of each.
func arePlain(data []byte, offsets []int32) bool {
	if bytes.IndexByte(data[offsets[0]:offsets[len(offsets)-1]], ',') >= 0 {
		return false
	}
	const group = int32(len(".000"))
	start := offsets[0]
	for _, end := range offsets[1:] {
		if end-start > 2*group {
			hasTwoGroups := data[end-2*group] == '.' && data[end-group] == '.'
			if hasTwoGroups || !casts.IsDigit(data[end-1]) { // Spaces may follow the groups.
				return false
			}
		}
		start = end
	}
	return true
}

// mayEndInGroup is a fast test that holds for each ambiguous text. Spaces may follow its group.
func mayEndInGroup(text []byte) bool {
	at := len(text) - groupDigits - 1
	return at > 0 && (text[at] == '.' || !casts.IsDigit(text[len(text)-1]))
}

// HasAmbiguous reports whether some number has a point that may separate thousands.
func (e Evidence) HasAmbiguous() bool { return e&ambiguous != 0 }

// ShowsDecimalPoint reports whether some number has a point that can only be the decimal mark.
func (e Evidence) ShowsDecimalPoint() bool { return e&decimalPoint != 0 }

// IsMisread reports whether a cast takes a point as the decimal mark, although the other numbers show that it is none.
func (e Evidence) IsMisread() bool { return e == ambiguous|pointGroups }

// MisreadNotice returns the notice for IsMisread. subject names the numbers, as in `column "amount"`.
func MisreadNotice(subject string) string {
	return "the cast of " + subject + " takes the point in a number such as 1.234 as the decimal mark, although its other values " +
		"show that a point may separate thousands; replace(replace(x, '.', ''), ',', '.') converts such numbers"
}
