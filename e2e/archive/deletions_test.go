package archive

import (
	"os"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

// A base lists the files of an earlier one with deletions, and a replay matches later deletes with the rows that are left.
func TestBasesShareFilesAcrossSplitsAndDeletes(t *testing.T) {
	t.Parallel()
	src, loc := startNode(t), newFolder(t)
	src.exec("CREATE TABLE visits AS SELECT range % 5000 AS visitor, md5((range % 5000)::text) AS page FROM range(20000)")
	loc.follow(src).Stop()
	src.split("visits")
	src.exec("DELETE FROM visits WHERE visitor % 100 = 1")
	f := loc.follow(src, "--new-base")
	f.AwaitLog("base backup manifest-")
	src.exec("DELETE FROM visits WHERE visitor % 100 = 2", "INSERT INTO visits VALUES (1, 'back')")
	after := src.snapshot()
	f.awaitCovered(after.at)
	f.Stop()
	manifests, err := filepath.Glob(filepath.Join(loc.path, "manifest-*"))
	harness.NoError(t, err)
	base, err := os.ReadFile(manifests[len(manifests)-1])
	harness.NoError(t, err)
	harness.NoError(t, harness.ContainsAll(string(base), `"unfiltered_path": "data/public.visits/`, `"rows": 19800`))
	loc.expectRestores(after)
	const inOrder = "SELECT sum(visitor * place)::text FROM (SELECT visitor, row_number() OVER () AS place FROM visits) r"
	harness.ExpectRows(t, loc.restore(after.at).sql, inOrder, selectf(src, "%s", inOrder)...)
}
