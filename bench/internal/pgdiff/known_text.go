package pgdiff

func init() {
	known = append(known,
		rule{why: "numeric(p,s) with up to 38 digits has no NaN", form: `^cast .* to decimal\(`, skein: `ERROR 22(003|P02)`, pg: `"NaN"`},
		rule{why: "RE2's rules choose the first alternative", form: `^regexp_(substr|replace)`, expr: `'a\|ab'`, skein: `^\["`, pg: `^\["`},
		rule{why: "regexp_like ignores the flag g", form: `^regexp_like`, pg: `"global" option`},
		rule{why: "the escape character is not checked for a NULL text", form: `like\(|^substring`, skein: `^\[NULL\]`, pg: `ERROR 22025`},
		rule{why: "a zero byte as the escape of LIKE means no escape", form: `like\(bytea`, expr: `ESCAPE (CASE WHEN yes THEN )?'\\x00'`},
		rule{why: "PostgreSQL overflows in an intermediate integer", form: `^overlay|^to_char\(number`, skein: `^\["`, pg: `(integer|bigint) out of range`},
		rule{why: "PostgreSQL wraps an integer around when V shifts it", form: `^to_char\(number`, expr: `214748364.*99V9`, skein: `###`, pg: `^\[`},
		rule{why: "PostgreSQL overflows when it negates the length", form: `^right`, expr: `-2147483648`, skein: `^\[""\]`},
		rule{why: "the sign at a pole is arbitrary", form: `^cotd`, skein: `Infinity`, pg: `Infinity`},
		rule{why: "a subnormal result has few significant digits", form: `^atan2d`, skein: `e-31\d`, pg: `e-31\d`},
		rule{why: "to_char keeps the text that follows omitted digits", form: `^to_char\(number`, expr: `::(real|double).*'990.0%'`, skein: `%"`, pg: `[^%]"\]`},
		rule{why: "a LIKE pattern that ends in its escape is refused for every text", form: `like`, skein: `must not end with escape`, pg: `^\["`},
		rule{why: "[[:upper:]] never matches letters without case", expr: `日本語.*\[\[:upper:\]\]`, skein: `^\[`, pg: `^\[`},
		rule{why: "RE2's character classes are ASCII", form: `^regexp_(count|substr|replace)`, expr: `größe.*\[\[:upper:\]\].*'g?i'`, skein: `^\[`, pg: `^\[`},
		rule{why: "to_number reads group separators also with FM", form: `^to_number`, expr: `'1,234.56'.*'FM9,`, skein: `1234`},
	)
}
