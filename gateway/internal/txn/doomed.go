package txn

import (
	"slices"

	"skein/catalog"
)

// A transaction is doomed once another one has locked, altered, dropped or split a table that it has
// written. Its commit would fail, so it is aborted as soon as the gateway knows, and frees its locks.

// stake is a version of a table that the transaction has written, with one of the tablets or 0.
// Stakes can be checked without the turn, and so while a statement waits.
type stake struct {
	table  *catalog.Table
	tablet catalog.TabletID
}

// noteStakes records the writes of the statements that have ended. The caller has the turn and holds mu.
func (t *Transaction) noteStakes() {
	t.stakes = t.stakes[:0]
	for id, stack := range t.layers {
		if t.preview != nil && slices.Contains(t.preview.Dropped, id) {
			continue
		}
		for _, writes := range stack {
			t.stakes = append(t.stakes, stake{writes.table, 0})
			for tablet := range writes.tablets {
				t.stakes = append(t.stakes, stake{writes.table, tablet})
			}
		}
	}
	t.stakesChecked = 0
}

// WillFence says that the running statement is about to lock a table, which dooms only other transactions. T may be nil.
func (t *Transaction) WillFence(id catalog.TableID) {
	if t != nil {
		t.update(func() { t.stakes = slices.DeleteFunc(t.stakes, func(s stake) bool { return s.table.ID == id }) })
	}
}

// abortIfDoomed aborts a doomed transaction in the background. The caller holds mu.
func (t *Transaction) abortIfDoomed() {
	snap := t.manager.cluster.Current()
	if t.failure != nil || t.stakesChecked == snap.Version() {
		return
	}
	t.stakesChecked = snap.Version()
	var now *catalog.Table
	for _, s := range t.stakes {
		if now == nil || now.ID != s.table.ID {
			now, _ = snap.TableByID(s.table.ID)
		}
		how := ""
		switch {
		case now == nil:
			how = "was dropped or replaced"
		case now.Lock != nil && now.Lock.Holder == t.id:
		case now.Lock != nil || !writable(s.table, now):
			how = "was altered"
		case s.tablet != 0 && now.Layout != s.table.Layout:
			if _, ok := now.Tablet(s.tablet); !ok {
				how = "was split or merged"
			}
		}
		if how != "" {
			t.failSoon(errChanged(s.table, how), false)
			return
		}
	}
}

// failSoon is abort in the background, for a caller that holds mu and may have the turn.
func (t *Transaction) failSoon(cause error, told bool) {
	if t.failure != nil || t.ended {
		return
	}
	if t.failure, t.told = cause, told; t.cancel != nil {
		t.cancel(cause)
	}
	t.manager.background.Go(func() { t.abort(cause, told) })
}
