package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func TestAsOfAsAnAliasGivesANotice(t *testing.T) {
	t.Parallel()
	q := fileQueries{t, harness.Dial(t, harness.StartDev(t, ":memory:").Flight)}
	harness.MustExec(t, q.c, "CREATE TABLE a (t int); CREATE TABLE b (t int)")
	const plain = "SELECT count(asof)::int FROM a ASOF JOIN b USING (t)"
	for _, statement := range []string{plain, plain, "INSERT INTO a " + plain, "CREATE VIEW v AS " + plain, "TABLE v", plain + "; SELECT 1"} {
		q.notices(statement, "this is a plain join")
	}
	q.notices("SELECT t FROM a ASOF JOIN b USING (t)")
	q.notices("SELECT t FROM a ANTI JOIN b USING (t)")
	q.notices("SELECT a.t FROM a ASOF JOIN b USING (t)")
	q.notices("SELECT asof.t FROM a asof JOIN b USING (t)")
	q.notices("SELECT anti.t FROM a ANTI JOIN b USING (t)", "for DuckDB's ANTI JOIN give that table an alias, or write WHERE NOT EXISTS")
	q.notices("SELECT semi.t FROM a SEMI JOIN b USING (t)", "for DuckDB's SEMI JOIN give that table an alias, or write WHERE EXISTS")
}

// The right input of the join and the one partition of the window have twice the memory of a query.
func TestTimeSeriesSpill(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir(), "--query-memory", "16MiB").Flight)
	const wide = "(SELECT i, i || repeat(' ', 1000) AS s FROM range(0, 96000, 3) r(i))"
	for _, key := range []string{"true", "j / 30 = i / 30"} {
		harness.ExpectRows(t, c, "SELECT count(*), sum(j - left(s, 5)::int) FROM range(96000) a(j) ASOF LEFT JOIN "+wide+" b ON j >= i AND "+key, "96000,96000")
		harness.ExpectRows(t, c, "SELECT count(*), count(j), count(DISTINCT left(s, 5)) FROM range(-5, 48000) a(j) ASOF FULL JOIN "+wide+" b ON j >= i AND "+key, "64005,48005,32000")
	}
	harness.ExpectRows(t, c, `SELECT sum(i - left(filled, 5)::int), sum(left(next, 5)::int - i) FROM (
		SELECT i, last_value(s) IGNORE NULLS OVER w AS filled, lead(s) IGNORE NULLS OVER w AS next
		FROM (SELECT i, CASE WHEN i % 3 = 0 THEN i || repeat(' ', 1000) END AS s FROM range(96000) r(i)) WINDOW w AS (ORDER BY i))`, "96000,191994")
}

func TestInfinityInFilesBackupsAndExpiry(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:", "--file-roots", t.TempDir())
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, `CREATE TABLE t (d date PRIMARY KEY DEFAULT 'infinity', z timestamptz, s timestamp(0), a date[])
			PARTITION BY RANGE (d) WITH (splits = '2024-01-01, infinity');
		INSERT INTO t SELECT d, d, d, ARRAY[d] FROM unnest('{infinity,-infinity}'::date[]) d`)
	want := []string{"-infinity,-infinity,-infinity,{-infinity}", "infinity,infinity,infinity,{infinity}"}
	for _, format := range []string{"csv", "json", "parquet", "arrow"} {
		harness.MustExec(t, c, fmt.Sprintf("COPY t TO 't.%s'", format))
		harness.MustExec(t, c, "TRUNCATE t")
		harness.MustExec(t, c, fmt.Sprintf("COPY t FROM 't.%s'", format))
		harness.ExpectRows(t, c, "TABLE t ORDER BY d", want...)
	}
	harness.ExpectRows(t, c, "SELECT * FROM read_parquet('t.parquet') WHERE s > now() AND d > now()", want[1])

	folder := t.TempDir()
	for range 2 { // The second backup reuses the files of the first.
		succeeds(t, "1 table", "backup", folder, "--addr", server.Flight)
	}
	for _, path := range glob(t, folder, "manifest-*") {
		if manifest, err := os.ReadFile(path); err != nil || strings.HasPrefix(string(manifest), `{"format": 1,`) {
			t.Errorf("%s has a format without infinity: %v", path, err)
		}
	}
	succeeds(t, "1 table", "restore", folder, "--addr", server.Flight, "--table", "t", "--into", "restored")
	harness.ExpectRows(t, c, "TABLE restored.t ORDER BY d", want...)

	harness.MustExec(t, c, "ALTER TABLE t SET (ttl = '1 day', ttl_column = 'z')")
	harness.Until(t, c, "TABLE t", want[1])
}
