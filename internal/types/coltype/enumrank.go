package coltype

import (
	"slices"
	"strings"
)

// A rank is the digits of a fraction. It does not end in the zero digit, so there is a rank
// between any two others. The space that ends a rank in a key sorts before all digits.
const (
	rankZero = '0'
	rankBase = 'z' - rankZero + 1
)

// EnumValues returns the values of a new enum type.
func EnumValues(labels []string) []EnumValue {
	const digits = rankBase - 1 // without zero
	width := 1
	for room := int(digits); room < len(labels); room *= digits {
		width++
	}
	values, rank := make([]EnumValue, len(labels)), make([]byte, width)
	for i, label := range labels {
		for at, n := width-1, i; at >= 0; at, n = at-1, n/digits {
			rank[at] = byte(rankZero + 1 + n%digits)
		}
		values[i] = EnumValue{Key: string(rank) + " " + label, Label: label}
	}
	return values
}

// InsertEnumValue returns a copy of values with a new one at a position. No key changes.
func InsertEnumValue(values []EnumValue, at int, label string) []EnumValue {
	var low, high string
	if at > 0 {
		low, _, _ = strings.Cut(values[at-1].Key, " ")
	}
	if at < len(values) {
		high, _, _ = strings.Cut(values[at].Key, " ")
	}
	return slices.Insert(slices.Clone(values), at, EnumValue{Key: rankBetween(low, high) + " " + label, Label: label})
}

// rankBetween returns a rank above low and below high. An empty bound is open.
func rankBetween(low, high string) string {
	var rank []byte
	for i, last := 0, high == ""; ; i++ {
		l, h := byte(rankZero), byte(rankZero+rankBase)
		if i < len(low) {
			l = low[i]
		}
		if i < len(high) {
			h = high[i]
		}
		switch {
		case h > l+1 && last: // Most values are appended, so the smallest step keeps ranks short.
			return string(append(rank, l+1))
		case h > l+1:
			return string(append(rank, l+(h-l)/2))
		case h > l:
			high = ""
		}
		rank = append(rank, l)
	}
}
