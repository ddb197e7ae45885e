package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/sqllex"
	"skein/internal/testing/testtier"
)

// trigramRows has ten blocks, of which one has a rare line.
const trigramRows = `SELECT i AS n, i % 7 AS tenant, line, jsonb_build_object('m', line) AS doc FROM range(40960) r(i), LATERAL (SELECT
	CASE WHEN i = 9000 THEN 'm: Segfault at 100% in İzmir' WHEN i % 50 > 0 THEN chr(97 + i::int % 26) || ' request ' || i END AS line) l`

func TestTrigramIndex(t *testing.T) {
	t.Parallel()
	testTrigramIndex(t, harness.StartDev(t, t.TempDir()).Flight)
}

func TestTrigramIndexInACluster(t *testing.T) {
	testtier.Long(t)
	c := harness.StartCluster(t)
	c.AwaitAll()
	testTrigramIndex(t, c.Flight)
}

// awaitSkipping checks the rows of a query, and waits until it reads at most one block for each.
func (s skippingSession) awaitSkipping(query string, rows ...string) {
	s.Helper()
	harness.Eventually(s.T, query, func(context.Context) error {
		blocks := s.blocks(query)
		if harness.ExpectRows(s.T, s.c, query, rows...); blocks[0] > len(rows) {
			return fmt.Errorf("it reads %v blocks", blocks)
		}
		return nil
	})
}

func testTrigramIndex(t *testing.T, address string) {
	s := skippingSession{t, harness.Dial(t, address)}
	const where = "SELECT n FROM logs WHERE "
	const search = where + "line ILIKE '%segfault%' ORDER BY n"
	s.exec("CREATE TABLE logs (n bigint, tenant int, line varchar(100), doc jsonb) WITH (tablets = 1)")
	s.exec("INSERT INTO logs " + trigramRows + " ORDER BY 1")
	s.exec("CREATE INDEX words ON logs USING gin (tenant, upper(line::text) gin_trgm_ops, (doc ->> 'm') gin_trgm_ops) WHERE n < 0")
	for condition := range strings.SplitSeq(`line LIKE '% Segfault %'; line ILIKE '%izmir'; lower(line) LIKE '%seg_ault%';
		upper(line::text) LIKE upper('%segfault%'); line LIKE '%00!% %' ESCAPE '!'; line LIKE '%Segf%' OR line LIKE '%panic%';
		line = 'm: Segfault at 100% in İzmir'; line IN ('none', NULL, 'm: Segfault at 100% in İzmir'); contains(line, 'fault');
		strpos(line, 'fault') > 0; 0 <> position('fault' IN line); ends_with(line, 'zmir'); line ~* 'panic|seg(fault|v)';
		line ~ '\mSegfault\M'; regexp_like(line, 'S E G F', 'ix'); line SIMILAR TO '%(fault|panic)%'; doc ->> 'm' LIKE '%fault%';
		line ILIKE ANY (ARRAY['%segf%', '%panic%'])`, ";") {
		s.awaitSkipping(where+condition, "9000")
	}
	s.exec("PREPARE search(text) AS " + where + "line ILIKE '%' || $1 || '%'")
	s.awaitSkipping("EXECUTE search('segfault')", "9000")
	s.awaitSkipping("EXECUTE search('panic')")
	harness.Until(t, s.c, "SELECT (pg_relation_size('words') > 0)::int", "1")

	s.exec("INSERT INTO logs SELECT n + 50000, tenant, line, doc FROM logs")
	s.awaitSkipping(search, "9000", "59000")
	s.exec("BEGIN; UPDATE logs SET line = CASE n WHEN 20001 THEN 'SEGFAULT' ELSE line || '.' END")
	harness.ExpectRows(t, s.c, search, "9000", "20001", "59000")
	for _, change := range []string{
		"COMMIT", "UPDATE logs SET tenant = tenant + 1", "DELETE FROM logs WHERE n % 10 = 5; VACUUM logs",
		"ALTER TABLE logs SET (sort_key = 'tenant, n'); VACUUM logs", "ALTER TABLE logs ALTER line TYPE text, ALTER tenant TYPE bigint",
	} {
		s.exec(change)
		s.awaitSkipping(search, "9000", "20001", "59000")
	}
	s.exec("ALTER TABLE logs ADD source text DEFAULT 'kernel'; CREATE INDEX sources ON logs USING gist (source gist_trgm_ops)")
	s.exec("ALTER TABLE logs ALTER source SET DEFAULT 'shell'")
	s.awaitSkipping(where + "source LIKE '%shell%'")
	s.awaitSkipping(where+"source LIKE '%kernel%' AND line LIKE '%SEGF%' AND n = 20001 AND tenant = 3", "20001")

	s.exec("DROP INDEX words")
	if blocks := s.blocks(search); blocks[0] < 10 {
		t.Errorf("without the index, the search reads %v blocks", blocks)
	}
}

// TestRandomTextFilters compares filters with the same conditions on a table of only the rare rows, which has no index.
func TestRandomTextFilters(t *testing.T) {
	t.Parallel()
	s := skippingSession{t, harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)}
	r, letters := rand.New(rand.NewPCG(*skippingSeed, 0)), []rune("abcABiIİıkK\u212asSſßẞσςΣǅȺⱥ𐐀𐐨語 17%_!\\")
	texts, values := make([][]rune, 40), []string{}
	for i := range texts {
		for range 8 + r.IntN(8) {
			texts[i] = append(texts[i], letters[r.IntN(len(letters))])
		}
		values = append(values, fmt.Sprintf("(%d, %s)", i*500, sqllex.QuoteString(string(texts[i]))))
	}
	s.exec("CREATE TABLE rare AS SELECT * FROM (VALUES " + strings.Join(values, ", ") + ") v(n, s)")
	s.exec("CREATE TABLE t (n bigint, s text) WITH (tablets = 1); CREATE INDEX ON t USING gin (s gin_trgm_ops)")
	s.exec("INSERT INTO t SELECT n, coalesce(s, n::text) FROM range(20000) r(n) LEFT JOIN rare USING (n) ORDER BY n")
	s.awaitSkipping("SELECT n FROM t WHERE s LIKE '%absent%'")
	pick := func(list string) string { items := strings.Split(list, ";"); return items[r.IntN(len(items))] }
	condition := func() string {
		part := sqllex.QuoteString(string(texts[r.IntN(len(texts))][r.IntN(3) : 4+r.IntN(5)]))
		form := pick(`@ LIKE '%' || # || '%'; @ ILIKE '%' || # || '%'; @ ILIKE '%' || # || '%' ESCAPE ` + pick("'!';'';'K';'Σ';'_'") +
			`; @ NOT LIKE # || '%'; contains(@, #); starts_with(@, #); strpos(@, #) ` + pick("=;<>;>;>=;<") + pick(" -1; 0; 1") +
			`; regexp_like(@, #, 'iq'); regexp_like(@, #, 'q'); @ ` + pick("~;~*;!~*") + ` (replace(#, '\', '.') || '?|abc')`)
		return strings.NewReplacer("@", pick("s;lower(s);upper(s);lower(upper(s))"), "#", pick(";lower;upper")+"("+part+")").Replace(form)
	}
	for range 200 {
		filter := condition() + pick(";; AND "+condition()+"; OR "+condition())
		got := s.text("SELECT coalesce(sum(n + 1) FILTER (WHERE n % 500 = 0), 0)::bigint FROM t WHERE " + filter)
		if want := s.text("SELECT coalesce(sum(n + 1) FILTER (WHERE " + filter + "), 0)::bigint FROM rare"); got != want {
			t.Errorf("%s gives %s, want %s", filter, got, want)
		}
	}
}

func TestIndexMethodsInNoticesAndBackups(t *testing.T) {
	t.Parallel()
	script, err := os.ReadFile("testdata/indexmethods.sql")
	harness.NoError(t, err)
	source, target, folder := harness.StartDev(t, t.TempDir()), harness.StartDev(t, t.TempDir()), t.TempDir()
	s := skippingSession{t, harness.Dial(t, source.Flight)}
	s.exec(string(script))
	q := fileQueries{t, s.c}
	q.notices("CREATE INDEX ON notes USING gin (tags)", "has no effect")
	q.notices("CREATE INDEX ON notes USING brin (id)", "scans already skip blocks")
	q.notices("CREATE INDEX ON notes USING gin (id, body gin_trgm_ops)")
	harness.Refused(t, s.c, "SELECT ext.similarity(repeat('x', 2000000), 'x')", "54000")
	exitsWith(t, 0, []string{"backup", folder, "--addr", source.Flight})
	exitsWith(t, 0, []string{"restore", folder, "--addr", target.Flight})
	restored := skippingSession{t, harness.Dial(t, target.Flight)}
	for _, query := range []string{"SHOW CREATE TABLE notes", "SELECT indexdef, ext.similarity(indexname, 'notes') FROM pg_indexes ORDER BY 1"} {
		if got, want := restored.text(query), s.text(query); got != want {
			t.Errorf("after the restore:\n%s\nwant:\n%s", got, want)
		}
	}
}
