package pgdiff

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// The grammar of numeric expressions. In a production, <n> stands for a numeric or decimal, <i> for an integer, <e> for
// either, <f> for a float, <b> for a condition and <a> for an array.
//
// SQL does not say which of two errors comes first, nor which of 1.0 and 1.00 represents a group. So only the outermost
// operation may fail, on a single row, and such representatives go through trim_scale.
//
// The grammar avoids two documented differences. numeric(p,s) with up to 38 digits has no NaN, and the year of a date or
// timestamp column cannot be infinite.
var productions = map[string][]string{
	"n": list("(<n> + <e>)¦(<e> + <n>)¦(<n> - <e>)¦(<e> - <n>)¦(<n> * <e>)¦(<e> * <n>)¦(<n> * <n>)¦(- <n>)¦abs(<n>)¦sign(<n>)¦" +
		"(<n> / nullif(<e>, 0))¦(<e> / nullif(<n>, 0))¦(<n> / <divisor>)¦(<n> / <divisor>)¦(<n> % <divisor>)¦mod(<e>, nullif(<n>, 0))¦" +
		"div(<e>, nullif(<e>, 0))¦gcd(<n>, <e>)¦lcm(<e>, <n>)¦factorial(abs(<i> % 50))¦(<n> + '1.50')¦" +
		"sqrt(abs(<n>))¦exp(<n> % 70)¦ln(nullif(abs(<n>), 0))¦log(nullif(abs(<n>), 0))¦log(abs(<n>) + 1.001, abs(<n>) + 0.5)¦" +
		"power(nullif(abs(<n>), 0), <n> % 4)¦(nullif(<n>, 0) ^ (<i> % 6))¦power(10, <n> % 30)¦power(1 + <n> % 0.1, 360)¦" +
		"round(<n>)¦trunc(<n>)¦ceil(<n>)¦floor(<n>)¦round(<e>, <places>)¦trunc(<e>, <places>)¦trim_scale(<n>)¦" +
		"CASE WHEN <b> THEN <n> ELSE <e> END¦CASE WHEN <b> THEN <e> WHEN <b> THEN <n> END¦CASE <n> WHEN <e> THEN <e> ELSE <n> END¦" +
		"coalesce(<n>, <e>)¦coalesce(<e>, <n>, '0.0')¦nullif(<n>, <e>)¦greatest(<n>, <e>)¦least(<e>, <n>, <e>)¦" +
		"<e>::numeric¦<f>::numeric¦<e>::text::numeric¦nullif(<n> % 1000, 'NaN')::<decimal>¦(<n> % 1e20)::<wide>¦" +
		"(<a>)[1]¦(<a>)[2]¦(to_jsonb(<n>) #>> '{}')::numeric¦(jsonb_build_object('k', <n>) ->> 'k')::numeric¦" +
		"(doc -> 'k')::numeric¦(to_json(<a>) ->> 0)::numeric¦jsonb_path_query_first(doc, '<path>')::numeric¦" +
		"extract(<field> FROM <moment>)¦extract(<clock> FROM <duration>)¦extract(<calendar> FROM <date>)¦" +
		"extract(year FROM nullif(moment, 'infinity'))¦extract(year FROM date 'infinity')"),
	"i": list("scale(<n>)¦min_scale(<n>)¦nullif(<n> % 30000, 'NaN')::<integer>¦length(<n>::text)¦array_position(<a>, <n>)¦" +
		"width_bucket(nullif(<n>, 'NaN'), -10, <divisor>, 7)¦width_bucket(<n>, ARRAY[-1, 0.5, 1.00, 1e10])"),
	"f": list("round(<n> % 1e30, 40)::float8¦round(<n> % 1e9, 9)::real¦(<f> + round(<n> % 1e9, 20))¦(<f> * 1.5)"),
	"b": list("<n> <compare> <e>¦<e> <compare> <n>¦<n> <compare> <constant>¦<n> BETWEEN <e> AND <e>¦<n> IS NULL¦" +
		"<e> IN (1.0, 0, <constant>, <constant>)¦<n> NOT IN (<e>, 1)¦<n> = ANY (<a>)¦<a> <compare> <a>¦<a> && <a>¦" +
		"<n> IS DISTINCT FROM <e>¦<f> <compare> round(<n> % 1e9, 20)¦to_jsonb(<n>) = to_jsonb(<e>)"),
	"a": list("ARRAY[<n>, <e>]¦ARRAY[<e>, <n>, <n>]¦(<a> || <n>)¦(<a> || <a>)¦array_prepend(<n>, <a>)¦array_remove(<a>, 1.0)¦" +
		"array_replace(<a>, 0.0, <n>)¦<a>::text::numeric[]¦ARRAY[<i>]::numeric[]¦coalesce(<a>, <a>)"),

	"printed": list("<n>::text¦(<n> || ' x')¦concat(<n>, ' ', <e>)¦format('%s %L', <n>, <n>)¦md5(<n>::text)¦to_char(<n>, '<template>')¦" +
		"pg_size_pretty(<n>)¦to_jsonb(<n>)¦json_build_array(<n>, <a>)¦jsonb_set(doc, '{k}', to_jsonb(<n>))¦array_to_string(<a>, ';')¦" +
		"ROW(<n>, <e>)::text¦<a>¦<a>¦<b>¦<b>¦<i>¦<f>"),
	"failing": list("<e> / <n>¦<n> % <e>¦div(<n>, <e>)¦sqrt(<n>)¦ln(<n>)¦log10(<n>)¦log(<e>, <e>)¦exp(<n>)¦power(<n>, <e>)¦<e> ^ <n>¦" +
		"<n>::<integer>¦<n>::real¦<n>::float8¦nullif(<n>, 'NaN')::<decimal>¦<e>::<wide>¦<f>::<wide>¦<n>::numeric(3,5)¦" +
		"width_bucket(<n>, <e>, <e>, 10)¦to_number(<n>::text, '<pattern>')¦to_jsonb(<n>)::numeric"),
	"total": list("sum(<e>)¦sum(<n>)¦avg(<e>)¦avg(<n>)¦var_pop(<e>)¦variance(<e>)¦stddev(<e>)¦stddev_pop(<e>)¦" +
		"sum(<n>) FILTER (WHERE <b>)"),
	"aggregate": list("<total>¦<total>¦<total>¦<total> * <total>::numeric¦round(<total> / <divisor>, 4)¦count(DISTINCT <n>)¦" +
		"trim_scale(min(<n>))¦trim_scale(max(<n>))¦trim_scale(sum(DISTINCT <n>))¦array_agg(<n> ORDER BY id)¦jsonb_agg(<n> ORDER BY id)¦" +
		"array_agg(id ORDER BY <key> DESC, id)¦trim_scale(percentile_disc(0.4) WITHIN GROUP (ORDER BY <key>))¦" +
		"trim_scale(mode() WITHIN GROUP (ORDER BY <key>))"),
	"window": list("<total> OVER (<frame>)¦<total> OVER (<frame>)¦trim_scale(min(<n>) OVER (<frame>))¦" +
		"max(<n>) OVER (ORDER BY id ROWS 2 PRECEDING)¦lag(<n>, 1, <e>) OVER (ORDER BY id)¦first_value(<n>) OVER (ORDER BY <key>, id)¦" +
		"rank() OVER (ORDER BY <key> DESC)¦count(*) OVER (PARTITION BY <key>)"),
	"frame": list("¦ORDER BY id¦PARTITION BY id % 2¦ORDER BY id ROWS 2 PRECEDING¦ORDER BY id ROWS BETWEEN 1 FOLLOWING AND 3 FOLLOWING¦" +
		"ORDER BY id ROWS 3 PRECEDING EXCLUDE CURRENT ROW¦ORDER BY <key> RANGE BETWEEN <offset> PRECEDING AND <offset> FOLLOWING¦" +
		"ORDER BY <key> DESC RANGE BETWEEN <offset> FOLLOWING AND UNBOUNDED FOLLOWING"),
	"key": list("<column>¦coalesce(<n>, <column>)"),
	"e":   list("<n>¦<n>¦<i>"),

	"column":   list("plain¦plain¦other¦price¦short¦short¦long¦full38¦wide"),
	"divisor":  list("3¦7.0¦100¦0.03¦-12.50¦9999¦10000.0¦123456789.123456789"),
	"places":   list("0¦1¦2¦2¦5¦19¦25¦45¦-1¦-3¦-40¦id % 7 - 2"),
	"offset":   list("0¦1¦0.5¦100.25¦1e-25¦1e40¦'Infinity'::numeric"),
	"compare":  list("=¦<>¦<¦<=¦>¦>="),
	"integer":  list("smallint¦integer¦bigint"),
	"decimal":  list("numeric(4)¦numeric(10,2)¦numeric(18,6)¦numeric(30,10)¦numeric(38,19)¦numeric(38,30)"),
	"wide":     list("numeric(39,2)¦numeric(65,30)¦numeric(1000,60)¦numeric(78)¦numeric(20,-2)"),
	"template": list("FM999,999,990.00¦9999.9999¦S0000¦9.999EEEE¦999V99¦999PR¦FM99999999999999999999999.9999999999999999999999999"),
	"pattern":  list("999999.9999¦S999D99¦99V99¦9999999999999999999999999.9999999999999999999999999"),
	"path":     list("$.k + 1¦$.k * 1.10¦$.k / 3¦$.k % 0.7¦-$.k¦$.k.floor()¦$.k.ceiling()¦$.k.abs()¦$.k.decimal(500, 3)"),
	"field":    list("<clock>¦<calendar>"),
	"clock":    list("epoch¦second¦milliseconds¦microseconds¦minute¦hour"),
	"calendar": list("epoch¦julian¦month¦doy"),
	"moment":   list("moment¦moment::timestamptz¦timestamp '2024-02-29 12:34:56.5'¦timestamp '-infinity'"),
	"date":     list("moment::date¦date '1969-07-20'"),
	"duration": list("(moment - timestamp '2001-02-03')¦time '01:02:03.04'¦interval '1 year 2 days 3.25 seconds'"),
}

// leaves replace the productions of the recursive symbols at the greatest depth.
var leaves = map[string][]string{
	"n": list("<column>¦<constant>"),
	"i": list("small¦whole¦big¦0¦1¦2¦10¦(-3)¦100¦4294967296"),
	"f": list("float¦single¦0.1::float8"),
	"b": list("id % 2 = 0¦<column> <compare> <constant>"),
	"a": list("items¦'{1.0,2.50,NULL}'::numeric[]¦ARRAY[1.5, 2.25]"),
}

// queries are the statements around the expressions. <rows> and <row> select from the table.
var queries = []struct {
	name   string
	weight int
	text   string
}{
	{"value", 16, "SELECT <n> FROM <rows> ORDER BY id"},
	{"printed", 5, "SELECT <printed> FROM <rows> ORDER BY id"},
	{"failing", 6, "SELECT <failing> FROM <row>"},
	{"filter", 2, "SELECT id FROM <rows> AND <b> ORDER BY id"},
	{"aggregate", 2, "SELECT <aggregate> FROM <rows>"},
	{"grouped", 2, "SELECT <aggregate> FROM <rows> GROUP BY id % 2 ORDER BY id % 2"},
	{"window", 3, "SELECT <window> FROM <rows> ORDER BY id"},
	{"group key", 1, "SELECT min(id) FROM <rows> GROUP BY <key> ORDER BY 1"},
	{"sort key", 1, "SELECT id FROM <rows> ORDER BY <key> DESC, id LIMIT 4"},
	{"join", 1, "SELECT x || ' ' || y FROM (SELECT id, <n> AS x FROM <rows>) l " +
		"JOIN (SELECT id, <e> AS y FROM <rows>) r ON x <compare> y ORDER BY l.id, r.id"},
	{"union", 1, "SELECT x FROM (SELECT id, <n> AS x FROM <rows> UNION ALL SELECT -1 - id, <e> FROM <rows>) u ORDER BY id"},
	{"series", 1, "SELECT generate_series(<n> % 3, 4, abs(<divisor> % 2) + 0.25) AS x FROM <row> ORDER BY x"},
}

// phrase is a text that the grammar derives from a symbol.
type phrase struct {
	symbol, text string
	parts        []phrase
}

var placeholder = regexp.MustCompile(`<[a-z]+>`)

// expand replaces the symbols in a production. Recursive ones nest at most depth times.
func expand(r *rand.Rand, production string, depth int) (p phrase) {
	p.text = placeholder.ReplaceAllStringFunc(production, func(symbol string) string {
		symbol = strings.Trim(symbol, "<>")
		part := derive(r, symbol, depth)
		part.symbol = symbol
		p.parts = append(p.parts, part)
		return part.text
	})
	return p
}

func derive(r *rand.Rand, symbol string, depth int) phrase {
	switch {
	case symbol == "constant":
		return phrase{text: numericConstant(r)}
	case symbol == "row":
		return phrase{text: fmt.Sprint("numbers WHERE id = ", r.IntN(numericRows))}
	case symbol == "rows":
		first := r.IntN(numericRows)
		return phrase{text: fmt.Sprintf("numbers WHERE id BETWEEN %d AND %d", first, first+r.IntN(10))}
	case leaves[symbol] == nil:
		return expand(r, pick(r, productions[symbol]), depth)
	case depth <= 0 || symbol == "i" && r.IntN(3) > 0:
		return expand(r, pick(r, leaves[symbol]), 0)
	}
	return expand(r, pick(r, productions[symbol]), depth-1-r.IntN(4)/3)
}
