package archive

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

func TestRestoredRollupKeepsItsFrozenPeriods(t *testing.T) {
	t.Parallel()
	const refresh, totals = "REFRESH MATERIALIZED VIEW daily", "SELECT n FROM daily ORDER BY day"
	src, loc := startNode(t), newFolder(t)
	src.exec("CREATE TABLE e (day date, n int); CREATE VIEW plain AS TABLE e",
		"INSERT INTO e VALUES (current_date - 40, 1), (current_date - 20, 2), (current_date, 4)",
		"CREATE MATERIALIZED VIEW daily WITH (refresh = 'incremental', freeze_after = '30 days') AS SELECT day, max(n) AS n FROM plain GROUP BY 1",
		"DELETE FROM e WHERE n = 1")
	f := loc.follow(src)
	src.exec("ALTER TABLE e ALTER n TYPE bigint", refresh, "UPDATE e SET n = n + 1")
	src.exec("ALTER MATERIALIZED VIEW daily SET (freeze_after = '2 days')", "ALTER TABLE e SET (ttl = '7 days')")
	stale := src.now()
	src.exec("INSERT INTO e VALUES (current_date - 50, 9)", refresh)
	harness.Until(t, src.sql, "SELECT n FROM e", "5")
	expired := src.now()
	f.awaitCovered(expired)
	f.Stop()

	for at, late := range map[moment]string{stale: "0", expired: "1"} {
		target := loc.restore(at)
		target.exec(refresh)
		target.expect(totals, "1", "3", "5")
		target.expect("SELECT late_rows FROM skein.materialized_views", late)
	}

	// The second period was open then, and its rows have expired since.
	out, err := loc.restoreInto(src, stale.String(), "--table", "daily", "--replace")
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(out, err), "frozen periods that the backup lacks"))
	src.expect(totals, "1", "3", "5")
	src.exec("DROP MATERIALIZED VIEW daily")
	_, err = loc.restoreInto(src, stale.String(), "--table", "daily")
	harness.NoError(t, err)
	harness.Refused(t, src.sql, refresh, "55000")
	day, err := harness.Query(t.Context(), src.sql, "SELECT (current_date - 5)::text")
	harness.NoError(t, err)
	src.exec("ALTER MATERIALIZED VIEW daily SET (frozen_before = '"+day[0]+"')", refresh)
	src.expect(totals, "1", "2", "5")

	src.exec("DROP MATERIALIZED VIEW daily")
	for range 2 { // The second one replaces a rollup with the same boundary.
		_, err = loc.restoreInto(src, expired.String(), "--replace")
		harness.NoError(t, err)
	}
	src.exec(refresh)
	src.expect(totals, "1", "3", "5")
}
