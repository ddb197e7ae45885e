package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/sqldiff"
	"skein/internal/testing/testtier"
)

const reusedSegments = `skein_worker_query_cache_segments_total{outcome="reused"}`

var queryCacheLine = regexp.MustCompile(`query cache: reused (\d+) segments, stored (\d+)`)

// panelSession compares the results of one session with and without the query cache.
type panelSession struct {
	t *testing.T
	c *client.Client
}

func (s panelSession) do(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		harness.MustExec(s.t, s.c, statement)
	}
}

func (s panelSession) rows(query string) []string {
	s.t.Helper()
	rows, err := harness.Query(harness.Context(s.t), s.c, query)
	if err != nil {
		s.t.Fatalf("%s: %v", query, err)
	}
	return rows
}

// measure returns the segments that a run has reused and stored, and its plan.
func (s panelSession) measure(query string) (reused, stored int, plan string) {
	s.t.Helper()
	plan = strings.Join(s.rows("EXPLAIN ANALYZE "+query), "\n")
	for _, match := range queryCacheLine.FindAllStringSubmatch(plan, -1) {
		r, _ := strconv.Atoi(match[1])
		n, _ := strconv.Atoi(match[2])
		reused, stored = reused+r, stored+n
	}
	return reused, stored, plan
}

// awaitReuse repeats a query, because compaction may replace its segments, and another replica may run it.
func (s panelSession) awaitReuse(query string) {
	s.t.Helper()
	harness.Eventually(s.t, "reuse by "+query, func(context.Context) error {
		if reused, _, plan := s.measure(query); reused == 0 {
			return errors.New(plan)
		}
		return nil
	})
}

// expectFresh runs each query often enough to fill and to read the cache. All runs must equal one without it.
func (s panelSession) expectFresh(after string, queries ...string) {
	s.t.Helper()
	for _, query := range queries {
		s.do("SET query_cache = 0")
		want := slices.Sorted(slices.Values(s.rows(query)))
		s.do("RESET query_cache")
		for run := range 3 {
			if got := slices.Sorted(slices.Values(s.rows(query))); !slices.Equal(got, want) {
				s.t.Fatalf("run %d after %s: %s\ngot  %v\nwant %v", run, after, query, got, want)
			}
		}
	}
}

func insertHits(table string, first, end int) string {
	return fmt.Sprintf(`INSERT INTO %s (id, tenant, ts, url, ms, mood, doc) SELECT i, i * 7 %% 5,
		CASE WHEN i %% 97 > 0 THEN to_timestamp(1790000000 + i * 600.001) END, '/p/' || i %% 3, nullif(i * i %% 29, 3),
		(ARRAY['sad', 'glad'])[1 + i %% 2]::mood, jsonb_build_object('n', i %% 4) FROM range(%d, %d) r(i)`, table, first, end)
}

const hitColumns = "(id bigint, tenant int, ts timestamptz, url text, ms int, mood mood, doc jsonb)"

// hitPanels have a period that begins at a row's time.
func hitPanels(table string, row int) []string {
	since := fmt.Sprintf("to_timestamp(%d)", 1790000000+row*600)
	var panels []string
	for _, text := range []string{
		"SELECT date_trunc('day', ts), count(*), sum(ms), avg(ms) FROM T WHERE ts >= S GROUP BY 1",
		"SELECT url, count(DISTINCT tenant), avg(ms), count(*) FROM T WHERE ts BETWEEN S AND S + interval '2 days' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 2",
		"SELECT plan, sum(ms * price), count(*) FROM T LEFT JOIN tenants USING (tenant) WHERE ts > S GROUP BY 1",
		"SELECT mood::text, sum((doc->>'n')::int) FROM T WHERE ts::timestamp >= S::timestamp AND tenant IN (SELECT tenant FROM tenants WHERE price > 1) GROUP BY 1",
		"SELECT plan, n FROM tenants JOIN (SELECT tenant, count(*) n FROM T WHERE ts < S GROUP BY 1) x USING (tenant) WHERE price = 2",
		"SELECT count(*) FROM T WHERE ts >= S",
		"SELECT tenant, round(var_pop(ms)::numeric, 4), count(*) FROM T WHERE ts >= S GROUP BY 1",
	} {
		panels = append(panels, strings.NewReplacer(" T ", " "+table+" ", " S ", " "+since+" ", " S::", " "+since+"::").Replace(text+" "))
	}
	return panels
}

func createHits(s panelSession, options string) {
	s.do("CREATE TYPE mood AS ENUM ('sad', 'glad')", "CREATE TABLE hits "+hitColumns+options,
		"CREATE TABLE tenants AS SELECT i::int AS tenant, 'plan ' || i % 2 AS plan, i::int AS price FROM range(4) r(i)")
	for first := 0; first < 600; first += 100 {
		s.do(insertHits("hits", first, first+100))
	}
}

// Each change must show at once in queries that have cached the earlier state.
func TestQueryCacheFollowsEveryChange(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	s := panelSession{t, harness.Dial(t, harness.StartDev(t, ":memory:", "--history-min-free", "0").Flight)}
	createHits(s, "")
	panels := hitPanels("hits", 150)
	s.expectFresh("the load", panels...)
	for _, panel := range panels {
		s.awaitReuse(panel)
	}
	before := s.rows("SELECT now()")[0]
	for _, change := range []string{
		"DELETE FROM hits WHERE id = 300",
		"UPDATE hits SET ms = ms + 1 WHERE id % 50 = 1",
		"UPDATE tenants SET price = 2 WHERE tenant = 3",
		"UPDATE tenants SET plan = CASE plan WHEN 'plan 0' THEN 'plan 1' ELSE 'plan 0' END",
		"INSERT INTO tenants VALUES (1, 'twice', 2), (NULL, 'none', 2)",
		"SET TimeZone = 'Asia/Kathmandu'",
		"SET numeric_rules = postgresql",
		"BEGIN", "DELETE FROM hits WHERE id = 301", "UPDATE hits SET ms = 1000 WHERE id = 400", "DELETE FROM tenants WHERE tenant = 2", "ROLLBACK",
	} {
		s.do(change)
		s.expectFresh(change, panels...)
	}
	s.expectFresh("a read of the past", hitPanels("hits AS OF SYSTEM TIME '"+before+"'", 150)...)
	for _, change := range []string{
		"VACUUM hits",
		"ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'",
		"ALTER TABLE hits ALTER ms TYPE bigint",
		"ALTER TABLE hits DROP ms; ALTER TABLE hits ADD ms int DEFAULT 7",
		"ALTER TABLE hits DROP ms; ALTER TABLE hits ADD ms int DEFAULT 8",
		"ALTER TABLE hits RENAME ms TO other; ALTER TABLE hits RENAME tenant TO ms; ALTER TABLE hits RENAME other TO tenant",
		"TRUNCATE hits",
	} {
		s.do(strings.Split(change, "; ")...)
		s.expectFresh(change, panels...)
	}
}

func TestQueryCacheKeepsPoliciesAndVolatility(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	s := panelSession{t, harness.Dial(t, harness.StartDev(t, ":memory:", "--init-privileges").Flight)}
	createHits(s, "")
	const panel = "SELECT count(*), sum(tenant) FROM hits WHERE url <> ''"
	s.do("CREATE ROLE t1", "CREATE ROLE t2", "GRANT SELECT ON hits TO t1, t2", "ALTER TABLE hits ENABLE ROW LEVEL SECURITY",
		"CREATE POLICY own ON hits USING ('t' || tenant = current_user OR tenant = current_setting('app.also')::int)")
	for _, c := range []struct{ role, also, want string }{{"t1", "9", "120,120"}, {"t2", "9", "120,240"}, {"t2", "4", "240,720"}} {
		s.do("SET ROLE "+c.role, "SET app.also = '"+c.also+"'")
		for range 3 {
			harness.ExpectRows(t, s.c, panel, c.want)
		}
	}
	s.do("RESET ROLE", "REVOKE SELECT ON hits FROM t2", "SET ROLE t2")
	harness.Refused(t, s.c, panel, "42501")
	s.do("RESET ROLE")
	for _, volatile := range []string{"SELECT sum(ms * random()) FROM hits", "SELECT max(clock_timestamp()) FROM hits", "SELECT sum(id) FROM hits WHERE random() < 0.5"} {
		for range 3 {
			if reused, stored, plan := s.measure(volatile); reused+stored > 0 {
				t.Fatalf("a volatile function is cached:\n%s", plan)
			}
		}
	}
}

// A moving period, random writes and compaction on three workers, whose replicas share the scans.
func TestQueryCacheOnACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	harness.ShrinkThresholds(t)
	cluster, bucket := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1), t.TempDir()
	for i := range cluster.WorkerArgs {
		cluster.WorkerArgs[i] = append(cluster.WorkerArgs[i], "--bucket", bucket)
	}
	cluster.StartAll()
	cluster.AwaitAll()
	s := panelSession{t, harness.Dial(t, cluster.Flight)}
	harness.AwaitNodes(t, s.c, harness.Workers)
	createHits(s, " WITH (replicas = 3)")
	s.do("CREATE TABLE sorted "+hitColumns+" WITH (sort_key = 'tenant, ts')", "CREATE TABLE cold "+hitColumns+" WITH (cold_after = '0')")
	random := rand.New(rand.NewPCG(1, 1))
	for _, table := range []string{"hits", "sorted", "cold"} {
		s.do(insertHits(table, 0, 600), "VACUUM "+table)
		for step := range 8 {
			change := []string{
				insertHits(table, 600+step*20, 620+step*20),
				fmt.Sprintf("DELETE FROM %s WHERE id %% 40 = %d", table, random.IntN(40)),
				fmt.Sprintf("UPDATE %s SET ms = ms + 1 WHERE id = %d", table, random.IntN(600)),
				fmt.Sprintf("UPDATE tenants SET price = %d WHERE tenant = %d", random.IntN(4), random.IntN(4)),
				"VACUUM " + table,
			}[random.IntN(5)]
			s.do(change)
			s.expectFresh(change, hitPanels(table, 100+step*3)...)
		}
		s.awaitReuse(hitPanels(table, 121)[0])
	}
}

// The differential tester repeats random aggregates between random writes. The oracle's tables are too small for its cache.
func TestRandomPanelsUnderWrites(t *testing.T) {
	t.Parallel()
	dial := func(server *harness.DevServer) *sqldiff.Session {
		s, err := sqldiff.Dial(harness.Context(t), server.Flight)
		harness.NoError(t, err)
		t.Cleanup(func() { _ = s.Close() }) // the server may be gone by then
		return s
	}
	oracle := dial(harness.StartDev(t, ":memory:", "--query-cache", "0"))
	harness.ShrinkThresholds(t)
	server := harness.StartDev(t, ":memory:")
	pair, rounds := sqldiff.Pair{Skein: dial(server), Oracle: oracle}, uint64(12)
	if testtier.Reduced(t) {
		rounds = 3
	}
	for round := range rounds {
		var out strings.Builder
		sum, err := sqldiff.Run(t.Context(), pair, sqldiff.Options{Seed: 3, Round: round, Queries: 1, Changes: 8, Panels: 8, Timeout: harness.Timeout}, &out)
		if err != nil || len(sum.Differences) > 0 {
			t.Fatalf("%v\n%s", err, out.String())
		}
	}
	awaitPositiveAndZero(t, server.HTTP, []string{reusedSegments, "skein_worker_query_cache_bytes"})
}

// With the usual thresholds, on cold rows, which no compaction replaces.
func TestQueryCacheReadsOnlyWhatChanged(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, t.TempDir(), "--bucket", t.TempDir(), "--bucket-cache", "none", "--cache", "1MiB")
	s := panelSession{t, harness.Dial(t, server.Flight)}
	s.do("CREATE TABLE t (ts timestamptz, n int, unique_id bigint) WITH (cold_after = '0', auto_split = off)",
		"INSERT INTO t SELECT to_timestamp(i), i % 1000, i FROM range(600000) r(i)", "VACUUM t")
	harness.Until(t, s.c, "SELECT cold_bytes > 0 FROM skein.tables", "true")
	since := func(second int) string {
		return fmt.Sprintf("SELECT n %% 7, sum(n) FROM t WHERE ts >= to_timestamp(%d) GROUP BY 1", second)
	}
	if reused, stored, plan := s.measure(since(-3)); reused+stored > 0 {
		t.Fatalf("the first run uses the cache:\n%s", plan)
	}
	_, segments, _ := s.measure(since(-2))
	if reused, stored, plan := s.measure(since(-1)); segments < 4 || reused != segments || stored > 0 || !strings.Contains(plan, "read 0 rows") || strings.Contains(plan, "bucket:") {
		t.Fatalf("the third run should reuse %d segments and read nothing:\n%s", segments, plan)
	}
	if reused, _, plan := s.measure(since(5000)); reused != segments-1 {
		t.Errorf("a moved period should reuse all but its edge:\n%s", plan)
	}
	s.do("DELETE FROM t WHERE unique_id = 300000")
	if reused, stored, plan := s.measure(since(0)); reused != segments-1 || stored != 1 {
		t.Errorf("a delete should cost one segment:\n%s", plan)
	}
	s.expectFresh("a delete", since(0), since(5001), since(5002))

	const manyGroups = "SELECT count(*) FROM (SELECT unique_id * 3, sum(n) FROM t GROUP BY 1) x"
	s.expectFresh("too many groups", manyGroups)
	if reused, stored, plan := s.measure(manyGroups); reused+stored > 0 {
		t.Errorf("a query with too many groups keeps trying:\n%s", plan)
	}
	s.do("SET query_cache = off")
	if reused, stored, plan := s.measure(since(0)); reused+stored > 0 {
		t.Errorf("the session has the cache off:\n%s", plan)
	}
	harness.Refused(t, s.c, "SET query_cache = '1GiB'", "22023")

	expectSharedWork(t, server, segments)
}

// expectSharedWork sends one new query from many clients at once. They take the states from each other.
func expectSharedWork(t *testing.T, server *harness.DevServer, segments int) {
	const stored, clients = `skein_worker_query_cache_segments_total{outcome="stored"}`, 8
	before, err := scrape(harness.Context(t), server.HTTP)
	harness.NoError(t, err)
	var group errgroup.Group
	for i := range clients { // The texts differ, so the gateway runs each.
		c := harness.Dial(t, server.Flight)
		group.Go(func() error {
			rows, err := harness.Query(harness.Context(t), c, fmt.Sprintf("SELECT sum(n + unique_id %% 2) AS sum%d FROM t", i))
			if err == nil && rows[0] != "300000000" {
				return fmt.Errorf("got %v", rows)
			}
			return err
		})
	}
	harness.NoError(t, group.Wait())
	after, err := scrape(harness.Context(t), server.HTTP)
	harness.NoError(t, err)
	// On a loaded machine, a query may tire of waiting and compute a segment too.
	if got := int(after[stored] - before[stored]); got < segments || after[reusedSegments] == before[reusedSegments] {
		t.Errorf("%d queries of %d segments have stored %d, and reused %v", clients, segments, got, after[reusedSegments]-before[reusedSegments])
	}
}
