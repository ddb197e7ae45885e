package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

var skippingSeed = flag.Uint64("skipping.seed", 1, "the seed of the random filters of TestSkipping")

// skippingRows is a row every 10 seconds for 14 days. In St. John's, the date goes back on 2009-11-01.
const skippingRows = `SELECT to_timestamp(1256428800 + i * 10) AS ts, i AS n, (i * 7919 % 120011)::int AS r,
	CASE WHEN i = 30000 THEN 'NaN' WHEN i = 50000 THEN '-Infinity' WHEN i / 5000 <> 3 THEN i::float8 / 8 END AS f,
	(i * 0.25)::decimal(30, 4) AS wide, (i * 0.01)::decimal(10, 2) AS price, ((i - 60000) * 0.001)::numeric AS m,
	CASE WHEN i = 70000 THEN 'infinity' WHEN i % 9000 > 0 THEN date '2000-01-01' + (i / 100)::int END AS d,
	'é' || lpad(i::text, 6, '0') || repeat('x', 40) AS s, i / 20000 = 2 AS flag FROM range(120000) r(i)`

// skippingSession has the table t in one tablet, and the same rows in the tablets of days.
type skippingSession struct {
	*testing.T
	c *client.Client
}

func TestSkipping(t *testing.T) { testSkipping(t, harness.StartDev(t, t.TempDir()).Flight) }

func TestSkippingInACluster(t *testing.T) {
	testtier.Long(t)
	c := harness.StartCluster(t)
	c.AwaitAll()
	testSkipping(t, c.Flight)
}

func testSkipping(t *testing.T, address string) {
	s := skippingSession{t, harness.Dial(t, address)}
	const columns = "(ts timestamptz, n bigint, r int, f float8, wide decimal(30, 4), price decimal(10, 2), m numeric, " +
		"d date, s text, flag bool)"
	s.exec("CREATE TABLE t " + columns + " WITH (tablets = 1)")
	s.exec("CREATE TABLE days " + columns + " PARTITION BY RANGE (ts) WITH (splits = '2009-10-28, 2009-10-29, 2009-11-01')")
	for _, table := range []string{"t", "days"} {
		s.exec("INSERT INTO " + table + " " + skippingRows + " ORDER BY 1")
		s.exec("VACUUM " + table)
		harness.Eventually(t, "the planner knows the size", func(context.Context) error {
			return harness.ContainsAll(s.text("EXPLAIN SELECT n FROM "+table), "120000")
		})
	}
	t.Run("blocks", func(t *testing.T) { skippingSession{t, s.c}.readsWhatARangeReads() })
	t.Run("random", func(t *testing.T) { skippingSession{t, s.c}.randomFilters() })
	t.Run("subqueries", func(t *testing.T) { skippingSession{t, s.c}.subqueries() })
	t.Run("top-k", func(t *testing.T) { skippingSession{t, s.c}.fetchesAfterTopK() })
}

func (s skippingSession) exec(statement string) {
	s.Helper()
	harness.MustExec(s.T, s.c, statement)
}

func (s skippingSession) text(query string) string {
	s.Helper()
	rows, err := harness.Query(harness.Context(s.T), s.c, query)
	if err != nil {
		s.Fatalf("%s: %v", query, err)
	}
	return strings.Join(rows, "\n")
}

var skippedBlocks = regexp.MustCompile(`(\d+) of (\d+) blocks`)

// blocks returns how many blocks the main scan of a statement reads, and how many the tablets have that it visits.
func (s skippingSession) blocks(statement string) [2]int {
	plan := s.text("EXPLAIN ANALYZE " + statement)
	m := skippedBlocks.FindStringSubmatch(plan[max(0, strings.LastIndex(plan, "subquery_bound")):])
	if m == nil {
		s.Fatalf("no scan in\n%s", plan)
	}
	skipped, _ := strconv.Atoi(m[1])
	all, _ := strconv.Atoi(m[2])
	return [2]int{all - skipped, all}
}

func (s skippingSession) readsWhatARangeReads() {
	const day = "ts >= '2009-10-28' AND ts < '2009-10-29'"
	for _, zone := range []string{"America/St_Johns", "UTC"} {
		s.exec("SET TimeZone = '" + zone + "'")
		for _, c := range []struct{ table, plain, others string }{
			{"days", day, `ts::date = '2009-10-28'; date_trunc('day', ts) = '2009-10-28'; ts::date IN ('2009-10-28', NULL);
				NOT (ts < '2009-10-28' OR ts >= '2009-10-29'); (ts + interval '1 day')::date BETWEEN '2009-10-29' AND '2009-10-29';
				ts::date = (SELECT ts::date FROM t WHERE n = 30000)`},
			{"t", day, `to_char(ts, 'YYYY-MM-DD') = '2009-10-28'; ts::text LIKE '2009-10-28%'; left(ts::text, 10) = '2009-10-28';
				to_timestamp(1256428800 + n * 10)::date = '2009-10-28'`},
			{"days", "ts >= '2009-11-07 20:19:50+00'", `(ts, n) > ('2009-11-07 20:19:50+00', 0); extract(epoch FROM ts) >= 1257625190;
				ts >= (SELECT max(ts) - interval '1 hour' FROM t); now() - ts <= now() - timestamptz '2009-11-07 20:19:50+00';
				ts >= (SELECT max(ts) FROM days WHERE ts < now()) - interval '1 hour'`},
			{"t", "n BETWEEN 42000 AND 42999", `n / 1000 = 42; floor(price / 10) = 42; s LIKE 'é042%'; substr(s, 1, 4) = 'é042';
				abs(n - 42499.5) < 500; flag AND wide * 4 BETWEEN 42000 AND 42999`},
			{"t", "n IN (5, 100000)", "n = 5 OR price = 1000; (n, price) IN ((5, 0.05), (100000, 1000)); n + 1 IN (6, 100001)"},
		} {
			query := "SELECT count(*), sum(r) FROM " + c.table + " WHERE "
			rows, blocks := s.text(query+c.plain), s.blocks(query+c.plain)
			if blocks[0] == 0 || blocks[0] > 5 {
				s.Fatalf("%s reads %v blocks", c.plain, blocks)
			}
			for other := range strings.SplitSeq(c.others, ";") {
				if got, read := s.text(query+other), s.blocks(query+other); got != rows || read != blocks {
					s.Errorf("in %s, %s gives %s from %v blocks, want %s from %v", zone, other, got, read, rows, blocks)
				}
			}
		}
	}
}

// randomFilters compares the rows of filters with those that they have when no scan knows them.
func (s skippingSession) randomFilters() {
	s.exec("SET TimeZone = 'America/St_Johns'")
	r := rand.New(rand.NewPCG(*skippingSeed, 0))
	pick := func(list string) string { all := strings.Split(list, ";"); return all[r.IntN(len(all))] }
	var filter func(depth int) string
	filter = func(depth int) string {
		if depth > 0 && r.IntN(3) > 0 {
			form := pick("(%s AND %s);(%s OR %s);NOT (%s OR %s);NOT (%s AND %s);((%s) IS NOT TRUE AND %s);((%s) IS FALSE OR %s)")
			return fmt.Sprintf(form, filter(depth-1), filter(depth-1))
		}
		x := pick(`ts;ts::date;date_trunc('hour', ts);ts::timestamp;ts + interval '1 month';extract(day FROM ts);to_char(ts, 'YYYYMMDDHH24');
			n / 4096;7 - n;r / 2;-f;floor(f);coalesce(f, 0);round(wide);price * 3;floor(m);m * -2;d + 1;year(d);left(s, 5);left(s, 7);s;flag`)
		value := func() string {
			// the ends of blocks, of summer time and of a tablet
			near := []int{4096 * r.IntN(30), 4096 * r.IntN(30), 61386, 25920, r.IntN(120000)}[r.IntN(5)]
			from := fmt.Sprintf(" FROM t WHERE n = %d", max(0, near-r.IntN(2)))
			if r.IntN(6) == 0 {
				return "(SELECT " + x + from + ")"
			}
			return s.text("SELECT quote_nullable((" + x + ")::text)" + from)
		}
		form := pick(`X = A;X <> A;X < A;X <= A;A < X;X >= A;X BETWEEN A AND B;X NOT BETWEEN A AND B;X IN (A, B);X NOT IN (A, B);
			(X, r) > (A, 60000);X IS NULL;X IS NOT DISTINCT FROM A`)
		parts := map[string]string{"X": "(" + x + ")", "A": value(), "B": value()}
		return "(" + regexp.MustCompile(`\b[XAB]\b`).ReplaceAllStringFunc(form, func(name string) string { return parts[name] }) + ")"
	}
	for range 50 {
		query := "SELECT count(*), sum(r) FROM " + pick("t;days") + " WHERE " + filter(2)
		got := s.text(query)
		s.exec("SET disabled_rules = 'filter_into_scan, scalar_subquery_pushdown'")
		if want := s.text(query); got != want {
			s.Errorf("seed %d: %s gives %s, and %s without skipping", *skippingSeed, query, got, want)
		}
		s.exec("RESET disabled_rules")
	}
}

func (s skippingSession) subqueries() {
	const newest = " WHERE n > (SELECT max(n) - 10 FROM days)"
	plan := s.text("EXPLAIN ANALYZE SELECT r FROM days" + newest)
	if !strings.Contains(plan, "subquery_bound(n)") || strings.Contains(plan, "119989") {
		s.Errorf("the plan lacks the bound, or shows its value:\n%s", plan)
	}
	harness.Refused(s.T, s.c, "SELECT count(*) FROM t WHERE n > (SELECT n FROM days)", "21000")
	harness.Refused(s.T, s.c, "SELECT count(*) FROM t WHERE n > (SELECT 1 / min(n) FROM days)", "22012")
	harness.Refused(s.T, s.c, "SELECT count(*) FROM t WHERE r * 20000 < 0", "22003")
	harness.ExpectRows(s.T, s.c, "SELECT count(*) FROM t WHERE r < 0 AND n > (SELECT 1 / min(n) FROM days)", "0")
	harness.ExpectRows(s.T, s.c, "SELECT count(*) FROM t WHERE n > (SELECT n FROM days WHERE r < 0)", "0")
	s.exec("BEGIN")
	for _, change := range []string{"DELETE FROM days", "UPDATE days SET r = -1"} { // The second subquery sees the deletion.
		if read := s.blocks(change + newest)[0]; read != 1 {
			s.Errorf("%s reads %d blocks", change, read)
		}
	}
	harness.ExpectRows(s.T, s.c, "SELECT min(n), max(n) FROM days WHERE r / 1 = -1", "119980,119989")
	s.exec("ROLLBACK")
}

// fetchesAfterTopK compares top-ks with a window, which reads all columns at once.
func (s skippingSession) fetchesAfterTopK() {
	compare := func(from string) {
		for _, c := range []struct {
			order         string
			limit, offset int
		}{{"r * 2 DESC, n", 10, 0}, {"n + 1 DESC", 100, 7}, {"flag DESC, r % 100, n", 5000, 0}, {"f DESC, n", 3, 4998}} {
			const items = "n, s, upper(s) || r, d, m, note"
			got := s.text(fmt.Sprintf("SELECT %s FROM %s ORDER BY %s LIMIT %d OFFSET %d", items, from, c.order, c.limit, c.offset))
			want := s.text(fmt.Sprintf("SELECT %s FROM (SELECT *, row_number() OVER (ORDER BY %s) - %d AS at FROM %s) x "+
				"WHERE at BETWEEN 1 AND %d ORDER BY at", items, c.order, c.offset, from, c.limit))
			if got != want || got == "" {
				s.Errorf("%+v of %s gives\n%.500s\nwant\n%.500s", c, from, got, want)
			}
		}
	}
	s.exec("ALTER TABLE days ADD note text DEFAULT 'old'")
	before := s.text("SELECT now()::text")
	s.exec("DELETE FROM days WHERE n % 7 = 0")
	s.exec("UPDATE days SET note = 'new' WHERE n % 5 = 0")
	compare("days WHERE s LIKE '%1%' OR f IS NULL")
	compare("days JOIN (SELECT n AS other FROM t) o ON other = r")
	s.exec("BEGIN")
	s.exec("UPDATE days SET s = 'own' WHERE n % 3 = 0")
	s.exec("INSERT INTO days (ts, n, r, s) VALUES (now(), 200000, 200000, 'buffered')")
	compare("days")
	s.exec("ROLLBACK")
	compare("days AS OF SYSTEM TIME '" + before + "'")
	// Only the rows of the result are computed, and a volatile key is computed once.
	harness.ExpectRows(s.T, s.c, "SELECT 119999 / n FROM t ORDER BY n * 2 DESC LIMIT 1", "1")
	harness.ExpectRows(s.T, s.c, "SELECT max(x) < 0.01, count(DISTINCT s) FROM (SELECT random() AS x, s FROM t ORDER BY 1 LIMIT 9) q",
		"true,9")
}
