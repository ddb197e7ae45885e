package postgres

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/jackc/pgx/v5"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// startWithFixedScales starts a server on the data of release 0.5. It defines objects as that release does, until it is finalized.
func startWithFixedScales(t *testing.T) *server {
	return serverOf(harness.StartDev(t, harness.Unpack(t, "15cc590", "dev"), "--postgres", "127.0.0.1:0"))
}

const finalizeUpgrade = "CALL skein.finalize_upgrade()"

func expectFailure(t *testing.T, conn *pgx.Conn, text, code string) {
	t.Helper()
	_, err := query(t, conn, text)
	expectCode(t, err, code)
}

var readsManyRows = regexp.MustCompile(` read \d[^ ]+ rows`)

// awaitLookup waits until each scan of a statement reads fewer than ten rows.
func awaitLookup(t *testing.T, conn *pgx.Conn, statement string) {
	t.Helper()
	harness.Eventually(t, "an index serves "+statement, func(context.Context) error {
		lines, err := query(t, conn, "EXPLAIN ANALYZE "+statement)
		if plan := strings.Join(lines, "\n"); err == nil && (!strings.Contains(plan, " read ") || readsManyRows.MatchString(plan)) {
			err = fmt.Errorf("the plan is\n%s", plan)
		}
		return err
	})
}

// The table "plain" has the same rows and no index, so it gives the rows of a scan.
func TestLookupsUseAnIndexOfOtherScales(t *testing.T) {
	s := startWithFixedScales(t)
	conn, asSkein := s.connect(t), s.connect(t)
	mustExec(t, asSkein, "SET skein.profile = skein")
	const rows = "SELECT i AS id, (i * 7919 % 20011 / 8.0)::numeric AS price, 3 AS qty FROM generate_series(1, 20000) i"
	for _, table := range []string{"plain", "by_postgres", "by_skein"} {
		mustExec(t, conn, "CREATE TABLE "+table+" (id int, price numeric, qty int)", "INSERT INTO "+table+" "+rows)
	}
	const indexes = "CREATE UNIQUE INDEX ON @ (round(price, 2)); CREATE INDEX ON @ ((price / qty)); CREATE INDEX ON @ (abs(price), qty) WHERE price * 2 > 1"
	mustExec(t, conn, strings.ReplaceAll(indexes, "@", "by_postgres"))
	mustExec(t, asSkein, strings.ReplaceAll(indexes, "@", "by_skein"))
	mustExec(t, conn, finalizeUpgrade, "CREATE TABLE by_today (id int, price numeric, qty int)", "INSERT INTO by_today "+rows, strings.ReplaceAll(indexes, "@", "by_today"))
	for _, table := range []string{"plain", "by_postgres", "by_skein", "by_today"} {
		// Fixed scales round this price up to 5000.005, and then to 5000.01.
		mustExec(t, conn, "INSERT INTO "+table+" VALUES (0, 5000.00499999999999999999, 3)")
	}
	// The quotient of 20 and 3 has other digits in the two sessions.
	for _, session := range []*pgx.Conn{conn, asSkein} {
		found := 0
		for _, condition := range []string{
			"round(price, 2) = 989.88", "round(price, 2) IN (0.13, 20)", "round(price, 2) = 5000", "round(price, 2) = 5000.01",
			"price / qty = 6.6666666666666667", "price / qty = 6.6666666666666666667", "abs(price) = 20 AND price * 2 > 1",
		} {
			want, err := query(t, session, "SELECT id FROM plain WHERE "+condition+" ORDER BY id")
			harness.NoError(t, err)
			found += len(want)
			for _, table := range []string{"by_postgres", "by_skein", "by_today"} {
				awaitLookup(t, session, "SELECT id FROM "+table+" WHERE "+condition)
				expectRows(t, session, "SELECT id FROM "+table+" WHERE "+condition+" ORDER BY id", want...)
			}
		}
		if found != 6 {
			t.Errorf("the scans have found %d rows, want 6", found)
		}
	}
	awaitLookup(t, conn, "UPDATE by_postgres SET qty = 3 WHERE round(price, 2) = 989.88")
	awaitLookup(t, conn, "DELETE FROM by_postgres WHERE round(price, 2) = 20")
	mustExec(t, conn, "PREPARE find (numeric) AS SELECT id FROM by_postgres WHERE round(price, 2) = $1")
	awaitLookup(t, conn, "EXECUTE find(989.88)")
}

func TestLookupsInDuckDBsDialectUseAnIndexOfRelease05(t *testing.T) {
	conn := startWithFixedScales(t).connect(t)
	mustExec(t, conn, "SET skein.profile = duckdb", "CREATE TABLE squares AS SELECT (i * 7919 % 20011)::float8 AS area FROM generate_series(1, 20010) AS s (i)",
		"CREATE INDEX ON squares (sqrt(area))", finalizeUpgrade)
	awaitLookup(t, conn, "SELECT area FROM squares WHERE sqrt(area) = 12")
	expectRows(t, conn, "SELECT area FROM squares WHERE sqrt(area) = 12", "144")
}

func TestConflictTargetFindsAnIndexOfAnyProfile(t *testing.T) {
	s := startWithFixedScales(t)
	profiles, conn := []string{"postgresql", "skein", "duckdb"}, s.connect(t)
	var tables []string
	define := func(scales string) {
		for _, profile := range profiles {
			table := scales + "_" + profile
			tables = append(tables, table)
			mustExec(t, conn, "RESET skein.profile", "CREATE TABLE "+table+" (lat numeric, price numeric(12,2), qty int, hits int)",
				"INSERT INTO "+table+" VALUES (1.23456, 10, 3, 0)", "SET skein.profile = "+profile,
				strings.ReplaceAll("CREATE UNIQUE INDEX ON @ (round(lat, 3)); CREATE UNIQUE INDEX ON @ ((price / qty)); CREATE UNIQUE INDEX ON @ (qty) WHERE lat / 2 > 0.5", "@", table))
		}
	}
	define("fixed")
	mustExec(t, conn, finalizeUpgrade)
	define("own")
	for _, table := range tables {
		insert := "INSERT INTO " + table + " AS c VALUES (1.2346, 10, 3, 0) ON CONFLICT "
		for _, profile := range profiles {
			mustExec(t, conn, "SET skein.profile = "+profile)
			for _, target := range []string{"(round(lat, 3))", "((price / qty))", "(qty) WHERE lat / 2 > 0.5"} {
				mustExec(t, conn, insert+target+" DO UPDATE SET hits = c.hits + 1")
			}
			expectFailure(t, conn, insert+"(round(lat, 2)) DO NOTHING", "42P10")
			expectFailure(t, conn, insert+"(qty) WHERE lat / 2 > 0.1 DO NOTHING", "42P10")
		}
		expectRows(t, conn, "SELECT hits FROM "+table, "9")
	}
}

func TestReplacedTableKeepsTheTypesThatReadersUse(t *testing.T) {
	s := startWithFixedScales(t)
	conn, c := s.connect(t), harness.Dial(t, s.Flight)
	const build = "CREATE OR REPLACE TABLE features AS SELECT ln(price) AS log, price / 7 AS part FROM offers"
	ingest := func() {
		rows, err := array.NewRecordReader(arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.Decimal(38, 19)}}, nil), nil)
		harness.NoError(t, err)
		_, err = c.Ingest(harness.Context(t), client.Table{Name: "loaded"}, client.Replace, rows)
		harness.NoError(t, err)
	}
	ingest()
	mustExec(t, conn, "CREATE TABLE offers (price numeric(12,2))", "INSERT INTO offers VALUES (7.5)", build,
		"CREATE VIEW shown AS TABLE features", "CREATE VIEW counted AS SELECT count(n) FROM loaded", "CREATE VIEW logs AS SELECT ln(price) AS log FROM offers")
	const rounded = "CREATE OR REPLACE VIEW rounded AS SELECT round(log::numeric, 2) AS log FROM logs"
	harness.MustExec(t, c, rounded+"; "+finalizeUpgrade+"; "+rounded)
	for range 2 {
		ingest()
		mustExec(t, conn, build)
		expectRows(t, conn, "SELECT *, pg_typeof(log) FROM shown", "2.0149030205422647|1.0714285714285714285714|double precision")
	}
	expectFailure(t, conn, "CREATE OR REPLACE TABLE features AS SELECT ln(price) AS log, 'x' AS part FROM offers", "2BP01")
	mustExec(t, conn, "DROP VIEW shown", build)
	expectRows(t, conn, "SELECT *, pg_typeof(log) FROM features", "2.0149030205422648|1.07142857142857142857|numeric")
}

const (
	dumpPreamble = "SELECT pg_catalog.set_config('search_path', '', false); SET check_function_bodies = false"
	fixedUnit    = "INSERT INTO public.lines VALUES (20, 3, 6.6666666666666666667)"
	ownUnit      = "INSERT INTO public.lines VALUES (20, 3, 6.6666666666666667)"
)

func TestRestoredCheckAcceptsTheRowsOfEitherRelease(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, dumpPreamble)
	for condition, mayBeFixed := range map[string]bool{
		"(unit = (total / qty))":                         true,
		"(unit = (abs(total)::numeric / qty))":           true,
		"/* skein: scales=own */ (unit = (total / qty))": false,
		"(unit = (total / (qty)::numeric))":              false, // as PostgreSQL prints it
	} {
		mustExec(t, conn, "CREATE OR REPLACE TABLE public.lines (total numeric, qty integer, unit numeric, CHECK ("+condition+"))",
			ownUnit, "INSERT INTO public.lines VALUES (2e30, 2, 1e30)")
		expectFailure(t, conn, "INSERT INTO public.lines VALUES (20, 3, 6.7)", "23514")
		expectFailure(t, conn, "INSERT INTO public.lines VALUES (2e30, 2, 1)", "23514")
		if mayBeFixed {
			mustExec(t, conn, fixedUnit)
		} else {
			expectFailure(t, conn, fixedUnit, "23514")
		}
	}
}

func TestDumpNamesTheScalesOfItsChecks(t *testing.T) {
	source, target := start(t), start(t)
	conn := source.connect(t)
	mustExec(t, conn, "CREATE DOMAIN part AS numeric CHECK (VALUE / 3 <> 6.6666666666666667)",
		"CREATE TABLE lines (total numeric CHECK (total > 0), qty int, unit numeric CONSTRAINT exact CHECK (unit = total / qty))", ownUnit)
	expectRows(t, conn, "SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'exact'", "CHECK ((unit = (total / qty)))")
	script := source.dump(t)
	if n := strings.Count(script, "scales=own"); n != 2 {
		t.Errorf("the dump names the scales %d times, want 2:\n%s", n, script)
	}
	target.restore(t, script)
	sameLines(t, target.dump(t), script)
	expectFailure(t, target.connect(t), fixedUnit, "23514")
	expectFailure(t, target.connect(t), "SELECT 20::part", "23514")
}

func TestDefinitionScalesGiveTheDigitsOfRelease05(t *testing.T) {
	conn := start(t).connect(t)
	const table = `CREATE OR REPLACE TABLE t (a numeric, d numeric DEFAULT sqrt(2.0), label text GENERATED ALWAYS AS ((a / 3)::text) STORED,
		named text GENERATED ALWAYS AS (/* skein: scales=own */ (a / 3)::text) STORED)`
	const insert = "INSERT INTO t (a) VALUES (20) RETURNING d, label, named"
	mustExec(t, conn, "SET skein.definition_scales = fixed", table, "RESET skein.definition_scales")
	expectRows(t, conn, insert, "1.4142135623731|6.6666666666666666667|6.6666666666666667")
	mustExec(t, conn, table)
	expectRows(t, conn, insert, "1.414213562373095|6.6666666666666667|6.6666666666666667")
}
