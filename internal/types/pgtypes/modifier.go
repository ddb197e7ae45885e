package pgtypes

// The bits of an interval's fields, in the grammar and in the upper half of a type modifier.
const (
	month, year, day     = 1 << 1, 1 << 2, 1 << 3
	hour, minute, second = 1 << 10, 1 << 11, 1 << 12
	allFields            = 1<<15 - 1
)

// IntervalFields spells the fields that an INTERVAL may name, by their bits.
var IntervalFields = map[int]string{
	year: "year", month: "month", day: "day", hour: "hour", minute: "minute", second: "second",
	year | month: "year to month", day | hour: "day to hour", day | hour | minute: "day to minute",
	day | hour | minute | second: "day to second", hour | minute: "hour to minute",
	hour | minute | second: "hour to second", minute | second: "minute to second",
}

// IntervalModifier returns the type modifier of an INTERVAL. fields may be "", and digits -1.
func IntervalModifier(fields string, digits int) int32 {
	mask := allFields
	for bits, name := range IntervalFields {
		if name == fields {
			mask = bits
		}
	}
	if mask == allFields && digits < 0 {
		return -1
	}
	return int32(mask<<16 | digits&0xffff)
}

// ModifierKey is the key of a field's metadata that has the type modifier, if the Arrow type lacks it.
const ModifierKey = "skein.postgresql_modifier"
