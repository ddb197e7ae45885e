package e2e

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

var archive = flag.String("archive", "", "the archive of `make dist` that TestArchive unpacks")

// TestArchive uses nothing of the checkout, and replaces the binary of all tests. It runs alone.
func TestArchive(t *testing.T) {
	if *archive == "" {
		t.Skip("run it with `make test-dist`")
	}
	packed, err := os.ReadFile(*archive)
	harness.NoError(t, err)
	sums, err := os.ReadFile(filepath.Join(filepath.Dir(*archive), "SHA256SUMS"))
	harness.NoError(t, err)
	name := filepath.Base(*archive)
	if want := fmt.Sprintf("%x  %s\n", sha256.Sum256(packed), name); !strings.Contains(string(sums), want) {
		t.Errorf("SHA256SUMS lacks %q", want)
	}
	t.Chdir(t.TempDir())
	if out, err := exec.Command("tar", "-xzf", *archive).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	harness.Binary, err = filepath.Abs(filepath.Join(strings.TrimSuffix(name, ".tar.gz"), "skein"))
	harness.NoError(t, err)
	harness.NoError(t, os.WriteFile("rings.csv", []byte("ring,seen\n1,2024-03-31 00:30:00Z\n2,2024-03-31 01:30:00Z\n"), 0o600))
	server := harness.StartDev(t, "data")
	if out, errors, code := harness.Command(t, "", "load", "rings.csv", "--table", "rings", "--create", "--addr", server.Flight); code != 0 {
		t.Fatal(out, errors)
	}
	const statement = "SELECT sum(ring), max(extract(hour FROM seen AT TIME ZONE 'Europe/Oslo'))::INT FROM rings"
	if out, errors, _ := harness.Command(t, "", "sql", "--addr", server.Flight, "--format", "csv", "-c", statement); !strings.HasSuffix(out, "\n3,3\n") {
		t.Errorf("%s: %s%s", statement, out, errors)
	}
}
