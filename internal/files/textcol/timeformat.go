package textcol

import (
	"bytes"
	"math/bits"
	"strings"
)

// timeShapes is the set of the ways in which a column writes its times of day.
type timeShapes uint16

const (
	paddedHour timeShapes = 1 << iota // 09:30
	bareHour                          // 9:30
	noSeconds
	// wholeSeconds is followed by one bit for each length of a fraction, and one for all longer fractions.
	wholeSeconds

	longestFraction = 9
)

// add adds a value for which isTimeOfDay holds.
func (s *timeShapes) add(text []byte) {
	hour := bytes.IndexByte(text, ':')
	if hour == 1 {
		*s |= bareHour
	} else if text[0] == '0' {
		*s |= paddedHour
	}
	if rest := len(text) - hour; rest == len(":MM") {
		*s |= noSeconds
	} else {
		*s |= wholeSeconds << min(max(rest-len(":MM:SS."), 0), longestFraction+1)
	}
}

// TimeFormat returns the format of a column's times of day, from H:MM to HH:MM:SS.FFFFFFFFF, or "" if it has none as text.
// exact says that this format gives back the text of each value.
func (p *Profile) TimeFormat() (format string, exact bool) {
	if p.times == 0 {
		return "", false
	}
	hours, rest := p.times&(paddedHour|bareHour), p.times&^(paddedHour|bareHour)
	if format = "HH:MM"; hours == bareHour {
		format = "H:MM"
	}
	places := bits.TrailingZeros16(uint16(rest / wholeSeconds))
	uniform := bits.OnesCount16(uint16(rest)) == 1 && rest <= wholeSeconds<<longestFraction
	switch {
	case rest&noSeconds != 0:
	case uniform && places > 0:
		format += ":SS." + strings.Repeat("F", places)
	default:
		format += ":SS"
	}
	return format, uniform && hours != paddedHour|bareHour && !p.classes.has(spelledNull)
}
