package archive

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestSortingIsNoChangeOfTheArchive(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	src, loc := startNode(t), newFolder(t)
	src.exec("CREATE TABLE keyless WITH (sort_key = 'tenant') AS SELECT i % 150 AS id, i % 5 AS tenant FROM range(300) r (i)",
		"CREATE TABLE keyed (id int PRIMARY KEY, tenant int); INSERT INTO keyed SELECT DISTINCT * FROM keyless", "VACUUM")
	f := loc.follow(src)
	var snapshots []*snapshot
	for _, action := range []string{"SET (sort_key = 'tenant DESC, id')", "SET (sort_key = 'id DESC')", "RESET (sort_key)"} {
		for _, table := range []string{"keyed", "keyless"} {
			src.exec("UPDATE "+table+" SET tenant = tenant + 1 WHERE id % 3 = 0", "ALTER TABLE "+table+" "+action,
				"VACUUM "+table, "DELETE FROM "+table+" WHERE tenant = 4")
		}
		snapshots = append(snapshots, src.snapshot())
	}
	f.awaitCovered(src.now())
	f.Stop()
	f.expectLogged("gap from", 0)
	f.expectCopies()
	loc.expectRestores(snapshots...)
}
