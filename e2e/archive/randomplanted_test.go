package archive

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

// The check of the random tests must notice the smallest faults of a restore.
func TestRandomMomentsFindPlantedFaults(t *testing.T) {
	t.Parallel()
	h, folder := newHistory(startNode(t), 1), newFolder(t)
	f := folder.follow(h.source)
	const script = "CREATE POLICY mine ON fixed.accounts USING (id = 1); INSERT INTO fixed.ledger (account) VALUES (1); INSERT INTO fixed.bag VALUES (1, 0), (1, 0)"
	h.source.exec(script)
	h.observe(script)
	h.source.exec("INSERT INTO fixed.idle1 VALUES (1)")
	h.observe("an insert")
	f.Stop()
	at := h.commits("fixed.idle1")[0]
	target := folder.restore(at)
	harness.NoError(t, h.check(target, at))
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(h.check(target, at-1)), "rows of fixed.idle1"))

	for _, planted := range []struct{ fault, report, repair string }{
		{"INSERT INTO fixed.bag VALUES (1, 0)", "rows of fixed.bag", "DELETE FROM fixed.bag; INSERT INTO fixed.bag VALUES (1, 0), (1, 0)"},
		{"UPDATE fixed.bag SET x = '-0'", "rows of fixed.bag", "UPDATE fixed.bag SET x = 0"},
		{"GRANT SELECT ON fixed.bag TO PUBLIC", "skein.grants", "REVOKE SELECT ON fixed.bag FROM PUBLIC"},
		{"ALTER POLICY mine ON fixed.accounts USING (id = 2)", "definition of fixed.accounts", "ALTER POLICY mine ON fixed.accounts USING (id = 1)"},
		{"SELECT setval('fixed.ledger_id_seq', 1, false)", "sequence fixed.ledger_id_seq", "SELECT setval('fixed.ledger_id_seq', 1000000)"},
	} {
		target.exec(planted.fault)
		if err := harness.ContainsAll(fmt.Sprint(h.check(target, at)), planted.report); err != nil {
			t.Errorf("%s: %v", planted.fault, err)
		}
		target.exec(planted.repair)
		harness.NoError(t, h.check(target, at))
	}
}
