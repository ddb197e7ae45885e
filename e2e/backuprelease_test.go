package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// Both releases add to one encrypted location. A forgotten job without the key must neither add plaintext nor prune it.
func TestLastReleaseSharesAnEncryptedLocation(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old, s, folder := harness.BuildRelease(t, harness.LastRelease), harness.StartDev(t, ":memory:"), t.TempDir()
	c, key := harness.Dial(t, s.Flight), filepath.Join(t.TempDir(), "key")
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT 1 AS n")
	recipient, _, _ := harness.Command(t, "", "admin", "backup-key", key)
	backup := []string{"backup", folder, "--addr", s.Flight, "--encrypt-to", strings.TrimSpace(recipient)}
	succeeds(t, "copied 1 file", "backup", folder, "--addr", s.Flight)
	succeeds(t, "copied 1 file", backup...)
	if markers := glob(t, folder, "manifest-99999999T*"); len(markers) != 2 {
		t.Errorf("the markers that make release 0.4 refuse the location are %v", markers)
	}
	files := func() []string { return append(glob(t, folder, "*"), glob(t, folder, "data/*/*")...) }
	before := files()
	harness.StartProgram(t, old, "backup", folder, "--addr", s.Flight, "--keep", "1").AwaitRefusal("encrypted")
	if after := files(); !slices.Equal(before, after) {
		t.Errorf("the location had %v, and has %v", before, after)
	}

	for _, step := range []struct{ writer, reader, sum string }{{old, harness.Binary, "2"}, {harness.Binary, old, "3"}} {
		harness.MustExec(t, c, "INSERT INTO t VALUES (1)")
		mustRun(t, step.writer, backup...)
		harness.MustExec(t, c, "DROP TABLE t")
		mustRun(t, step.reader, "restore", folder, "--addr", s.Flight, "--identity", key)
		harness.ExpectAnswer(t, c, "SELECT sum(n) FROM t", step.sum)
	}
}
