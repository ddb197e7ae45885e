package e2e

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// A forgotten job of the last release must neither add plaintext to an encrypted location nor prune it.
func TestLastReleaseRefusesAnEncryptedLocation(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old, s, folder := harness.BuildRelease(t, harness.LastRelease), harness.StartDev(t, ":memory:"), t.TempDir()
	harness.MustExec(t, harness.Dial(t, s.Flight), "CREATE TABLE t AS SELECT 1 AS n")
	recipient, _, _ := harness.Command(t, "", "admin", "backup-key", filepath.Join(t.TempDir(), "key"))
	succeeds(t, "copied 1 file", "backup", folder, "--addr", s.Flight)
	succeeds(t, "copied 1 file", "backup", folder, "--addr", s.Flight, "--encrypt-to", strings.TrimSpace(recipient))
	files := func() []string { return append(glob(t, folder, "*"), glob(t, folder, "data/*/*")...) }
	before := files()
	harness.StartProgram(t, old, "backup", folder, "--addr", s.Flight, "--keep", "1").AwaitRefusal("has backups of another cluster")
	harness.StartProgram(t, old, "restore", folder, "--addr", s.Flight, "--replace").AwaitRefusal("use a newer release")
	if after := files(); !slices.Equal(before, after) {
		t.Errorf("the location had %v, and has %v", before, after)
	}

	address := harness.FreePorts(t, 1)[0]
	harness.StartProgram(t, old, "dev", "--data", ":memory:", "--flight", address, "--http", "")
	harness.Eventually(t, "the refusal of an old gateway", func(context.Context) error {
		_, stderr, _ := harness.Command(t, "", "backup", t.TempDir(), "--addr", address, "--encrypt-to", strings.TrimSpace(recipient))
		return harness.ContainsAll(stderr, "Upgrade the gateway first")
	})
}
