package dialect

import (
	"cmp"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// intervalUnits has the length of each unit, by its singular.
var intervalUnits = map[string]string{
	"microsecond": "1 microsecond", "millisecond": "1 millisecond", "second": "1 second", "minute": "1 minute",
	"hour": "1 hour", "day": "1 day", "week": "7 days", "month": "1 month", "quarter": "3 months", "year": "1 year",
	"decade": "10 years", "century": "100 years", "centuries": "100 years", "millennium": "1000 years", "millennia": "1000 years",
}

// IntervalUnit returns the length of a unit, or "" for another word. fractional says that a count keeps its fraction.
func IntervalUnit(word string) (length string, fractional bool) {
	word = strings.ToLower(word)
	length = cmp.Or(intervalUnits[strings.TrimSuffix(word, "s")], intervalUnits[word])
	return length, length == "1 second" || length == "1 millisecond"
}

// intervalCount rewrites
//
//	INTERVAL 7 DAYS     CAST(trunc(CAST(7 AS float8)) * INTERVAL '1 day' AS interval)
//	INTERVAL (x) DAY    CAST(trunc(CAST((x) AS float8)) * INTERVAL '1 day' AS interval)
//
// Seconds and milliseconds keep their fraction.
func intervalCount(x *text) {
	for i, t := range x.keywords() {
		if t.word != "interval" || x.are(i-2, ":", ":") || x.word(i-1) == "as" {
			continue
		}
		count, signed := i+1, x.word(i+1) == "-" && x.at(i+2).Kind == sqllex.Number
		if signed {
			count++
		}
		at := x.skip(count)
		unit := x.at(at)
		length, fractional := IntervalUnit(unit.word)
		field := slices.Contains(intervalFields, unit.word)
		// PostgreSQL takes the last word of SELECT INTERVAL '7' DAYS for an alias.
		alias := !field && (t.clause == "select" || t.clause == "returning") && (x.word(at+1) == "," || x.endsList(at+1))
		switch value := x.at(count); {
		case length == "":
			continue
		case value.Kind == sqllex.String, value.Kind == sqllex.Parameter:
			if field || alias {
				continue
			}
		case signed && alias, value.Kind != sqllex.Number && value.word != "(":
			continue
		}
		if fractional {
			x.replace(t, "CAST((CAST(")
		} else {
			x.replace(t, "CAST(trunc(CAST(")
		}
		x.replace(unit, " AS float8)) * INTERVAL '"+length+"' AS interval)")
	}
}
