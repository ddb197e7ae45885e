package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skein/internal/testing/sqldiff"
)

// TestDifferential is a short run of fixed seeds against a real server, in each mode.
func TestDifferential(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "skein")
	build := exec.Command("go", "build", "-ldflags=-w", "-o", binary, "./cmd/skein")
	build.Dir = filepath.Join("..", "..", "..")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		t.Fatalf("building skein: %v", err)
	}
	for _, mode := range []struct {
		seed     uint64
		smallest bool
		large    int
	}{{seed: 1, large: 8}, {seed: 2, smallest: true}} {
		var out strings.Builder
		sum, err := setup{binary: binary, smallest: mode.smallest}.run(t.Context(), sqldiff.Options{
			Seed: mode.seed, Queries: 200, Changes: 12, Panels: 3, Large: mode.large, Exposed: 15, Rules: 15, Limit: 15 * time.Second, Shrink: 60, Stop: 2, Timeout: 10 * time.Second,
		}, &out)
		if err != nil {
			t.Fatal(err)
		}
		sum.Print(&out)
		if len(sum.Differences) > 0 || sum.Verdicts[sqldiff.Agreed] < sum.Queries/2 {
			t.Errorf("%+v\n%s", mode, out.String())
		}
	}
}
