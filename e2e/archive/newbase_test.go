package archive

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestNewBaseAfterAFailedVerification(t *testing.T) {
	t.Parallel()
	source, place := startNode(t), newFolder(t)
	lose := func(folder, want string) {
		t.Helper()
		harness.NoError(t, os.RemoveAll(filepath.Join(place.path, "archive", folder)))
		if out, err := place.run("backup", "--verify"); err == nil || !strings.Contains(out, want) {
			t.Fatalf("without %s, --verify gives %v and\n%s", folder, err, out)
		}
	}
	f := place.follow(source)
	source.exec("CREATE TABLE a AS SELECT 1 AS n")
	f.Stop()
	lose("rows", "--new-base")

	f = place.follow(source, "--new-base")
	f.AwaitLog("base backup manifest-")
	source.exec("INSERT INTO a VALUES (2)")
	s := source.snapshot()
	f.Stop()
	place.expectRestores(s)

	place = newFolder(t)
	place.follow(source).Stop()
	lose("bases", "covers no moment")
}
