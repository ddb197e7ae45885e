package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
)

// longComment makes a statement long if it stands between two of its tokens.
var longComment = "/*" + strings.Repeat(" ", 1<<20) + "*/"

// listOf returns n elements, which take turns among the patterns. # is the number of the element. They are so far apart
// that a few thousand make a list that is packed.
func listOf(n int, patterns ...string) string {
	elements := make([]string, n)
	for i := range elements {
		elements[i] = strings.ReplaceAll(patterns[i%len(patterns)], "#", fmt.Sprint(i))
	}
	return strings.Join(elements, ","+strings.Repeat(" ", 100))
}

// A statement is bound in another way once it has more than 1 MiB. § marks the place of the comment that makes it so.
func TestLongStatementsMeanWhatShortOnesDo(t *testing.T) {
	const n = 4000
	const tables = `DROP TABLE IF EXISTS t, k; DROP TYPE IF EXISTS mood; CREATE TYPE mood AS ENUM ('a', 'b');
		CREATE TABLE t (n serial, i bigint, s smallint, d numeric(12, 2), p numeric, r real, b boolean, c char(4), v varchar(9) DEFAULT 'none', at timestamptz, day date,
			span interval, u uuid, y bytea, j jsonb, a int[], m mood, ip inet, twice bigint GENERATED ALWAYS AS (2 * i) STORED);
		CREATE TABLE k (id int PRIMARY KEY, v text, r real, c char(6));
		INSERT INTO k SELECT g, nullif(g, 7), g + 0.1, g FROM generate_series(0, 9000, 7) g`
	const allOfT, allOfK = "SELECT md5(string_agg(t::text, '' ORDER BY n)) FROM t", "SELECT md5(string_agg(k::text, '' ORDER BY id)) FROM k"
	ids := listOf(n, "#", "-#", "'#'")
	conn := start(t).connect(t)
	for name, test := range map[string]struct{ dialect, text, check string }{
		"types": {text: "INSERT § INTO t (i, s, d, p, r, b, c, v, at, day, span, u, y, j, a, m, ip) VALUES " + listOf(n,
			`(#, -#, #.125, #.50, #.1, true, 'a', 'v#', '2026-01-01 10:00'::timestamp, '2026-01-02', '# s', '00000000-0000-0000-0000-000000000001', '\x00ff'::bytea, '{"a": #}', ARRAY[#, NULL], 'b', '10.0.0.1')`,
			`(NULL, NULL, NULL, NULL, NULL, NULL, NULL, DEFAULT, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`), check: allOfT},
		"computed":  {text: "INSERT § INTO t (n, i, b) VALUES " + listOf(n, "(DEFAULT, # + 1, now() IS NULL)", "(-#, length('a'), random() < 2)") + " RETURNING n, i, b", check: allOfT},
		"unpacked":  {text: "INSERT § INTO t (i) VALUES " + listOf(n, "(# + floor(random()))") + ", ((SELECT 5))", check: allOfT},
		"upsert":    {text: "INSERT § INTO k VALUES " + listOf(n, "(#, 'new')") + " ON CONFLICT (id) DO UPDATE SET v = k.v || excluded.v", check: allOfK},
		"first key": {text: "INSERT § INTO k VALUES " + listOf(n, "(#, 'a'), (#, 'b')") + " ON CONFLICT DO NOTHING", check: allOfK},
		"bad value": {text: "INSERT INTO k VALUES " + listOf(n, "(#, 'é')") + ", ('x', 'a'), (1, 'a' §)"},
		"uneven":    {text: "INSERT INTO k VALUES " + listOf(n, "(#, 'é')") + ", (1), (1, 'a' §)"},
		"late type": {text: "SELECT § a, b, c, pg_typeof(a), pg_typeof(b) FROM (VALUES " + listOf(n, "(#, NULL, '#')") + ", (0.5, DATE '2026-01-01', 1)) v(a, b, c)"},
		"decimals":  {text: "SELECT § sum(a), count(*) FILTER (WHERE a IN (" + listOf(n, "#.5") + ")) FROM (VALUES " + listOf(n, "(#.5::numeric(9, 1))") + ") v(a)"},
		"ordered":   {text: "SELECT § string_agg(b, ''), array_agg(a) FROM (VALUES " + listOf(n, "(#.5, 'a#')", "(-#, NULL)") + ") v(a, b)"},
		"union":     {text: "SELECT § 1 UNION ALL VALUES " + listOf(n, "('#')") + " ORDER BY 1"},
		"update":    {text: "UPDATE § k SET v = x.v FROM (VALUES " + listOf(n, "(#, 'v#')") + ") x(id, v) WHERE k.id = x.id", check: allOfK},
		"in":        {text: "SELECT § id, id IN (" + ids + "), id NOT IN (" + ids + ", NULL, 7000.0, 0.5) FROM k ORDER BY 1"},
		"not in":    {text: "DELETE § FROM k WHERE v NOT IN (" + listOf(n, "'#'") + ")", check: allOfK},
		"in types":  {text: "SELECT § id, r IN (" + listOf(n, "#.1") + "), c IN (" + listOf(n, "'# '") + ") FROM k ORDER BY 1"},
		"in groups": {text: "SELECT § id % 5000, max(id) IN (" + ids + ") FROM k GROUP BY 1 ORDER BY 1"},
		"in a join": {text: "SELECT § count(b.id) FROM k a LEFT JOIN k b ON a.id = b.id AND a.id IN (" + ids + ")"},
		"rows in":   {text: "SELECT § count(*) FROM k WHERE (id, v) IN (" + listOf(500, "(#, '#')") + ")"},
		"any":       {text: "SELECT § id, id = ANY (ARRAY[" + listOf(n, "#") + "]), v <> ALL (ARRAY[" + listOf(n, "'#'") + "]) FROM k ORDER BY 1"},
		"any text":  {text: "SELECT § id, id = ANY ('{" + strings.Repeat("7,14,", 30_000) + "NULL}'), v <> ALL ('{" + strings.Repeat("seventy,70,", 30_000) + "0}') FROM k ORDER BY 1"},
		"arrays":    {text: "SELECT § ARRAY[" + listOf(n, "#", "NULL") + ", 0.5], ARRAY[" + ids + "]::int8[], ARRAY[" + listOf(n, "[#]") + "]"},
		"strings":   {text: "SELECT § E'" + strings.Repeat(`a\n`, 999) + "', $$" + strings.Repeat("'", 999) + "$$, jsonb '[" + listOf(50, "#") + "]'"},
		"duckdb": {dialect: "duckdb",
			text: "SELECT § *, len([" + listOf(n, "#") + "]) FROM (VALUES " + listOf(n, "(# // 2, [#, 1], {Key: #})") + ") ORDER BY 1, 2 LIMIT 5"},
	} {
		t.Run(name, func(t *testing.T) {
			run := func(comment string) (outcome []string) {
				mustExec(t, conn, "RESET ALL", tables, "SET TimeZone = 'Asia/Tokyo'")
				if test.dialect != "" {
					mustExec(t, conn, "SET skein.dialect = "+test.dialect)
				}
				outcome, err := query(t, conn, strings.Replace(test.text, "§", comment, 1))
				if fails := name == "bad value" || name == "uneven"; fails != (err != nil) {
					t.Fatalf("with a comment of %d bytes: %v", len(comment), err)
				} else if fails {
					return []string{fmt.Sprintf("%#v", err)}
				}
				if test.check == "" {
					return outcome
				}
				stored, err := query(t, conn, test.check)
				harness.NoError(t, err)
				return append(outcome, stored...)
			}
			got, want := run(longComment), run("")
			if !slices.Equal(got, want) {
				t.Errorf("long:  %.600q\nshort: %.600q", strings.Join(got, ";"), strings.Join(want, ";"))
			}
		})
	}
}

func TestLongestStatement(t *testing.T) {
	const limit = 64 << 20
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (id int PRIMARY KEY, v text)", "INSERT INTO t VALUES (1, '')")
	const before, after = "SELECT length('", "')"
	text := before + strings.Repeat("x", limit-len(before)-len(after)) + after
	expectRows(t, conn, text, fmt.Sprint(limit-len(before)-len(after)))
	_, err := query(t, conn, text+" ")
	expectCode(t, err, "54000")

	// The constant exceeds every other message between nodes, and the statement is a named one.
	const size = 17 << 20
	_, err = conn.Prepare(harness.Context(t), "long", "UPDATE t SET v = '"+strings.Repeat("x", size)+"' WHERE id = $1")
	harness.NoError(t, err)
	_, err = conn.Exec(harness.Context(t), "long", 1)
	harness.NoError(t, err)
	expectRows(t, conn, "SELECT length(v) FROM t", fmt.Sprint(size))
	expectRows(t, conn, "SELECT statement FROM skein.recent_queries WHERE statement LIKE 'UPDATE%'",
		fmt.Sprintf("UPDATE t SET v = '***' WHERE id = $1 /* %d bytes */", size+33))
}

func TestLongScript(t *testing.T) {
	conn := start(t).connect(t)
	script := "CREATE TABLE t (v text);" + strings.Repeat("INSERT INTO t VALUES ('"+strings.Repeat("x", 20_000)+"');", 100)
	_, err := conn.Exec(harness.Context(t), script+"CREATE USER u PASSWORD = 'hunter2' 'hunter2'", pgx.QueryExecModeSimpleProtocol)
	if e := expectCode(t, err, "42601"); int(e.Position) <= len(script) || !strings.Contains(e.Message, "may hold a password") {
		t.Errorf("%v at %d", e, e.Position)
	}
	mustExec(t, conn, script)
	expectRows(t, conn, "SELECT count(*) FROM t", "100")
}

func TestTimeoutEndsALongStatementBeforeItRuns(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (i int)", "SET statement_timeout = '20ms'")
	for _, text := range []string{
		"INSERT INTO t VALUES " + strings.Repeat("(1 + 1), ", 2_000_000) + "('x')",
		strings.Repeat("SELECT 1;", 2_000_000) + "SELEC",
	} {
		_, err := query(t, conn, text)
		expectCode(t, err, "57014")
	}
}
