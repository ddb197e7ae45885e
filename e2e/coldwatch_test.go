package e2e

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
)

const (
	bucketHealth = "SELECT status FROM skein.health WHERE name = 'bucket'"
	watchedRows  = "INSERT INTO t SELECT i, md5(i::text), now() - i % 10 * interval '1 day' FROM range(40000) r(i)"
	watchedScan  = "SELECT sum(length(v)) FROM t WHERE v LIKE '%a%b%'"
)

// awaitPositiveAndZero waits until some metrics of a process are above 0, and others are 0.
func awaitPositiveAndZero(t *testing.T, address string, positive []string, zero ...string) {
	t.Helper()
	harness.Eventually(t, "the metrics", func(ctx context.Context) error {
		series, err := scrape(ctx, address)
		for _, name := range positive {
			if err == nil && series[name] <= 0 {
				err = fmt.Errorf("%s is %v", name, series[name])
			}
		}
		for _, name := range zero {
			if got, ok := series[name]; err == nil && (!ok || got != 0) {
				err = fmt.Errorf("%s is %v (present: %v)", name, got, ok)
			}
		}
		return err
	})
}

// expectMeasured runs EXPLAIN ANALYZE of the watched scan, whose output must have one text and lack another.
func expectMeasured(t *testing.T, c *client.Client, format, has, lacks string) {
	t.Helper()
	lines, err := harness.Query(harness.Context(t), c, "EXPLAIN (ANALYZE, FORMAT "+format+") "+watchedScan)
	harness.NoError(t, err)
	if plan := strings.Join(lines, "\n"); !strings.Contains(plan, has) || strings.Contains(plan, lacks) {
		t.Errorf("want %q and no %q in\n%s", has, lacks, plan)
	}
}

func TestFiguresOfColdRows(t *testing.T) {
	t.Parallel()
	data, bucket := t.TempDir(), t.TempDir()
	server := harness.StartDev(t, data, "--bucket", bucket)
	c := harness.Dial(t, server.Flight)
	restart := func(args ...string) {
		server.Stop()
		server = harness.StartDev(t, data, args...)
		c = harness.Dial(t, server.Flight)
	}
	harness.MustExec(t, c, "CREATE TABLE t (k bigint, v text, at timestamptz)")
	harness.MustExec(t, c, watchedRows)
	harness.Until(t, c, "SELECT cold_after IS NULL, local_bytes > 500000, cold_bytes FROM skein.tables", "true,true,0")
	expectMeasured(t, c, "TEXT", "read 40000 rows", "bucket:")
	expectMeasured(t, c, "JSON", "rows_read", "bucket_")

	harness.MustExec(t, c, "ALTER TABLE t SET (cold_after = '0 seconds')")
	harness.MustExec(t, c, "VACUUM t")
	const cooled = "SELECT row_count, bytes > 500000, cold_bytes > 500000, local_bytes BETWEEN 1 AND cold_bytes / 10 FROM "
	harness.Until(t, c, cooled+"skein.tables WHERE cold_after = interval '0'", "40000,true,true,true")
	harness.Until(t, c, cooled+"skein.tablets", "40000,true,true,true")
	harness.Until(t, c, bucketHealth, "ok")
	awaitPositiveAndZero(t, server.HTTP, []string{"skein_store_cold_bytes", "skein_store_local_bytes", "skein_bucket_uploaded_bytes_total", "skein_bucket_uploads_total"},
		"skein_bucket_failed_requests_total", "skein_bucket_failing", "skein_bucket_cooling_failed_tablets")

	restart("--bucket", bucket) // The column cache is empty.
	expectMeasured(t, c, "TEXT", "bucket: ", "bucket: 0")
	awaitPositiveAndZero(t, server.HTTP, []string{
		"skein_bucket_requests_total", "skein_bucket_read_bytes_total", "skein_bucket_cache_bytes", `skein_bucket_cache_requests_total{result="miss"}`,
	})
	harness.Until(t, c, "SELECT bucket_requests > 0, bucket_failures, disk_cache_bytes > 0, cold_bytes > local_bytes FROM skein.nodes", "true,0,true,true")
	restart("--bucket", bucket)
	harness.Until(t, c, "SELECT disk_cache_bytes > 0 FROM skein.nodes", "true")
	expectMeasured(t, c, "JSON", "disk_cache_hits", `"disk_cache_hits": 0`)
	awaitPositiveAndZero(t, server.HTTP, []string{`skein_bucket_cache_requests_total{result="hit"}`})

	restart()
	harness.Until(t, c, "SELECT status, summary LIKE '%No bucket is configured on node 1%' FROM skein.health WHERE name = 'bucket'", "critical,true")
	harness.Refused(t, c, "SELECT max(k % 7), min(at::text) FROM t", "58030")
}

// Every way to read a cold row reports the bucket's error, and the replicas stay as they are.
func TestErrorsOfTheBucketReachTheClient(t *testing.T) {
	s3 := s3test.Start(t)
	for _, variable := range s3.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	f := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	for i := range f.WorkerArgs {
		f.WorkerArgs[i] = append(f.WorkerArgs[i], "--bucket", "s3://"+s3test.Bucket+"/cold", "--bucket-cache", "none")
	}
	f.StartAll()
	f.AwaitAll()
	c := harness.Dial(t, f.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE t (k bigint PRIMARY KEY, v text, at timestamptz) WITH (replicas = 3, auto_split = off)")
	harness.MustExec(t, c, watchedRows)
	const replicas = "SELECT node_id, replica_id, coalesce(failure, damage, 'sound') FROM skein.replicas ORDER BY 1"
	harness.Until(t, c, "SELECT count(*) FROM skein.replicas WHERE row_count = 40000", "3")
	before, err := harness.Query(harness.Context(t), c, replicas)
	harness.NoError(t, err)
	failAll := func(fault s3test.Fault) { s3.Inject(func(*http.Request) s3test.Fault { return fault }) }
	denied := s3test.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}

	failAll(denied)
	harness.MustExec(t, c, "ALTER TABLE t SET (cold_after = '0 seconds')")
	harness.Until(t, c, "SELECT summary LIKE '%Cooling fails for 1 tablet%public.t%AccessDenied%' FROM skein.health WHERE name = 'bucket'", "true")
	s3.Inject(nil)
	harness.Until(t, c, "SELECT count(*) FROM skein.nodes WHERE cold_bytes > 500000", "3")
	harness.Until(t, c, bucketHealth, "ok")
	for i := range f.Workers { // Their memory may still have pages.
		f.Workers[i].Stop()
		f.StartWorker(i)
		f.AwaitWorker(i)
	}
	harness.Until(t, c, "SELECT health FROM skein.ranges", "healthy")

	for i, tc := range []struct {
		fault               s3test.Fault
		code, cause, status string
	}{
		{s3test.Fault{Status: http.StatusNotFound, Code: "NoSuchKey"}, "XX001", "missing", "corrupt"},
		{denied, "58030", "AccessDenied", "incomplete"},
	} {
		failAll(tc.fault)
		for _, statement := range []string{
			watchedScan, "SELECT v FROM t WHERE k = 7", "UPDATE t SET at = now() WHERE k = 7", "UPDATE t SET at = now()", "DELETE FROM t WHERE v LIKE '%abc%'",
			"INSERT INTO t VALUES (7, 'x', now()) ON CONFLICT (k) DO UPDATE SET v = t.v || 'x'", "CREATE TABLE u AS SELECT * FROM t",
		} {
			_, err := harness.Query(harness.Context(t), c, statement)
			if wrong := harness.ContainsAll(fmt.Sprint(err), "SQLSTATE "+tc.code, "of the bucket", tc.cause); wrong != nil {
				t.Errorf("%s: %v", statement, wrong)
			} else if strings.Count(err.Error(), "SQLSTATE") > 1 {
				t.Errorf("%s: the error repeats itself: %v", statement, err)
			}
		}
		harness.Refused(t, c, "INSERT INTO t VALUES (7, 'x', now())", "23505") // The keys are local.
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO t VALUES (%d, 'hot', now())", -1-i))
		checked, err := harness.Query(harness.Context(t), c, "CALL skein.check_consistency('t')")
		if err != nil || !strings.Contains(fmt.Sprint(checked), ","+tc.status+",") { // The replicas agree, but the check reads their objects too.
			t.Errorf("the comparison of the replicas: %q, %v", checked, err)
		}
	}
	harness.Until(t, c, "SELECT status, summary LIKE '%The bucket fails%AccessDenied%' FROM skein.health WHERE name = 'bucket'", "critical,true")
	tablets, err := harness.Query(harness.Context(t), c, "SELECT tablet_id FROM skein.tablets WHERE table_name = 't'")
	harness.NoError(t, err)
	_, err = c.Exec(harness.Context(t), "CALL skein.split_tablet("+tablets[0]+")")
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), "AccessDenied"))
	harness.MustExec(t, c, "ALTER TABLE t SET (ttl = '5 days')")
	harness.Until(t, c, "SELECT count(*) > 0 FROM skein.jobs WHERE kind = 'expiry' AND error LIKE '%AccessDenied%'", "true")
	harness.ExpectRows(t, c, replicas, before...)
	harness.Until(t, c, "SELECT count(*) FROM skein.health WHERE name IN ('workers', 'replicas', 'corruption', 'consistency') AND status = 'ok'", "4")

	harness.MustExec(t, c, "ALTER TABLE t RESET (ttl)")
	s3.Inject(nil)
	harness.Until(t, c, bucketHealth, "ok")
	harness.AwaitAnswer(t, c, "SELECT v = md5('7') FROM t WHERE k = 7", "true")
	harness.ExpectRows(t, c, replicas, before...)
}
