package e2e

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

var prometheusProgram = flag.String("prometheus", "", "the program of Prometheus, for the test of the Grafana dashboard")

// TestGrafanaDashboard uses each feature that the dashboard shows. Every query must then return a series.
func TestGrafanaDashboard(t *testing.T) {
	if *prometheusProgram == "" {
		t.Skip("run make test-grafana")
	}
	harness.UseBucket(t)
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	execEach(t, c, `CREATE TABLE events (n int, url text) WITH (cold_after = '0');
		INSERT INTO events SELECT n, md5(n::text) FROM generate_series(1, 20000) AS g(n);
		VACUUM events;
		SELECT sum(length(url)) FROM events WHERE n % 2 = 0;
		CREATE MATERIALIZED VIEW total WITH (refresh_every = '1 hour') AS SELECT count(*) FROM events;
		CREATE TABLE clicks (n int);
		CALL skein.record_backup(60)`)
	harness.Refused(t, c, "SELECT 1 / (n - 1) FROM events", "22012")
	consumer := harness.FreePorts(t, 1)[0]
	harness.Start(t, "consume", "--brokers", fakeTopic(t, `{"n": 1}`), "--topic", "clicks", "--table", "clicks", "--addr", cluster.Flight, "--metrics", consumer)
	prometheus := startPrometheus(t, map[string][]string{
		"skein-worker": cluster.Healths[:harness.Workers], "skein-gateway": cluster.Healths[harness.Workers:], "skein-consumer": {consumer},
	})

	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Expr string }
		}
	}
	text, err := os.ReadFile("../examples/cluster/grafana-dashboard.json")
	harness.NoError(t, err)
	harness.NoError(t, json.Unmarshal(text, &dashboard))
	if len(dashboard.Panels) == 0 {
		t.Fatal("the dashboard has no panels")
	}
	for _, panel := range dashboard.Panels {
		if len(panel.Targets) == 0 && panel.Type != "row" {
			t.Errorf("the panel %q has no query", panel.Title)
		}
		for _, target := range panel.Targets {
			query := strings.ReplaceAll(target.Expr, "$__rate_interval", "1m")
			harness.Eventually(t, panel.Title, func(ctx context.Context) error { return expectSeries(ctx, prometheus, query) })
		}
	}
}

// startPrometheus scrapes the addresses of some jobs, and returns its own.
func startPrometheus(t *testing.T, jobs map[string][]string) (address string) {
	config := "global: {scrape_interval: 1s}\nscrape_configs:\n"
	for job, targets := range jobs {
		config += fmt.Sprintf("  - {job_name: %s, static_configs: [{targets: ['%s']}]}\n", job, strings.Join(targets, "', '"))
	}
	dir, address := t.TempDir(), harness.FreePorts(t, 1)[0]
	file := filepath.Join(dir, "prometheus.yml")
	harness.NoError(t, os.WriteFile(file, []byte(config), 0o600))
	harness.StartProgram(t, *prometheusProgram, "--config.file", file, "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", address)
	return address
}

func expectSeries(ctx context.Context, prometheus, query string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+prometheus+"/api/v1/query?query="+url.QueryEscape(query), nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var answer struct {
		Error string
		Data  struct{ Result []json.RawMessage }
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return fmt.Errorf("%s: %w", response.Status, err)
	}
	if len(answer.Data.Result) == 0 {
		return fmt.Errorf("%s returns no series %s", query, answer.Error)
	}
	return nil
}
