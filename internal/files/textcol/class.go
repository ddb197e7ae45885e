package textcol

import "strings"

// class is a set of the textual forms that values have.
type class uint64

const (
	integer      class = 1 << iota // -12
	exponent                       // 1e-05
	bareExponent                   // 12E3, which may be a code
	nonFinite                      // NaN, inf
	point                          // 1.5
	comma                          // 1,5
	pointOrGroup                   // 1.234
	commaOrGroup                   // 1,234
	groupedPoint                   // 1,234.5 or 1 234.5
	groupedComma                   // 1.234,5 or 1 234,5
	commaGroups                    // 1,234,567
	pointGroups                    // 1.234.567
	spaceGroups                    // 1 234 or 1'234
	padded                         // 007 or +1, whose first character a number would lose

	date        // any date or timestamp
	clock       // it has a time of day
	zoned       // it has an offset
	unzoned     // it has none
	nanos       // it has digits beyond microseconds
	distant     // it is outside the range of nanosecond timestamps
	shortYear   // 03/04/24
	orderNeeded // its valid orders give different days
	dotted      // 03.04.2024
	dashed      // 03-04-2024

	trueFalse // true or false, or a spelling that the user gave
	letterT
	letterF
	letterY
	letterN
	wordYes
	wordNo

	spelledNull // NA
	jsonString  // a JSON string that is no date, or a column of text cells
	array       // a JSON array
	object      // a JSON object
	timeOfDay   // a cell of a sheet with a time, or 9:30 with Conventions.Times
	duration    // a cell with an elapsed time
	other

	numbers  = padded - 1
	dates    = trueFalse - date
	booleans = spelledNull - trueFalse
)

// has reports whether the sets intersect.
func (c class) has(any class) bool { return c&any != 0 }

// only reports whether c is a subset.
func (c class) only(all class) bool { return c&^all == 0 }

// classifyWord returns the class of a value that starts with a letter, if it is a boolean.
func classifyWord(p []byte) class {
	if len(p) > len("false") {
		return other
	}
	for _, w := range [...]struct {
		word  string
		class class
	}{
		{"true", trueFalse}, {"false", trueFalse}, {"t", letterT}, {"f", letterF},
		{"y", letterY}, {"n", letterN}, {"yes", wordYes}, {"no", wordNo},
	} {
		if len(p) == len(w.word) && strings.EqualFold(w.word, string(p)) {
			return w.class
		}
	}
	return other
}

// isBoolean reports whether a column with these classes is boolean. Letters, yes and no
// count only in pairs: F alone may be a sex, and NO a country.
func (c class) isBoolean() bool {
	switch c &^ trueFalse {
	case 0, letterT | letterF, letterY | letterN, wordYes | wordNo:
		return c != 0
	}
	return false
}
