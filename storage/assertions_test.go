package storage

import (
	"testing"

	"skein/internal/base/invariants/invariantstest"
	"skein/storage/internal/manifest"
	"skein/storage/internal/vectortest"
)

// Each case does what a bug might do. The tablet has the rows 0 to 2. Row 0 is deleted, and the secondary "p" is prepared
// to delete row 1.
func TestAssertionsFire(t *testing.T) {
	t.Parallel()
	merged := func(a *applier, change func(*manifest.Entry)) {
		out := *a.local.manifest[0]
		change(&out)
		manifest.AssertMerged(a.local.manifest, &out, 0)
	}
	step := func(a *applier, c Command, result Result) {
		before := a.stateForAssertion(c)
		delete(a.replicated.txns, "p")
		for _, txn := range []string{"p", "insert", "new"} {
			a.replicated.finished[txn] = outcome{Result: result}
		}
		a.assertStep(c, before)
	}
	for want, bug := range map[string]func(*testing.T, *applier){
		"horizon falls":     func(_ *testing.T, a *applier) { a.t.views.current().horizon = 5 },
		"row count changes": func(_ *testing.T, a *applier) { a.replicated.rows++ },
		"has the row ids": func(t *testing.T, a *applier) {
			a.replicated.counters.nextRow--
			insert(t, a.t, "next", 30, vectortest.IntsBatch(4))
		},
		"is live again": func(_ *testing.T, a *applier) {
			revived := *a.local.manifest[0]
			revived.Deletes = nil
			a.local.manifest = []*manifest.Entry{&revived}
		},
		"already deleted": func(t *testing.T, a *applier) {
			a.replicated.txns["p"].effect.rows.Add(0)
			apply(t, a.t, Commit{Txn: "p", Timestamp: 30, Deletes: 1})
		},
		"changes its outcome": func(_ *testing.T, a *applier) { step(a, Abort{Txn: "insert"}, Result{Outcome: Aborted}) },
		"as its primary":      func(_ *testing.T, a *applier) { step(a, Resolve{Txn: "p"}, Result{Outcome: Aborted}) },
		"into a snapshot": func(_ *testing.T, a *applier) {
			a.replicated.counters.closed = 30
			step(a, Commit{Txn: "new"}, Result{Outcome: Committed, Timestamp: 30})
		},
		"loses the live row": func(_ *testing.T, a *applier) { merged(a, func(s *manifest.Entry) { s.FirstRow = 2 }) },
		"moves the deletion": func(_ *testing.T, a *applier) { merged(a, func(s *manifest.Entry) { s.Deletes = nil }) },
	} {
		t.Run(want, func(t *testing.T) {
			invariantstest.Expect(t, want, func() {
				tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), vectortest.IntsTable())
				tab.compactor.mu.Lock() // Compaction must not remove the deleted row.
				defer tab.compactor.mu.Unlock()
				insert(t, tab, "insert", 10, vectortest.IntsBatch(1, 2, 3))
				mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 20, InlineDelete: []uint64{0}})
				mustOutcome(t, tab, Prepared, InlinePrepare{Prepare: Prepare{Txn: "p", Deletes: 1, Primary: 9}, Rows: []uint64{1}})
				a := tab.newApplier()
				defer a.batch.Discard()
				bug(t, &a)
				apply(t, tab, Abort{Txn: "other"})
			})
		})
	}
}
