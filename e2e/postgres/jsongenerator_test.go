package postgres

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
)

// jsonGenerator makes documents, and queries of their paths.
type jsonGenerator struct {
	*rand.Rand
	forms []string // of expressions; see expression
}

var (
	jsonNumbers = strings.Fields(`0 1 2 -1 7 1.0 1.50 1.5 -0 -0.0 0.10 2.5 1e2 1E-3 40000 3000000000 9007199254740993 9007199254740992
		9223372036854775807 9223372036854775808 -9223372036854775808 0.1234567890123456789 99999999999999.9 1.000000000000000000 1e400`)
	jsonStrings = []string{`""`, `"a"`, `"b"`, `"x"`, `"1"`, `" 7 "`, `"1.5"`, `"true"`, `"null"`, `"é\n\"\\"`, `"\ud83d\ude00"`,
		`"{\"a\": 1}"`}
	jsonKeys = []string{"a", "b", "a.b", "0", "", `q"é`}
	// jsonPaths has the members of a document, with slashes between keys, and some that none has.
	jsonPaths = strings.Fields(`int int price number text flag mixed mixed rare drift drift list list/0 list/-1 list/a none
		o o/a o/b o/b/a o.a tree tree/a tree/a tree/a/b tree/a.b tree/0 tree/0/a tree/ tree/q"é k7`)
)

func (g jsonGenerator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g jsonGenerator) scalar() string {
	return g.pick(g.pick(jsonNumbers...), g.pick(jsonStrings...), g.pick("null", "true", "false", "1", `"a"`))
}

func (g jsonGenerator) value(depth int) string {
	kind := g.IntN(4)
	if depth == 0 || kind == 0 {
		return g.scalar()
	}
	parts := make([]string, g.IntN(4))
	for i := range parts {
		if parts[i] = g.value(depth - 1); kind > 1 {
			parts[i] = strconv.Quote(g.pick("a", g.pick(jsonKeys...))) + ":" + parts[i]
		}
	}
	if kind == 1 {
		return "[" + strings.Join(parts, ",") + "]"
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// document returns the SQL of a document. Those of batch 0 are all objects, and the member drift has another kind in each batch.
func (g jsonGenerator) document(id, batch int) string {
	var members []string
	add := func(percent int, key, value string) {
		if g.IntN(100) < percent {
			members = append(members, strconv.Quote(key)+":"+value)
		}
	}
	add(100, "int", strconv.Itoa(id))
	add(95, "price", fmt.Sprintf("%d%s", id/9, g.pick("", ".5", ".50", ".25", ".005")))
	add(90, "number", g.pick(jsonNumbers...))
	add(100, "text", g.pick(jsonStrings...))
	add(70, "flag", g.pick("true", "false", "null"))
	add(90, "mixed", g.value(g.IntN(2)))
	add(1, "rare", g.scalar())
	add(100, "drift", []string{strconv.Itoa(id % 3), `"1"`, "1.5", `{"a":1}`}[batch%4])
	add(80, "list", g.pick(`[]`, `["a","b"]`, `[1,2.0,null]`, `[{"a":1},{"a":[2,"x"]}]`, `[[1],"x"]`))
	add(90, "o", fmt.Sprintf(`{"a":%d,"b":{"a":%s}}`, id%8, g.pick(jsonStrings...)))
	add(50, "o.a", g.scalar())
	add(80, "tree", g.value(3))
	add(100, "k"+strconv.Itoa(id), g.scalar())
	object := "{" + strings.Join(members, ",") + "}"
	if batch > 0 && g.IntN(20) == 0 {
		return g.pick("NULL", "'{}'", `'"text"'`, `'["int",1]'`, "'["+object+"]'", "'"+g.value(2)+"'")
	}
	return "'" + object + "'"
}

// The forms of expressions. A leading ? marks a condition.
var (
	postgresJSONForms = []string{
		"<json>", "<text>", "jsonb_typeof(<json>)", "(<text>)::<type>", "(<text>)::<type>", "(<json>)::<type>", "<json> -> 0",
		"<json> ->> -1",
		"CASE WHEN jsonb_typeof(<json>) = 'number' THEN (<text>)::numeric END", "CASE WHEN <text> ~ '^[0-9]{1,4}$' THEN (<text>)::int END",
		"jsonb_path_query_first(d, '<path>')", "jsonb_path_query_array(d, '<path>[*]', '{}', true)",
		"jsonb_path_query_first(d, '<path>.type()')", "jsonb_path_query_first(<json>, '$.a')", "coalesce(<text>, d ->> 'text')",
		"?<json> IS NULL", "?<text> IS NULL", "?d IS NULL", "?<text> = '<word>'", "?<text> IN ('1', 'a')", "?<text> LIKE '1%'",
		"?<json> = '<scalar>'", "?jsonb_typeof(<json>) = '<kind>'", "?(<text>)::numeric <order> <number>", "?(<text>)::int <order> 7",
		"?(d ->> 'price')::<fraction> <order> <number>", "?(d ->> 'int')::int <order> <number>", "?(d ->> 'flag')::boolean",
		"?d ? '<word>'", "?<json> ? '<word>'", "?<json> ?| ARRAY['a', '<word>', NULL]", "?d ?& ARRAY['int', '<word>']",
		"?d @> '<pattern>'", "?d @> '<pattern>'", "?'<pattern>' <@ d", "?<json> @> '<value>'", `?d @> '{"flag": true, "text": <scalar>}'`,
		"?d @? '<path>'", "?d @? '<path> ? (@ <op> <scalar>)'", "?d @? '<path>[*] ? (@ <op> <scalar>)'",
		"?d @? '<path> ? (@.a <op> <scalar> || !(@.b <op> <scalar>))'", "?d @? '<path> ? (@ <op> $.o.a)'",
		"?jsonb_path_exists(d, '<path>')",
		"?d @@ '<path> <op> <scalar>'", "?d @@ '<path> <op> <number> && $.flag == true'", "?d @@ '<path>'", "?<json> @@ '$ <op> <scalar>'",
		`?jsonb_path_match(d, '<path> <op> $v', '{"v": <scalar>}')`, `?d @@ '<path> starts with "a"'`,
	}
	// standardJSONForms need PostgreSQL 17.
	standardJSONForms = []string{
		"JSON_VALUE(d, '<path>')", "JSON_VALUE(d, '<path>' RETURNING <type>)", "JSON_QUERY(d, '<path>')",
		"JSON_QUERY(d, '<path>' WITH WRAPPER)",
		"JSON_VALUE(d, '<path>' DEFAULT 'none' ON EMPTY DEFAULT 'bad' ON ERROR)", "JSON_VALUE(d, '<path>' ERROR ON ERROR)",
		"?JSON_EXISTS(d, '<path>')", "?JSON_EXISTS(d, '<path>' TRUE ON ERROR)", "?JSON_VALUE(d, '<path>' RETURNING int) <order> 1",
	}
	skeinJSONForms = []string{
		"json_extract(d, '<pointer>')::text", "json_extract_string(d, '<pointer>')",
		"json_extract_string(json_extract(d, '<pointer>'), '$.a')",
		"json_extract_string(d, '<pointer>')::<type>", "json_extract(d, '<pointer>')::<type>", "d::json -> 'tree' ->> 'a'",
		"TRY_CAST(<text> AS <type>)", "TRY_CAST(<json> AS <type>)", "?TRY_CAST(<text> AS smallint) IS NULL", "?<text> <order> '<word>'",
		"?TRY_CAST(<text> AS <fraction>) <order> <number>", "jsonb_path_query_array(d, '<path>.keyvalue()', '{}', true)",
	}
)

var placeholder = regexp.MustCompile(`<[a-z]+>`)

// expression returns a value, or a condition, over one path of the column d.
func (g jsonGenerator) expression(condition bool) string {
	form, isCondition := strings.CutPrefix(g.pick(g.forms...), "?")
	if condition && !isCondition {
		return g.expression(true)
	}
	keys := strings.Split(g.pick(jsonPaths...), "/")
	if isCondition {
		form = g.pick("", "", "", "NOT ") + "(" + form + ")"
	}
	return "(" + placeholder.ReplaceAllStringFunc(form, func(name string) string { return g.part(name, keys) }) + ")"
}

var jsonChoices = map[string][]string{
	"<type>":     {"int", "bigint", "smallint", "float8", "real", "numeric", "numeric(6,2)", "boolean"},
	"<fraction>": {"float8", "numeric", "numeric(9,1)"},
	"<word>":     {"a", "b", "1", "x", "text", "rare", "o.a", "", "true"},
	"<kind>":     {"null", "boolean", "number", "string", "array", "object", "other"},
	"<order>":    {"=", "<>", "<", "<=", ">", ">="},
	"<op>":       {"==", "==", "!=", "<", "<=", ">", ">="},
	"<number>":   {"0", "1", "1.5", "7.25", "40", "500.005", "4500", "9007199254740992"},
}

// part returns the text for a placeholder.
func (g jsonGenerator) part(name string, keys []string) string {
	quoted := make([]string, len(keys))
	for i, key := range keys {
		quoted[i] = strconv.Quote(key)
	}
	joined := func(separator string) string { return "'" + strings.Join(keys, "'"+separator+"'") + "'" }
	arrows, list := "d -> "+joined(" -> "), "'{"+strings.Join(quoted, ",")+"}'"
	switch name {
	case "<json>":
		return "(" + g.pick(arrows, "d #> "+list, "d["+joined("][")+"]", "jsonb_extract_path(d, "+joined(", ")+")") + ")"
	case "<text>":
		last := strings.LastIndex(arrows, "->") + len("->")
		return "(" + g.pick(arrows[:last]+">"+arrows[last:], "d #>> "+list, "jsonb_extract_path_text(d, "+joined(", ")+")") + ")"
	case "<path>":
		return g.pick("", "", "strict ") + "$." + strings.Join(quoted, ".")
	case "<pointer>":
		return "/" + strings.Join(keys, "/")
	case "<pattern>":
		return "{" + strings.Join(quoted, ":{") + ":" + g.value(g.IntN(2)) + strings.Repeat("}", len(keys))
	case "<scalar>":
		return g.scalar()
	case "<value>":
		return g.value(1)
	}
	return g.pick(jsonChoices[name]...)
}

// jsonQueries put a value <v> and a condition <c> into each kind of operator. None needs whole documents itself.
var jsonQueries = []string{
	"SELECT id, <v>, <c> FROM docs",
	"SELECT id, <v> FROM docs WHERE <c>",
	"SELECT count(*) FROM docs WHERE <c>",
	"SELECT id FROM docs WHERE <c> OR id = 3",
	"SELECT <v> FROM docs WHERE id = <id>",
	"SELECT <v> FROM docs WHERE id + 0 = <id>",
	"SELECT <v>::text, count(*), count(*) FILTER (WHERE <c>) FROM docs GROUP BY 1",
	"SELECT id, <v> FROM docs WHERE <c> ORDER BY id % 17 DESC, id LIMIT 5",
	"SELECT id, <v>, count(*) OVER (PARTITION BY <c>) FROM docs",
	"SELECT id, <v> FROM (SELECT *, row_number() OVER (PARTITION BY id % 7 ORDER BY id) AS r FROM docs) s WHERE r <= 2",
	"SELECT n, <v> FROM docs JOIN picks ON id = n WHERE <c>",
	"SELECT n, <v>, <c> FROM picks LEFT JOIN docs ON id = n",
	"SELECT n, id FROM docs RIGHT JOIN picks ON id = n AND (<c> OR n < 0)",
	"SELECT n, <v> FROM docs JOIN picks ON id = n ORDER BY n LIMIT 4",
	"SELECT n, (SELECT <v> FROM docs WHERE id = n) FROM picks",
	"SELECT n FROM picks WHERE NOT EXISTS (SELECT 1 FROM docs WHERE id = n AND <c>)",
	"WITH w AS MATERIALIZED (SELECT * FROM docs) SELECT id, <v> FROM w WHERE id IN (SELECT id + 1 FROM w WHERE <c>)",
	"SELECT id, <v> FROM (SELECT * FROM docs WHERE id < 90 UNION ALL SELECT n, jsonb_build_object('int', n) FROM picks) u",
	"SELECT id, i, <v> FROM docs, generate_series(1, id % 3) i WHERE id < 200",
	"SELECT n, <v> FROM picks JOIN (SELECT id, d -> 'tree' AS d FROM docs) s ON id = n",
}

func fillJSONQuery(text, value, condition string, id int) string {
	return strings.NewReplacer("<v>", value, "<c>", condition, "<id>", strconv.Itoa(id)).Replace(text)
}
