package parse

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"skein/sql/internal/dialect"
	"skein/sqlstate"
)

func TestDialectKeepsErrorPositions(t *testing.T) {
	for marked, message := range map[string]string{
		"SELECT 'é', TRY_CAST(? AS int) FROM t QUALIFY rank() OVER () = ^ORDER BY ALL": `"ORDER"`,
		"SELECT a FROM t GROUP BY ALL ORDER BY ALL ^nonsense":                          `"nonsense"`,
		"SELECT TRY_CAST(a AS ^) FROM t":                                               `")"`,
		"SELECT 'é' FROM t AS OF SYSTEM TIME ? AS x (a, b) ^y":                         `"y"`,
		"SELECT 1 FROM t AS OF SYSTEM TIME^":                                           "end of input",
		"SELECT 1 FROM t AS OF SYSTEM TIME '-1m' x ^(a, b c)":                          `"("`,
		"SELECT 1 FROM (SELECT 1) s ^AS OF SYSTEM TIME '-1m'":                          `"AS"`,
		"SELECT 1 FROM t AS OF SYSTEM TIME '-1m' ^AS OF SYSTEM TIME '-2m'":             `"AS"`,
		"FROM t SELECT * EXCLUDE (é,), {'a': [?]}.a[1] + ^WHERE true":                  `"WHERE"`,
		"FROM t SELECT a ^FROM u":                                                      `"FROM"`,
		"FROM t WHERE true ^SELECT a":                                                  `"SELECT"`,
		"FROM t SELECT a + -- comment^":                                                "end of input",
		"FROM t PIVOT (sum(a) FOR k IN (1 ^2))":                                        `"2"`,
		"FROM t UNION ALL BY NAME ^3":                                                  `"3"`,
		"SELECT {'a': 1, ^b}":                                                          `"b"`,
		"SELECT {'a': 1^)":                                                             `")"`,
		"SELECT a IN ^b || c":                                                          `"b"`,
		"SELECT a::struct(b int, c int ^d)":                                            `"d"`,
		"INSERT INTO t (a) ^BY NAME SELECT 1":                                          `"BY"`,
		"SELECT count() FILTER (a +^)":                                                 `")"`,
		"SELECT [1 + ^]":                                                               `"]"`,
		"SELECT f(a)[1^, 2]":                                                           `","`,
		"SELECT a,^, FROM t":                                                           `","`,
		"SELECT INTERVAL (1 +^) DAYS":                                                  `")"`,
		"INSERT OR IGNORE INTO t VALUES (1) ^ON CONFLICT DO NOTHING":                   `"ON"`,
		"SELECT 'é' == 1 // 2 ** 3 ^== 4":                                              `"=="`,
		"SELECT ?//?, 2**-1 + ^// 2":                                                   `"//"`,
		"PIVOT t ON é USING sum(a) ^3":                                                 `"3"`,
		"PIVOT t ON k ^WHERE a":                                                        `"WHERE"`,
		"PIVOT t ON k ^USING":                                                          `"USING"`,
		"SELECT x: 1 FROM VALUES (1), (2 +^)":                                          `")"`,
		"SUMMARIZE SELECT 1 +^":                                                        "end of input",
		"DROP TABLE a,^":                                                               "end of input",
		"UNDROP TABLE t AS u^, DROP a":                                                 `","`,
		"UNDROP TABLE t^, u":                                                           `","`,
		"UNDROP TABLE t AS ^":                                                          "end of input",
		"UNDROP TABLE ^AS u":                                                           `"AS"`,
		"^UNDROP VIEW v":                                                               `"UNDROP"`,
		"SELECT a FROM t QUALIFY a = ^":                                                "end of input",
	} {
		before, after, _ := strings.Cut(marked, "^")
		_, err := Parse(before + after)
		var e *sqlstate.Error
		if !errors.As(err, &e) || e.Position != len([]rune(before))+1 || !strings.HasSuffix(e.Message, message) {
			t.Errorf("%s: %v", marked, err)
		}
	}
}

func TestAsOfFindsTheEndOfItsTime(t *testing.T) {
	for i, time := range []string{
		"'-10m'", "$1", "now() - interval '1 h'", "now() - interval '1' hour", "- interval '1:2' minute to second",
		"timestamp with time zone '2026-01-01'", "'2026-01-01'::timestamp(3) without time zone AT TIME ZONE 'UTC'",
		"current_timestamp", "pg_catalog.now() - 2 * $1::interval", "(now())", "CASE WHEN true THEN now() END",
	} {
		for j, alias := range []string{"", "x", `AS "X y"`, "x (a, b)"} {
			rest := []string{"", "JOIN u ON true", ", u", "WHERE true", "UNION SELECT", "QUALIFY true"}[(i+j)%6]
			want, _ := Parse("SELECT FROM s.t " + alias + ` TABLESAMPLE "AS OF"(` + time + ") " + rest)
			for _, entry := range []string{alias + " AS OF SYSTEM TIME " + time, "as of system time " + time + " " + alias} {
				got, err := Parse("SELECT FROM s.t " + entry + " " + rest)
				if err != nil || !proto.Equal(withoutLocations(got[0].Tree), withoutLocations(want[0].Tree)) {
					t.Fatalf("%s %s: %v", entry, rest, err)
				}
			}
		}
	}
}

// lookalikes are PostgreSQL's statements that resemble the dialect.
var lookalikes = []string{
	"SELECT a * replace(b, c, d), (a) * exclude(b), t.* exclude, t.all * rename(c) FROM t pivot (a), unpivot(b)",
	"SELECT trim(FROM a), extract(day FROM b), a IS NOT DISTINCT FROM b, 1 AS from, 2 AS union FROM t",
	"SELECT interval '1' days, interval $1 weeks, interval - 1 days, a::interval(3) hours, interval '1' day",
	"SELECT by[1], between[1], value[1], t.select[1], a[1][2:], (a)[1], $1[1], ARRAY[[1], []], a::numeric(3)[4], b::int ARRAY[3]",
	"SELECT DISTINCT ON (a) (b)[1], a NOT BETWEEN (b)[1] AND (c).d, a AT TIME ZONE (b).c, a LIKE b ESCAPE (c)[1] ORDER BY (a)[1]",
	"SELECT sum(a) OVER (ROWS (b)[1] PRECEDING), sum(a) OVER (ORDER BY a DESC ROWS BETWEEN (b).c PRECEDING AND CURRENT ROW)",
	"SELECT a, values, set, insert OR replace FROM t ORDER BY a, values",
	"SELECT position(a IN b), position(a IN f(b)), a NOT IN (b), t.in c, 1 AS in FROM f() filter (a), g() AS struct(a int)",
	"SELECT 1, struct(a AND b), 1 + struct(a IS NULL), a::struct('b int')[], '{}'::int[] ORDER BY name",
	"SELECT (pivot), (unpivot + 1), (summarize(a)), json_array(pivot ABSENT ON NULL), a IS DISTINCT FROM (describe(b)) FROM (pivot p JOIN u ON a JOIN v USING (b)), (summarize s JOIN w ON c)",
	"INSERT INTO pivot (a) SELECT 1 FROM values v GROUP BY a ON CONFLICT DO NOTHING",
	"CREATE TABLE t (pivot int REFERENCES u ON UPDATE SET NULL, a int NOT NULL); CREATE TABLE u (summarize int)",
	"SELECT a[b:c], a::int, f(b := 1), (a).b, a IS NOT NULL, NOT NULL FROM t semi JOIN (u anti JOIN (SELECT) semi ON true) ON true, f() AS x(a int)",
	"DELETE FROM t USING sample WHERE '//' <> '=='",
	"GRANT SELECT ON ALL TABLES IN SCHEMA s TO u",
	"WITH a AS (SELECT), values AS (SELECT) INSERT INTO t SELECT a GROUP BY name ORDER BY position",
	"WITH a AS (SELECT) DELETE FROM t USING u, values",
	"UPDATE t SET a[1] = (b), set = 1, values = 2 FROM u",
	"INSERT INTO t (a[1]) VALUES (1) ON CONFLICT (a) DO UPDATE SET b = c IS DISTINCT FROM d",
}

func TestDialectLeavesLookalikes(t *testing.T) {
	for _, text := range lookalikes {
		if _, message, _, err := guardedParse(text); message != "" || err != nil {
			t.Fatalf("%s: %s %v", text, message, err)
		}
		if got := dialect.Clauses(dialect.Rewritten{SQL: text}, func(int) bool { return false }).SQL; got != text {
			t.Errorf("%s\nbecomes %s", text, got)
		}
	}
}

func TestDialectCountsTowardsNesting(t *testing.T) {
	for _, level := range []string{"{a: 1, b: ", "(PIVOT ", "(SUMMARIZE ", "[1, ", "PIVOT (f() FOR k IN (1)) JOIN u ON a AND b "} {
		if _, err := Parse("FROM t " + strings.Repeat(level, 400)); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
			t.Errorf("%s: %v", level, err)
		}
	}
}

func TestUndropHasItsNames(t *testing.T) {
	statements, err := Parse(`undrop table t; UNDROP TABLE skein.s."T" AS r.u; REINDEX TABLE t`)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{".t .", "s.T r.u", ". ."} {
		table, as := statements[i].Undrop()
		if got := table.GetSchemaname() + "." + table.GetRelname() + " " + as.GetSchemaname() + "." + as.GetRelname(); got != want {
			t.Errorf("statement %d has the names %q, want %q", i, got, want)
		}
	}
}

// FuzzDialect checks that the span of each statement parses as one statement, and that an error
// points into the text. A text that PostgreSQL accepts must keep its trees, also next to a statement
// that needs the dialect.
func FuzzDialect(f *testing.F) {
	f.Add("FROM read_delta(?) x (a) AS OF SYSTEM TIME now()-?, iceberg_scan(?) AS OF SYSTEM TIME ? y")
	f.Add("SELECT FROM t AS OF SYSTEM TIME now()-? x (a) TABLESAMPLE system (1), u y AS OF SYSTEM TIME '-1m' QUALIFY a")
	f.Add("UNDROP TABLE s.t AS u; RESTORE TABLE t AS OF SYSTEM TIME interval '-1' hour")
	f.Add("COPY s.t AS OF SYSTEM TIME - interval '1' day TO 'f'; TABLE t AS OF SYSTEM TIME ? UNION TABLE t")
	f.Add("SELECT system, time AS of, undrop restore FROM t AS of, system time")
	f.Add("SELECT TRY_CAST(? AS int) FROM skein.s.t GROUP BY ALL QUALIFY rank() OVER w = ?;DESCRIBE t; SELECT 1 ORDER BY ALL")
	f.Add("SELECT (SELECT 1 QUALIFY a WINDOW w AS ()) qualify FROM t WINDOW w AS () QUALIFY b -- end")
	f.Add("FROM t SELECT DISTINCT t.* EXCLUDE (a,) REPLACE b + ? AS b RENAME (c AS d), UNION ALL BY NAME (FROM u); DESCRIBE FROM t")
	f.Add("FROM t PIVOT (sum(a) s FOR k IN (1 AS 'x') l IN (b) GROUP BY c) p UNPIVOT INCLUDE NULLS ((v, w) FOR n IN ((a, b)))")
	f.Add("INSERT OR REPLACE INTO t VALUES ({'a': [1, []]}.a[1:], f(x) OVER w[-1], a IN [INTERVAL (?) DAYS]), RETURNING *")
	f.Add("WITH a AS (FROM t), INSERT INTO t BY NAME SELECT count() FILTER (a NOT IN ?::int[]), 'ab'[1], b::STRUCT(c int, d STRUCT(e text)[])")
	f.Add("WITH a AS (PIVOT_WIDER t JOIN u USING (b) ON k IN (1 AS 'x'), l IN (FROM u), m USING sum(a) s GROUP BY g,) PIVOT 'f' ON k ORDER BY ALL; DESCRIBE 'f'")
	f.Add("UNPIVOT (SUMMARIZE t) ON COLUMNS(* EXCLUDE a), (b, c) AS 'd' INTO NAME 'n' VALUES v, w LIMIT 1; SUMMARIZE FROM (DESCRIBE t)")
	f.Add("SELECT a==-?, ?//2**+3, a //* c */ b, x: f(a).g().h(1), min(COLUMNS(t.* REPLACE (1 AS t.a))) FROM s: t SEMI JOIN VALUES (1, 2), (3, 4) v(a) ON a NOT NULL")
	f.Add("FROM VALUES (1), VALUES (2) WHERE true USING SAMPLE system(5%) UNION FROM t a ANTI JOIN u USING (k) USING SAMPLE ? ROWS")
	f.Add("USE s.t; FROM 'f' AS 'a' POSITIONAL JOIN u glob JOIN v ON b NOT GLOB ? || c SELECT d GLOB (e) AS 'g'")
	f.Add("GRANT select, insert, select ON t TO u; SET a = b, on; COPY t (a) FROM 'f'")
	for _, text := range lookalikes {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		statements, err := Parse(text)
		if e := (*sqlstate.Error)(nil); errors.As(err, &e) && e.Position > len([]rune(text))+1 {
			t.Fatalf("the error is at %d: %v", e.Position, err)
		}
		if _, message, _, _ := guardedParse(text); err == nil && message == "" {
			mixed, err := Parse("SELECT FROM t AS OF SYSTEM TIME '-1m';" + text)
			if err != nil || len(mixed) != len(statements)+1 {
				t.Fatalf("next to the dialect there are %d statements: %v", len(mixed), err)
			}
			for i, s := range statements {
				if !proto.Equal(withoutLocations(proto.CloneOf(s.Tree)), withoutLocations(mixed[i+1].Tree)) {
					t.Fatalf("the dialect changes statement %d", i)
				}
			}
		}
		for _, s := range statements {
			if alone, err := Parse(text[s.Start:s.End]); err != nil || len(alone) != 1 {
				t.Fatalf("%q has %d statements: %v", text[s.Start:s.End], len(alone), err)
			}
		}
	})
}
