package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// listing is the names, sizes and times of a directory's files.
func listing(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil {
			fmt.Fprintln(&b, path, info.Size(), info.ModTime().UnixNano())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestAdminCheck checks a node's data while it runs, after it was killed, and
// after files were damaged: the exit code says which, and nothing changes.
func TestAdminCheck(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, crashTables["single"])
	b := batch{"b", "single", 50_000}
	if err := b.ingest(harness.Context(t), c); err != nil {
		t.Fatal(err)
	}
	expect := func(when, dir string, code int, want ...string) {
		t.Helper()
		before := ""
		if code != harness.ExitInUse && code != harness.ExitFailure {
			before = listing(t, dir)
		}
		out, errs, got := harness.Command(t, "", "admin", "check", dir)
		if got != code {
			t.Errorf("%s: code %d, not %d: %s%s", when, got, code, out, errs)
		}
		for _, text := range want {
			if !strings.Contains(out+errs, text) {
				t.Errorf("%s: %q and %q do not say %q", when, out, errs, text)
			}
		}
		if before != "" && listing(t, dir) != before {
			t.Errorf("%s: the directory has changed", when)
		}
	}
	expect("running", data, harness.ExitInUse, "55006", "in use by process", "Stop the node")
	server.Kill()
	expect("killed", data, 0, "the node was not stopped", "repeats the rest from the Raft log")
	harness.StartDev(t, data).Stop()
	expect("stopped", data, 0, "1 tablets", "50000 rows")
	expect("missing", filepath.Join(data, "nothing"), harness.ExitFailure, "no such file")

	store := filepath.Join(data, "worker", "store")
	tables, err := filepath.Glob(filepath.Join(store, "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("no tables: %v", err)
	}
	for _, path := range []string{tables[0], filepath.Join(store, "MANIFEST")} {
		good, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		bad := append([]byte(nil), good...)
		bad[len(bad)/2] ^= 0x10
		if err := os.WriteFile(path, bad, 0o600); err != nil {
			t.Fatal(err)
		}
		expect("damaged", data, harness.ExitDamaged, "damaged: ", filepath.Base(path), "1 damages in "+data)
		_, errs, code := harness.Command(t, "", "dev", "--data", data, "--flight", "127.0.0.1:0", "--http", "")
		if code != harness.ExitFailure || !strings.Contains(errs, "XX001") || !strings.Contains(errs, filepath.Base(path)) || strings.Contains(errs, "goroutine ") {
			t.Errorf("starting with a damaged %s: code %d, %q", filepath.Base(path), code, errs)
		}
		if err := os.WriteFile(path, good, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	harness.StartDev(t, data).Stop()
}
