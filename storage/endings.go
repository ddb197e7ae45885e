package storage

import (
	"skein/internal/base/errtext"
	"skein/internal/proto/consistency"
	"skein/storage/internal/command"
)

// abortedNow is abortedResult for a transaction that is about to be aborted.
//
// A tablet also records an abort for a transaction that it took no part in, as when a named write is repeated. The details of
// the error tell that from an abort after a Prepare. Release 0.6 stores no detail. Its replicas may thus hold another text for
// the same entry, on which no step depends.
func (a *applier) abortedNow(txn string) command.Result {
	result := abortedResult(txn)
	result.Err.Detail = errtext.AbortedBeforePrepare
	if tx := a.replicated.txns[txn]; tx != nil && tx.prepared {
		result.Err.Detail = errtext.AbortedAfterPrepare
	}
	return result
}

// CountOutcomes returns how many outcomes a tablet remembers. It waits for a running Apply.
func CountOutcomes(t *Tablet) int { return len(t.finishedIDs()) }

// Outcomes lists the remembered outcomes of the transactions that a function selects. It waits for a running Apply.
func Outcomes(t *Tablet, selects func(txn string) bool) []consistency.Outcome {
	var list []consistency.Outcome
	for _, txn := range t.finishedIDs() {
		if selects(txn) {
			list = append(list, consistency.Outcome{Txn: txn})
		}
	}
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	known := list[:0]
	for _, selected := range list {
		if o, remembered := t.state.replicated.finished[selected.Txn]; remembered {
			known = append(known, o.describe(selected.Txn))
		}
	}
	return known
}

// finishedIDs returns a slice that stays valid, because Apply never overwrites its elements.
func (t *Tablet) finishedIDs() []string {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	return t.state.replicated.order
}

func (o outcome) describe(txn string) consistency.Outcome {
	if o.Outcome == command.Committed {
		return consistency.Outcome{Txn: txn, Ending: consistency.Committed, Time: o.Timestamp}
	}
	ending := consistency.AbortedUnprepared
	switch {
	case o.Err == nil:
	case errtext.WasPrepared(o.Err.Detail):
		ending = consistency.AbortedPrepared
	case errtext.IsReleasedAbort(o.Err.Message, o.Err.Detail, txn): // Other errors come from a failed check.
		ending = consistency.Aborted
	}
	return consistency.Outcome{Txn: txn, Ending: ending, Time: o.stamp}
}
