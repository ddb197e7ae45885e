package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/harness"
)

func TestRestartKeepsData(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE t (a BIGINT PRIMARY KEY)")
	harness.MustExec(t, c, "INSERT INTO t VALUES (1), (2)")
	server.Stop()
	server = harness.StartDev(t, data)
	got, err := harness.Query(harness.Context(t), harness.Dial(t, server.Flight), "SELECT a FROM t ORDER BY a")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"1", "2"}, got); diff != "" {
		t.Error(diff)
	}
	server.Stop()
}

// TestReadyQuickly holds the fresh start to two seconds. The best of some
// starts counts: a busy machine slows one, not all.
func TestReadyQuickly(t *testing.T) {
	const tries, limit = 5, 2.0
	best := 1e9
	for range tries {
		server := harness.StartDev(t, ":memory:")
		for _, line := range server.Output {
			if rest, ok := strings.CutPrefix(line, "Skein is ready ("); ok {
				seconds, _, _ := strings.Cut(rest, " ")
				took, err := strconv.ParseFloat(seconds, 64)
				if err != nil {
					t.Fatal(err)
				}
				best = min(best, took)
			}
		}
		server.Stop()
		if best < limit {
			return
		}
	}
	t.Errorf("the fastest of %d starts took %.1f s, want less than %.1f s", tries, best, limit)
}

func TestInMemoryDirectoryIsRemoved(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	_, dir, _ := strings.Cut(server.Output[len(server.Output)-1], "data ")
	dir = strings.TrimSpace(dir)
	if _, err := os.Stat(dir); err != nil {
		t.Fatal(err)
	}
	server.Stop()
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("%s is still there: %v", dir, err)
	}
}

func TestStartupErrors(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	for _, tc := range []struct {
		name string
		args []string
		want string
	}{
		{"port taken", []string{"dev", "--data", ":memory:", "--flight", server.Flight}, "in use by another process; stop it or choose another with --flight"},
		{"directory taken", []string{"dev", "--data", data, "--flight", "127.0.0.1:0", "--http", "127.0.0.1:0"}, "is held by"},
		{"bad address", []string{"dev", "--flight", "nonsense"}, `"nonsense" is not host:port`},
		{"gateway without workers", []string{"gateway"}, "workers is empty"},
		{"missing file", []string{"worker", "--config", filepath.Join(data, "nope.yaml")}, "nope.yaml"},
		{"unknown command", []string{"fly"}, `unknown command "fly"`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, stderr, code := harness.Command(t, "", tc.args...)
			if code != 1 || !strings.Contains(stderr, tc.want) {
				t.Errorf("code %d, %q; want 1 with %q", code, stderr, tc.want)
			}
		})
	}
}

func TestHealthAndMetrics(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	harness.MustExec(t, harness.Dial(t, server.Flight), "SELECT 1")
	for path, want := range map[string]string{
		"/healthz": "ok", "/readyz": "ready", "/metrics": `skein_flight_calls_total{code="OK",method="DoGet",role="gateway"} 1`,
	} {
		r, err := http.Get("http://" + server.HTTP + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(r.Body)
		if err := errors.Join(err, r.Body.Close()); err != nil {
			t.Fatal(err)
		}
		if r.StatusCode != 200 || !strings.Contains(string(body), want) {
			t.Errorf("%s: %d, no %q in %d bytes", path, r.StatusCode, want, len(body))
		}
	}
	if out, stderr, code := harness.Command(t, "", "health", "--http", server.HTTP); code != 0 || out != "ready\n" {
		t.Errorf("skein health: %d %q %q", code, out, stderr)
	}
	server.Stop()
	if _, _, code := harness.Command(t, "", "health", "--http", server.HTTP, "--live"); code != 1 {
		t.Errorf("skein health of a stopped server: %d", code)
	}
}

func TestDemo(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for round := range 2 {
		server := harness.StartDev(t, data, "--demo")
		output := strings.Join(server.Output, "\n")
		for _, want := range []string{"FROM fixes AS f JOIN geese AS g", "Pink-footed goose", "Skein is ready"} {
			if !strings.Contains(output, want) {
				t.Errorf("round %d: no %q in\n%s", round, want, output)
			}
		}
		got, err := harness.Query(harness.Context(t), harness.Dial(t, server.Flight), "SELECT count(*) FROM fixes")
		if err != nil || len(got) != 1 || got[0] != fmt.Sprint(24*150) {
			t.Errorf("round %d: %v fixes, %v", round, got, err)
		}
		server.Stop()
	}
}

func TestRestartIgnoresAProgramAtTheFormerRaftPort(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	former, err := harness.Query(harness.Context(t), harness.Dial(t, server.Flight), "SELECT raft_address FROM skein.nodes")
	harness.NoError(t, err)
	server.Stop()
	if silent, err := net.Listen("tcp", former[0]); err == nil { // Otherwise another program has the port, which serves as well.
		defer silent.Close()
	}
	harness.ExpectRows(t, harness.Dial(t, harness.StartDev(t, data).Flight), "SELECT count(*) FROM skein.nodes", "1")
}
