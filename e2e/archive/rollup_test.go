package archive

import (
	"context"
	"fmt"
	"sort"
	"strings"
	"sync"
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

	// Only the rollup kept the second row from expiring.
	out, err := loc.restoreInto(src, stale.String(), "--table", "e", "--into", "rescue")
	harness.NoError(t, err)
	harness.NoError(t, harness.ContainsAll(out, "has no ttl"))
	src.expect("SELECT n FROM rescue.e ORDER BY day", "3", "5")
	src.expect("SELECT relnamespace::regnamespace::text FROM pg_class WHERE relname = 'e' AND reloptions::text LIKE '%ttl%'", "public")
	src.exec("DROP SCHEMA rescue CASCADE")

	// The second period was open then, and its rows have expired since.
	out, err = loc.restoreInto(src, stale.String(), "--table", "daily", "--replace")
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

// freezeDay adds a row to the first open day, freezes that day, and deletes the row. With a boundary that is older or
// newer than the view's rows, a refresh would lose it. The table "added" counts the rows.
func freezeDay(age int) []string {
	return []string{
		fmt.Sprintf("ALTER MATERIALIZED VIEW daily SET (freeze_after = '%d days')", age),
		"BEGIN; INSERT INTO e SELECT frozen_before::date FROM skein.materialized_views; INSERT INTO added VALUES (1); COMMIT",
		"BEGIN; REFRESH MATERIALIZED VIEW daily; DELETE FROM e; COMMIT",
	}
}

func startRollup(t *testing.T) *database {
	db := startNode(t)
	db.exec("CREATE TABLE e AS SELECT current_date AS day; CREATE TABLE added (n int)",
		"CREATE MATERIALIZED VIEW daily WITH (refresh = 'incremental', freeze_after = '3000 days') AS TABLE e", "DELETE FROM e; REFRESH MATERIALIZED VIEW daily")
	return db
}

func (db *database) expectAllDays() {
	db.t.Helper()
	db.exec("REFRESH MATERIALIZED VIEW daily")
	db.expect("SELECT count(*) - (SELECT count(*) FROM added) FROM daily", "0")
}

func TestRollupIsRestoredAroundItsFreezingCommit(t *testing.T) {
	t.Parallel()
	src, loc := startRollup(t), newFolder(t)
	f := loc.follow(src)
	before := src.now()
	src.exec(freezeDay(2000)...)
	after := src.now()
	f.awaitCovered(after)
	f.Stop()
	commit := before + moment(sort.Search(int(after-before), func(i int) bool {
		return selectf(src, "SELECT count(*) FROM daily AS OF SYSTEM TIME '%s'", before+moment(i))[0] == "1"
	}))
	for at, want := range map[moment]string{commit - 1: "false,0", commit: "true,1"} {
		target := loc.restore(at)
		target.expect("SELECT frozen_before > current_date - 2500, (SELECT count(*) FROM daily) FROM skein.materialized_views", want)
		target.expectAllDays()
	}
	for _, at := range []moment{commit - 1, before} {
		src.exec(fmt.Sprintf("RESTORE TABLE e AS OF SYSTEM TIME '%s'", at))
		src.expectAllDays()
	}
}

func TestRollupIsBackedUpWhileItFreezes(t *testing.T) {
	t.Parallel()
	src := startRollup(t)
	ctx, stop := context.WithCancel(t.Context())
	var freezing sync.WaitGroup
	defer freezing.Wait()
	defer stop()
	freezing.Go(func() {
		for age := 2998; age > 0 && ctx.Err() == nil; age -= 2 {
			for _, statement := range freezeDay(age) {
				if _, err := src.sql.Exec(t.Context(), statement); err != nil {
					t.Errorf("%s: %v", statement, err)
					return
				}
			}
		}
	})
	for range 4 {
		loc, target := newFolder(t), startTarget(t)
		t.Log(loc.backup("--addr", src.address))
		_, err := loc.run("restore", "--addr", target.address)
		harness.NoError(t, err)
		target.expectAllDays()
	}
}

func TestRollupFreezesDuringARestore(t *testing.T) {
	t.Parallel()
	db, loc := startRollup(t), newFolder(t)
	loc.backup("--addr", db.address)
	address := db.interposed(sends("stage_table"), strings.Join(freezeDay(2000), "; "))
	restoreCommand{loc, []string{"--addr", address, "--replace"}}.fails("frozen further periods")
	db.expect("SELECT count(*) FROM daily", "1")
}
