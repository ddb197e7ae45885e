package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// scrape returns the series of a process by name and labels.
func scrape(ctx context.Context, address string) (map[string]float64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	series := map[string]float64{}
	for _, match := range regexp.MustCompile(`(?m)^(skein_.*) (\S+)$`).FindAllStringSubmatch(string(text), -1) {
		series[match[1]], _ = strconv.ParseFloat(match[2], 64)
	}
	return series, err
}

func TestMetricsOfReplicationAndStorage(t *testing.T) {
	t.Parallel()
	f := harness.StartCluster(t)
	f.AwaitAll()
	c := harness.Dial(t, f.Flights[0])
	harness.AwaitNodes(t, c, harness.Workers)
	gateway, worker, seen := f.Healths[harness.Workers], f.Healths[0], ""
	// await waits for conditions such as "name = 1" and "name > 0".
	await := func(address string, conditions ...string) (series map[string]float64) {
		t.Helper()
		harness.Eventually(t, "the metrics", func(ctx context.Context) (err error) {
			if series, err = scrape(ctx, address); err != nil {
				return err
			}
			for _, condition := range conditions {
				parts := strings.Fields(condition)
				bound, _ := strconv.ParseFloat(parts[2], 64)
				if got, ok := series[parts[0]]; !ok || !map[string]bool{"=": got == bound, ">": got > bound, "<": got < bound}[parts[1]] {
					return fmt.Errorf("want %s, got %v (present: %v)", condition, got, ok)
				}
			}
			return nil
		})
		seen += fmt.Sprint(series)
		return series
	}
	harness.MustCreate(t, c, "CREATE TABLE t (k INT PRIMARY KEY, s TEXT) WITH (tablets = 3, replicas = 3)")
	harness.MustExec(t, c, "INSERT INTO t SELECT i, md5(i::TEXT) FROM generate_series(1, 30000) g (i)")
	await(gateway, "skein_cluster_tablets = 3", "skein_cluster_leaderless_tablets = 0", "skein_cluster_under_replicated_tablets = 0",
		`skein_cluster_workers{state="reachable"} = 3`, `skein_cluster_replica_lag_entries{node="2"} = 0`)
	full := await(worker, "skein_store_live_bytes > 400000", "skein_store_disk_bytes > 400000", "skein_store_free_bytes > 0",
		"skein_store_history_bytes = 0", "skein_store_compaction_backlog_tablets = 0", `skein_raft_replicas{state="failed"} = 0`)
	harness.MustExec(t, c, "DELETE FROM t WHERE k % 4 > 0")
	await(worker, fmt.Sprintf("skein_store_live_bytes < %f", full["skein_store_live_bytes"]/2))

	rows, err := harness.Query(harness.Context(t), c, "SELECT tablet_id FROM skein.tablets")
	harness.NoError(t, err)
	for _, tablet := range rows {
		harness.Eventually(t, "the handover", func(ctx context.Context) error {
			_, err := c.Exec(ctx, "CALL skein.transfer_leader("+tablet+", 1)")
			return err
		})
	}
	for range 2 {
		harness.MustExec(t, c, "UPDATE t SET s = upper(s)")
	}
	await(worker, "skein_raft_elections_total > 2", `skein_raft_replicas{state="leader"} > 0`, "skein_raft_commit_duration_seconds_count > 0",
		`skein_store_cache_requests_total{result="miss"} > 0`, "skein_store_cache_bytes > 0")

	succeeds(t, "1 table", "backup", t.TempDir(), "--addr", f.Flights[0])
	await(gateway, "skein_cluster_last_backup_age_seconds < 600")

	followerHTTP := harness.FreePorts(t, 1)[0]
	follower := harness.Start(t, "backup", t.TempDir(), "--follow", "--interval", "100ms", "--addr", f.Flights[0], "--metrics", followerHTTP)
	follower.AwaitLog("following from")
	await(followerHTTP, "skein_archive_age_seconds < 600", "skein_archive_gaps_total = 0")
	harness.Eventually(t, "the cluster's age of the archive", func(context.Context) error {
		return harness.ContainsAll(fmt.Sprint(await(gateway)), "skein_cluster_archive_age_seconds{chain=")
	})
	follower.Stop()

	consumerHTTP := harness.FreePorts(t, 1)[0]
	consumer := harness.Start(t, "consume", "--brokers", fakeTopic(t, `{"n": 1}`), "--topic", "clicks", "--table", "public.clicks", "--create",
		"--addr", f.Flights[0], "--metrics", consumerHTTP)
	harness.AwaitListener(t, consumerHTTP)
	await(consumerHTTP, `skein_consumer_records_total{table="public.clicks",topic="clicks"} = 1`)
	consumer.Stop()
	harness.MustExec(t, c, "DROP TABLE clicks, clicks_rejects, skein_offsets_clicks")

	harness.MustExec(t, c, "CREATE MATERIALIZED VIEW v WITH (refresh_every = '1 hour') AS SELECT 1")
	await(gateway, `skein_view_refresh_interval_seconds{schema="public",view="v"} = 3600`)
	harness.MustExec(t, c, "DROP MATERIALIZED VIEW v")

	f.Workers[2].Kill()
	await(gateway, `skein_cluster_workers{state="unreachable"} = 1`, "skein_cluster_under_replicated_tablets = 3", "skein_cluster_leaderless_tablets = 0")
	f.Workers[1].Kill()
	await(gateway, "skein_cluster_leaderless_tablets = 3")

	rules, err := os.ReadFile("../examples/cluster/alerts.yml")
	harness.NoError(t, err)
	for _, name := range regexp.MustCompile(`skein_\w+`).FindAllString(string(rules), -1) {
		if !regexp.MustCompile(name + "[:{]").MatchString(seen) {
			t.Errorf("an alert reads %s, which no process has", name)
		}
	}
}
