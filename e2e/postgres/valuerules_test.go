package postgres

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// definedBy has definitions whose meaning depends on the value rules and on the time zone. NAME stands for a prefix.
const definedBy = `SET TIME ZONE 'Asia/Tokyo';
	CREATE TABLE NAME_words (w text CHECK (w !~ '\W$'), first text GENERATED ALWAYS AS (regexp_substr(w, 'a|ab')) STORED,
		at timestamptz DEFAULT least(now(), '2024-01-01') CHECK (at >= '2024-01-01'));
	CREATE INDEX ON NAME_words (regexp_replace(w, '\w', ''));
	CREATE VIEW NAME_view (found, at) AS SELECT regexp_substr('ab', 'a|ab'), timestamptz '2024-01-01';
	CREATE FUNCTION NAME_letter(t text) RETURNS boolean RETURN t ~ '\w';
	CREATE POLICY letters ON NAME_words USING (w ~ '^\w+$')`

// TestDefinitionsKeepTheirValueRules reads the definitions of each protocol through the other, and through copies.
func TestDefinitionsKeepTheirValueRules(t *testing.T) {
	t.Parallel()
	source := start(t)
	flight := harness.Dial(t, source.Flight)
	harness.MustExec(t, flight, strings.ReplaceAll(definedBy, "NAME", "flight"))
	mustExec(t, source.connect(t), strings.ReplaceAll(definedBy, "NAME", "wire"))

	check := func(t *testing.T, s *server) {
		const read = `SELECT concat_ws(' ', f.found, p.found, f.at, p.at, flight_letter('é'), wire_letter('é')) FROM flight_view f, wire_view p`
		const want = "a ab 2023-12-31 15:00:00+00 2023-12-31 15:00:00+00 f t"
		conn, flight := s.connect(t), harness.Dial(t, s.Flight)
		expectRows(t, conn, read, want)
		harness.ExpectRows(t, flight, read, want)
		harness.MustExec(t, flight, `INSERT INTO wire_words (w) VALUES ('abé')`)
		expectRows(t, conn, `INSERT INTO flight_words (w) VALUES ('ab') RETURNING first, at`, "a|2023-12-31 15:00:00+00")
		expectRows(t, conn, `SELECT first, at FROM wire_words WHERE regexp_replace(w, '\w', '') = 'bé'`, "ab|2023-12-31 15:00:00+00")
		_, err := query(t, conn, `INSERT INTO flight_words (w) VALUES ('abé')`)
		expectCode(t, err, "23514")
		mustExec(t, conn, `ALTER TABLE wire_words ENABLE ROW LEVEL SECURITY; CREATE ROLE reader; GRANT SELECT ON wire_words TO reader`)
		expectRows(t, conn, `SET ROLE reader; SELECT w FROM wire_words`, "abé")
	}
	expectRows(t, source.connect(t), `SELECT generation_expression FROM information_schema.columns WHERE table_name = 'wire_words' AND column_name = 'first'`, "regexp_substr(w, 'a|ab')")
	t.Run("pg_dump", func(t *testing.T) {
		plain, copied := source.dump(t), start(t)
		copied.restore(t, plain)
		sameLines(t, copied.dump(t), plain)
		check(t, copied)
	})
	t.Run("SHOW CREATE", func(t *testing.T) {
		copied := start(t)
		for _, name := range []string{"flight", "wire"} {
			for _, show := range []string{"SHOW CREATE TABLE NAME_words", "SHOW CREATE VIEW NAME_view", "SELECT pg_get_functiondef('NAME_letter(text)'::regprocedure)"} {
				rows, err := harness.Query(harness.Context(t), flight, strings.ReplaceAll(show, "NAME", name))
				harness.NoError(t, err)
				quoted := strings.Join(rows, "\n") // as in CSV
				harness.MustExec(t, harness.Dial(t, copied.Flight), strings.ReplaceAll(strings.Trim(quoted, `"`), `""`, `"`))
			}
		}
		check(t, copied)
	})
	check(t, source)
}

func TestFlightKeepsSkeinsValueRules(t *testing.T) {
	t.Parallel()
	s := start(t)
	flight, conn := harness.Dial(t, s.Flight), s.connect(t)
	harness.ExpectRows(t, flight, `SELECT concat_ws(' ', 'é' ~ '\w', '2024-01-01 00:00:00.126'::timestamp(2), date_trunc('month', date '2024-03-05'), (ARRAY[[1]])[1])`,
		"f 2024-01-01 00:00:00.126 2024-03-01 00:00:00 {1}")
	harness.MustExec(t, flight, `CREATE VIEW present AS SELECT timestamptz 'now' = now() AS moves`)
	expectRows(t, conn, `TABLE present`, "t")

	// These worked in release 0.4, so PostgreSQL's rules accept them.
	expectRows(t, conn, `SELECT (ARRAY[[1]])[1], initcap('ab' COLLATE "C"), 'é' COLLATE "C" ~ '\w', 'é' ~ '\w'`, "{1}|Ab|f|t")
	expectRows(t, conn, `SELECT regexp_count('aé' COLLATE "POSIX", '\w'), 'A' COLLATE "C" ILIKE ANY ('{a}')`, "1|t")
	expectRows(t, conn, `SELECT '"a b"'::jsonb @? '$ ? (@ like_regex "a\\b")'`, "t")
	expectRows(t, conn, `SELECT * FROM json_to_record('{"t": "2024-01-01 00:00:00.126"}') AS r (t timestamp(2))`, "2024-01-01 00:00:00.13")
	expectRows(t, conn, `SELECT ((ARRAY[[1]])[1])[1], list_extract(ARRAY[[1]], 1), 'ab' COLLATE "C" ~ '^(a|b)+$'`, "1|{1}|t")
	mustExec(t, conn, `CREATE TABLE days (d date)`, `CREATE INDEX ON days (date_trunc('month', d))`)
}

func TestNamedStatementKeepsItsConstants(t *testing.T) {
	t.Parallel()
	ctx, conn := harness.Context(t), start(t).connect(t, "TimeZone=Asia/Tokyo")
	const text = `SELECT (timestamptz '2024-01-01')::text || (timestamptz 'now' < now()) || $1`
	_, err := conn.Prepare(ctx, "fixed", text)
	harness.NoError(t, err)
	mustExec(t, conn, `SET TIME ZONE 'UTC'`)
	var got string
	harness.NoError(t, conn.QueryRow(ctx, "fixed", "!").Scan(&got))
	if want := "2023-12-31 15:00:00+00true!"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	expectRows(t, conn, `EXECUTE fixed('?')`, "2023-12-31 15:00:00+00true?")
	expectRows(t, conn, `SELECT statement FROM pg_prepared_statements WHERE name = 'fixed'`, text)
}

func TestEveryWriteRoundsTimestamps(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	s := start(t, "--file-roots", root)
	ctx, conn := harness.Context(t), s.connect(t)
	mustExec(t, conn, `CREATE TABLE stamps (a timestamp(2), b timestamp(0))`)
	_, err := conn.PgConn().CopyFrom(ctx, strings.NewReader("2024-01-01 00:00:00.1249\t1999-01-01 00:00:00.5\n"), `COPY stamps FROM STDIN`)
	harness.NoError(t, err)
	_, err = conn.Exec(ctx, `INSERT INTO stamps VALUES ($1, $2)`, "2024-01-01 00:00:00.1249", "1999-01-01 00:00:00.5")
	harness.NoError(t, err)
	harness.MustExec(t, harness.Dial(t, s.Flight), `INSERT INTO stamps VALUES ('2024-01-01 00:00:00.1249', '1999-01-01')`)
	mustExec(t, conn, `COPY (SELECT timestamp '2024-01-01 00:00:00.1249', timestamp '1999-01-01 00:00:00.5') TO '`+root+`/a.csv' (FORMAT csv)`, `COPY stamps FROM '`+root+`/a.csv' (FORMAT csv)`)
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: &arrow.TimestampType{Unit: arrow.Millisecond}}, {Name: "b", Type: &arrow.TimestampType{Unit: arrow.Second}}}, nil)
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(`[{"a": "2024-01-01 00:00:00.124", "b": "1999-01-01"}]`))
	harness.NoError(t, err)
	rows, err := array.NewRecordReader(schema, []arrow.RecordBatch{batch})
	harness.NoError(t, err)
	_, err = harness.Dial(t, s.Flight).Ingest(ctx, client.Table{Name: "stamps"}, client.Append, rows)
	harness.NoError(t, err)
	expectRows(t, conn, `SELECT a, b, count(*) FROM stamps GROUP BY a, b`, "2024-01-01 00:00:00.12|1999-01-01 00:00:00|5")
}
