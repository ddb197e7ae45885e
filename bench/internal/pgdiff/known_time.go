package pgdiff

// docs/sql/datetime.md and docs/sql/profiles.md list these differences. The comparison runs over Flight.
func init() {
	const temporal = `date|time|interval`
	known = append(known,
		rule{why: "PostgreSQL has infinite intervals only from version 17", form: `interval`, skein: `"-?infinity"`, pg: `ERROR 2200[78]`},
		rule{why: "dates and timestamps have the range of their Arrow types", form: temporal, skein: `"(\d{4,}-.* BC"|\d{6,}-)`, pg: `ERROR 22008`},
		rule{why: "the time of an interval is 64 bits of nanoseconds", form: `interval`, skein: `ERROR 22008 interval out`, pg: `\d{7,}:\d\d:`},
		rule{why: "extract(julian) is a whole number", expr: `extract\(julian `, skein: `^\["\d+"\]`, pg: `\d\.\d`},
		rule{why: "timestamps round halves up", form: `^cast .* to timestamp(tz)?\(`, expr: `'1\d{3}-[^']*\.\d*5\b`, skein: `^\[`, pg: `^\[`},
		rule{why: "to_char of an empty pattern is empty", form: `^to_char\((time|interval)`, skein: `^\[""\]`, pg: `NULL`},
		rule{why: "an interval may repeat a unit", form: `interval`, expr: `'1 day 1 day'`, skein: `2 days`},
		rule{why: "an interval has no stray punctuation", form: `^cast text to interval`, expr: `'\d+%_'`, skein: `ERROR 22007`},
		rule{why: "date_trunc refuses a field that is no unit with 0A000", form: `^date_trunc`, skein: `0A000 .* not supported by date_trunc`, pg: `ERROR 22023`},
		rule{why: "an offset is less than 16 hours", form: `^timezone\(interval`, expr: `'25 hours'`, skein: `less than 16 hours`},
	)
}
