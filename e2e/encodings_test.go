package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/sqldiff"
	"skein/internal/testing/testtier"
)

// decodedEncodings divides the encodings by whether a worker has decoded them.
func decodedEncodings(t *testing.T, address string) (read, unread []string) {
	series, err := scrape(harness.Context(t), address)
	harness.NoError(t, err)
	for name, value := range series {
		if label, ok := strings.CutPrefix(name, "skein_store_encoding_read"); ok && value > 0 {
			read = append(read, label)
		} else if ok {
			unread = append(unread, label)
		}
	}
	if len(read)+len(unread) == 0 {
		t.Fatal("the metrics name no encodings")
	}
	return read, unread
}

// TestRandomQueriesReadEveryEncoding draws tables until the smallest thresholds have forced each encoding. The oracle's
// tables are too small for most of them.
func TestRandomQueriesReadEveryEncoding(t *testing.T) {
	t.Parallel()
	dial := func(address string) *sqldiff.Session {
		s, err := sqldiff.Dial(harness.Context(t), address)
		harness.NoError(t, err)
		t.Cleanup(func() { _ = s.Close() }) // the server may be gone by then
		return s
	}
	oracle := dial(harness.StartDev(t, ":memory:").Flight)
	harness.ShrinkThresholds(t)
	forced := harness.StartDev(t, ":memory:")
	pair := sqldiff.Pair{Skein: dial(forced.Flight), Oracle: oracle}
	for seed := uint64(1); ; seed++ {
		var out strings.Builder
		sum, err := sqldiff.Run(t.Context(), pair, sqldiff.Options{Seed: seed, Queries: 8, Exposed: 60, Stop: 1, Timeout: harness.Timeout}, &out)
		if sum.Print(&out); err != nil || len(sum.Differences) > 0 {
			t.Fatalf("%v\n%s", err, out.String())
		}
		if _, unread := decodedEncodings(t, forced.HTTP); unread == nil {
			t.Logf("%d seeds", seed)
			return
		} else if seed == 100 {
			t.Fatalf("no query has read %s", unread)
		}
	}
}

// TestEncodingsWaitForTheFinalization lets each writer of segments work on the data of release 0.5, and the last release read the result.
func TestEncodingsWaitForTheFinalization(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old := harness.BuildRelease(t, harness.LastRelease)
	u := &rollingUpgrade{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 1)}
	u.WorkerArgs[0] = append(u.WorkerArgs[0], "--history-min-free", "0")
	u.SetWorkerFlag(0, "--data", release15cc590.unpack(t, "fork"))
	u.restart(old)
	harness.AwaitNodes(t, u.client(), 1)
	harness.MustExec(t, u.client(), `CREATE VIEW source AS SELECT i AS id, i / 100 AS run, (i % 90)::float8 / 7 AS share, md5(i::text) AS hash,
		'request ' || i * 31 || ' was served from the cache' AS line, ARRAY[i, i + 1] AS pair FROM generate_series(1, 20000) g(i)`)
	tables := []string{"loaded", "patched", "merged", "split"}
	expectRows := func() {
		t.Helper()
		for _, table := range tables {
			const differences = "SELECT count(*) FROM ((TABLE %[1]s EXCEPT ALL TABLE source) UNION ALL (TABLE source EXCEPT ALL TABLE %[1]s)) d"
			harness.ExpectAnswer(t, u.client(), fmt.Sprintf(differences, table), "0")
		}
	}

	u.StopAll()
	u.restart(harness.Binary)
	c := u.client()
	for _, table := range tables {
		harness.MustExec(t, c, "CREATE TABLE "+table+" AS TABLE source")
	}
	harness.MustExec(t, c, "UPDATE patched SET run = id / 100")
	if shared, _ := sharedRows(t, u.Healths[0]); shared == 0 {
		t.Error("the update has made no patch")
	}
	for _, table := range []string{"merged", "split"} {
		harness.MustExec(t, c, fmt.Sprintf("DELETE FROM %[1]s WHERE id < 6000; INSERT INTO %[1]s SELECT * FROM source WHERE id < 6000", table))
	}
	harness.MustExec(t, c, "VACUUM merged")
	harness.MustExec(t, c, fmt.Sprintf("CALL skein.split_tablet(%s)", tabletsOf(t, c, "split")[0]))
	expectRows()
	if read, _ := decodedEncodings(t, u.Healths[0]); read != nil {
		t.Errorf("%s before the finalization", read)
	}
	u.StopAll()
	u.restart(old)
	expectRows()

	u.StopAll()
	u.restart(harness.Binary)
	c = u.client()
	finalize(t, c)
	before := twins{t, c}.one("SELECT pg_table_size('loaded')")
	harness.MustExec(t, c, "CREATE TABLE later AS TABLE source")
	harness.MustExec(t, c, "VACUUM loaded")
	harness.Until(t, c, "SELECT greatest(pg_table_size('loaded'), pg_table_size('later')) < 0.6 * "+before, "true")
	tables = append(tables, "later")
	expectRows()
}
