package parse

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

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
	f.Add("SELECT FROM t AS OF SYSTEM TIME now()-? x (a) TABLESAMPLE system (1), u y AS OF SYSTEM TIME '-1m' QUALIFY a")
	f.Add("UNDROP TABLE s.t AS u; RESTORE TABLE t AS OF SYSTEM TIME interval '-1' hour")
	f.Add("COPY s.t AS OF SYSTEM TIME - interval '1' day TO 'f'; TABLE t AS OF SYSTEM TIME ? UNION TABLE t")
	f.Add("SELECT system, time AS of, undrop restore FROM t AS of, system time")
	f.Add("SELECT TRY_CAST(? AS int) FROM skein.s.t GROUP BY ALL QUALIFY rank() OVER w = ?;DESCRIBE t; SELECT 1 ORDER BY ALL")
	f.Add("SELECT (SELECT 1 QUALIFY a WINDOW w AS ()) qualify FROM t WINDOW w AS () QUALIFY b -- end")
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
