package postgres

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

var profiles = []string{"skein", "postgresql", "duckdb"}

// telling has another value under each switch of a profile. N stands for the number 7.
const telling = `(N / 2 || ' ' || (N::numeric / 3)::text || ' ' || (('a ' || N) ~ 'a\b.*') || ' ' || ((N || '_') LIKE '7\_'))`

// printedObjects has each kind of stored SQL. TELL is telling, WANT its value in the defining session, and @ a prefix.
const printedObjects = `CREATE DOMAIN @d AS int CHECK (OFVALUE = 'WANT');
	CREATE TABLE @t (n int CHECK (TELL = 'WANT'), "Region" text, g text GENERATED ALWAYS AS (TELL) STORED, drawn text DEFAULT DRAWN,
		fixed float8 DEFAULT 7 / 2, at timestamptz DEFAULT '2020-01-01 00:00Z' CHECK (at::date = '2020-01-01'), k int PRIMARY KEY,
		stamp timestamp(2) GENERATED ALWAYS AS (timestamp '2020-01-01' + n * interval '18 ms') STORED, amount numeric DEFAULT 10.50);
	CREATE UNIQUE INDEX @i ON @t ((CASE WHEN TELL = 'WANT' THEN "Region" END)) WHERE TELL = 'WANT';
	CREATE VIEW @v AS SELECT TELL AS Told, region, n + 1 FROM @t;
	CREATE VIEW @rest AS SELECT * EXCLUDE (at) FROM @t;
	CREATE VIEW @keyed AS SELECT @t.*, count(*) AS c FROM @t JOIN areas ON true GROUP BY public.@t.k;
	CREATE VIEW @hidden AS WITH @t AS (SELECT 0 AS k) SELECT k FROM public.@t;
	CREATE MATERIALIZED VIEW @m AS SELECT TELL AS Told, region FROM @t;
	CREATE FUNCTION @f(n int, more numeric DEFAULT 7 / 2) RETURNS text RETURN TELL || more::float8 || (SELECT max(region) FROM @t);
	ALTER TABLE @t ENABLE ROW LEVEL SECURITY;
	CREATE POLICY own ON @t USING (TELL = 'WANT' AND region = 'north');
	CREATE POLICY listed ON @t AS RESTRICTIVE USING (EXISTS (SELECT FROM areas a WHERE area = 'north' AND to_json(a)::text LIKE '%north%'))`

// laterColumns would capture the names in printedObjects.
const laterColumns = `ALTER TABLE @t RENAME n TO num;
	ALTER TABLE @t ADD n int DEFAULT 1, ADD region text DEFAULT 'north', ADD area text DEFAULT 'none', ADD a int`

// sqlSession runs a statement over one of the protocols, and returns its one column as text.
type sqlSession func(sql string) ([]string, error)

func sessionsOf(t *testing.T, s *server) map[string]sqlSession {
	conn, flight := s.connect(t), harness.Dial(t, s.Flight)
	return map[string]sqlSession{
		"postgres": func(sql string) ([]string, error) { return query(t, conn, sql) },
		"flight": func(sql string) ([]string, error) {
			lines, err := harness.Query(t.Context(), flight, sql)
			if err != nil {
				return nil, err
			}
			records, err := csv.NewReader(strings.NewReader(strings.Join(lines, "\n"))).ReadAll()
			return slices.Concat(records...), err
		},
	}
}

func (run sqlSession) must(t *testing.T, sql string) []string {
	t.Helper()
	rows, err := run(sql)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return rows
}

func (run sqlSession) prefixed(profile string) sqlSession {
	return func(sql string) ([]string, error) { return run(strings.ReplaceAll(sql, "@", profile+"_")) }
}

func definePrinted(t *testing.T, run sqlSession, profile string, altered bool) {
	of := func(n string) string { return strings.ReplaceAll(telling, "N", n) }
	run.must(t, "SET skein.profile = "+profile)
	want := run.must(t, "SELECT "+of("7"))[0]
	parts := strings.NewReplacer("TELL", of("n"), "OFVALUE", of("VALUE"), "DRAWN", of("(7 + 0 * random())::int"), "WANT", want)
	run.must(t, parts.Replace(printedObjects))
	run.must(t, "RESET skein.profile")
	if altered {
		run.must(t, laterColumns)
	}
}

// observe uses each of printedObjects, and leaves the table empty.
func observe(t *testing.T, run sqlSession) (seen []string) {
	run.must(t, "GRANT SELECT ON @t, areas TO clerk")
	insert := "INSERT INTO @t VALUES (7, '%s', DEFAULT, DEFAULT, DEFAULT, DEFAULT, %d)"
	run.must(t, fmt.Sprintf(insert+";"+insert, "north", 1, "south", 2))
	_, err := run(fmt.Sprintf(insert, "north", 3))
	expectCode(t, err, "23505")
	run.must(t, "REFRESH MATERIALIZED VIEW @m")
	for _, from := range []string{"@t", "@v", "@rest", "@keyed", "@hidden", "@m", "(SELECT @f(7), 7::@d)"} {
		seen = append(seen, run.must(t, "SELECT to_json(r)::text FROM "+from+" r ORDER BY 1")...)
	}
	if visible := run.must(t, `SET ROLE clerk; SELECT "Region" FROM @t`); !slices.Equal(visible, []string{"north"}) {
		t.Errorf("the policies show %q", visible)
	}
	run.must(t, "RESET ROLE; DELETE FROM @t")
	return seen
}

const dropPrinted = "DROP FUNCTION @f; DROP TABLE @t CASCADE; DROP DOMAIN @d"

// printers list queries whose results are statements that define printedObjects again.
var printers = map[string][]string{
	"SHOW CREATE": {
		"SELECT '" + dropPrinted + "'", "SHOW CREATE TYPE @d", "SHOW CREATE TABLE @t", "SHOW CREATE VIEW @v", "SHOW CREATE VIEW @rest",
		"SHOW CREATE VIEW @keyed", "SHOW CREATE VIEW @hidden", "SELECT ddl FROM skein.tables WHERE table_name = '@m'",
		"SELECT pg_get_functiondef(oid) FROM pg_proc WHERE proname = '@f'",
	},
	"catalog": {
		"SELECT format('DROP VIEW %I; CREATE VIEW %1$I AS %s', table_name, view_definition) FROM information_schema.views " +
			"WHERE starts_with(table_name, '@')",
		"SELECT 'DROP MATERIALIZED VIEW @m; CREATE MATERIALIZED VIEW @m AS ' || pg_get_viewdef('@m'::regclass)",
		"SELECT format('ALTER POLICY %I ON @t USING (%s)', policyname, qual) FROM pg_policies WHERE tablename = '@t'",
		"SELECT 'DROP INDEX @i; ' || indexdef FROM pg_indexes WHERE indexname = '@i'",
		"SELECT format('ALTER TABLE @t ADD %s, ADD CHECK (%s)', pg_get_constraintdef(oid), pg_get_expr(conbin, conrelid)) " +
			"FROM pg_constraint WHERE conrelid = '@t'::regclass AND contype = 'c'",
		"SELECT 'ALTER DOMAIN @d ADD CHECK ' || check_clause FROM information_schema.check_constraints WHERE constraint_name = '@d_check'",
		"SELECT format('ALTER TABLE @t ALTER %I SET DEFAULT %s', column_name, column_default) FROM information_schema.columns " +
			"WHERE table_name = '@t' AND column_default IS NOT NULL",
	},
}

func startWithAreas(t *testing.T) *server {
	s := start(t)
	mustExec(t, s.connect(t), `CREATE ROLE clerk; CREATE TABLE areas ("Area" text); INSERT INTO areas VALUES ('north')`)
	return s
}

func TestPrintedDefinitionsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	for _, author := range profiles {
		for _, altered := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,altered=%t", author, altered), func(t *testing.T) {
				if author != "skein" || !altered {
					testtier.Long(t)
				}
				s, cases := startWithAreas(t), 0
				for _, reader := range profiles {
					for _, protocol := range []string{"flight", "postgres"} {
						for name, queries := range printers {
							cases++
							t.Run(reader+","+protocol+","+name, func(t *testing.T) {
								if reader != "duckdb" {
									testtier.Long(t)
								}
								prefix := fmt.Sprint("c", cases)
								owner, run := sessionsOf(t, s)["postgres"].prefixed(prefix), sessionsOf(t, s)[protocol].prefixed(prefix)
								definePrinted(t, owner, author, altered)
								run.must(t, "SET TIME ZONE 'America/Lima'; SET skein.profile = "+reader)
								redefine(t, owner, run, queries)
								owner.must(t, dropPrinted)
							})
						}
					}
				}
			})
		}
	}
}

// redefine runs the statements that some queries print, and expects no change.
func redefine(t *testing.T, owner, reader sqlSession, queries []string) {
	want := observe(t, owner)
	var script []string
	for _, sql := range queries {
		printed := reader.must(t, sql)
		if len(printed) == 0 {
			t.Fatalf("%s prints nothing", sql)
		}
		script = append(script, printed...)
	}
	for _, sql := range script {
		reader.must(t, sql)
	}
	if got := observe(t, owner); !slices.Equal(got, want) {
		t.Errorf("got  %s\nwant %s\nafter %s", got, want, strings.Join(script, ";\n"))
	}
}

func TestDumpedDefinitionsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		dumper, restorer string
		altered          bool
	}{
		{"postgresql", "postgresql", true}, {"skein", "duckdb", true}, {"duckdb", "skein", true}, {"postgresql", "duckdb", false},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			copied := start(t)
			copied.restore(t, "CREATE ROLE clerk;") // It skips the test without PostgreSQL's programs.
			source := startWithAreas(t)
			original, restored, want := sessionsOf(t, source), sessionsOf(t, copied)["postgres"], map[string][]string{}
			for _, author := range profiles {
				definePrinted(t, original["flight"].prefixed(author), author, c.altered)
				want[author] = observe(t, original["postgres"].prefixed(author))
			}
			original["postgres"].must(t, "ALTER ROLE ALL SET skein.profile = "+c.dumper)
			restored.must(t, "ALTER ROLE ALL SET skein.profile = "+c.restorer)
			copied.restore(t, source.dump(t))
			for _, author := range profiles {
				if got := observe(t, restored.prefixed(author)); !slices.Equal(got, want[author]) {
					t.Errorf("%s: got  %s\nwant %s", author, got, want[author])
				}
			}
		})
	}
}

func TestDefinitionsWithOneMeaningHaveNoComment(t *testing.T) {
	t.Parallel()
	sessions := sessionsOf(t, start(t))
	sessions["postgres"].must(t, `CREATE TABLE t (id serial PRIMARY KEY, price numeric(9, 2) DEFAULT 1.5 CHECK (price > 0), at timestamptz DEFAULT now(),
			who text DEFAULT current_setting('app.who'), twice int GENERATED ALWAYS AS (id * 2) STORED);
		CREATE INDEX ON t (lower(who)) WHERE id > 0;
		CREATE FUNCTION f(n int DEFAULT 1) RETURNS int RETURN f.n + 1;
		CREATE VIEW v AS WITH w AS (SELECT * FROM t WHERE at < now()) SELECT who, max(f(id)) AS most FROM w JOIN pg_roles ON rolname = who GROUP BY who;
		CREATE POLICY p ON t USING (who = current_user OR id::text = current_setting('app.id'))`)
	for protocol, run := range sessions {
		for _, profile := range profiles {
			run.must(t, "SET skein.profile = "+profile)
			for _, sql := range []string{
				"SHOW CREATE TABLE t", "SHOW CREATE VIEW v", "SELECT qual FROM pg_policies", "SELECT pg_get_viewdef('v'::regclass)",
				"SELECT pg_get_functiondef(oid) FROM pg_proc WHERE proname = 'f'",
			} {
				if text, _, _ := strings.Cut(run.must(t, sql)[0], "CREATE POLICY"); strings.Contains(text, "/*") {
					t.Errorf("%s, %s: %s", protocol, profile, text)
				}
			}
		}
	}
}

func TestPrintedNamesFollowTheSearchPath(t *testing.T) {
	t.Parallel()
	sessions := sessionsOf(t, start(t))
	sessions["flight"].must(t, `CREATE SCHEMA other; CREATE TABLE t AS SELECT 1 AS n; CREATE TABLE other.t AS SELECT 2 AS n;
		CREATE FUNCTION f() RETURNS int RETURN 10; CREATE FUNCTION other.f() RETURNS int RETURN 20; CREATE VIEW v AS SELECT n + f() FROM t`)
	for protocol, run := range sessions {
		for _, sql := range []string{"SHOW CREATE VIEW v", "SELECT 'CREATE VIEW public.v AS ' || pg_get_viewdef('v'::regclass)"} {
			run.must(t, "SET search_path = other, public")
			text := run.must(t, sql)[0]
			if got := run.must(t, "DROP VIEW v; "+text+"; TABLE v")[0]; got != "11" {
				t.Errorf("%s: %s returns %s", protocol, text, got)
			}
		}
	}
}

func TestProfileSetting(t *testing.T) {
	t.Parallel()
	s := start(t)
	const probe = `SELECT concat_ws(' ', current_setting('skein.profile'), current_setting('numeric_rules'),
		current_setting('skein.column_names'), 7 / 2, regexp_like('a b', 'a\b')::int)`
	expect := func(run sqlSession, change, want string) {
		t.Helper()
		run.must(t, change)
		if got := run.must(t, probe)[0]; got != want {
			t.Errorf("after %s: %s, want %s", change, got, want)
		}
	}
	for _, run := range sessionsOf(t, s) {
		initial := run.must(t, probe)[0]
		expect(run, "SET skein.profile = 'PostgreSQL'", "postgresql postgresql fold 3 0")
		expect(run, "SET skein.profile = skein", "skein skein fold 3 1")
		expect(run, "SET skein.integer_division = on; SET numeric_rules = postgresql; SET skein.profile = duckdb", "duckdb postgresql preserve 3 1")
		expect(run, "RESET skein.integer_division; RESET numeric_rules", "duckdb skein preserve 3.5 1")
		expect(run, "BEGIN; SET LOCAL skein.profile = skein", "skein skein fold 3 1")
		expect(run, "COMMIT", "duckdb skein preserve 3.5 1")
		expect(run, "RESET ALL", initial)
		if _, err := run("SET skein.profile = mysql"); !strings.Contains(fmt.Sprint(err), "invalid value") {
			t.Errorf("an unknown profile: %v", err)
		}
	}
	mustExec(t, s.connect(t), "ALTER ROLE ALL SET skein.profile = duckdb")
	for _, run := range sessionsOf(t, s) {
		expect(run, "SET skein.profile = skein; RESET skein.profile", "duckdb skein preserve 3.5 1")
	}
	expectRows(t, s.connect(t, "skein.profile=skein"), probe, "skein skein fold 3 1")
}
