package storage

import (
	"slices"
	"testing"

	"skein/internal/proto/consistency"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

func TestOutcomesTellHowTransactionsEnded(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.IntsTable())
	commitAsPrimary(t, tab, "committed", 1)
	mustOutcome(t, tab, Prepared, Prepare{Txn: "prepared", Primary: 7})
	mustOutcome(t, tab, Aborted, Abort{Txn: "prepared", Now: 30})
	mustOutcome(t, tab, Aborted, Resolve{Txn: "unknown", Now: 40})
	mustOutcome(t, tab, Aborted, Prepare{Txn: "refused", Segments: 1, Primary: 7, Since: 50})
	mustOutcome(t, tab, Committed, Adopt{Txn: "adopt", Finished: []command.FinishedTxn{{Txn: "of 0.6", Result: abortedResult("of 0.6"), Stamp: 60}}})
	want := []consistency.Outcome{
		{Txn: "committed", Ending: consistency.Committed, Time: 20},
		{Txn: "prepared", Ending: consistency.AbortedPrepared, Time: 30},
		{Txn: "unknown", Ending: consistency.AbortedUnprepared, Time: 40},
		{Txn: "refused", Ending: consistency.AbortedUnprepared, Time: 50},
		{Txn: "of 0.6", Ending: consistency.Aborted, Time: 60},
	}
	if got := Outcomes(tab, func(txn string) bool { return txn != "adopt" }); !slices.Equal(got, want) || CountOutcomes(tab) != 6 {
		t.Errorf("%d outcomes: %+v", CountOutcomes(tab), got)
	}
}
