package txn

import (
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/internal/metastore"
)

// A transaction is doomed once another one has locked, altered or dropped a table that it has written. Its
// commit would fail, so the gateway aborts it as soon as it sees the new metadata, which releases its locks early.

// writtenVersions lists the table versions that the finished statements have written to. The transaction's mutex guards
// it, so it can be checked while a statement waits.
type writtenVersions struct {
	list    []*catalog.Table
	checked uint64 // against this metadata version, or 0
}

// note rebuilds the list from the write layers, without the tables that preview drops. preview may be nil.
func (s *writtenVersions) note(layers map[catalog.TableID][]*tableWrites, preview *metastore.Preview) {
	s.list, s.checked = s.list[:0], 0
	for id, stack := range layers {
		if preview != nil && slices.Contains(preview.Dropped, id) {
			continue
		}
		for _, writes := range stack {
			if writes.table.StateOf != 0 { // The transaction itself may replace a view's state, so the commit decides.
				continue
			}
			s.list = append(s.list, writes.table)
		}
	}
}

// doom returns why the transaction with an id cannot commit, or nil. It checks each metadata version once.
func (s *writtenVersions) doom(snap *cluster.Snapshot, id string) error {
	if s.checked == snap.Version() {
		return nil
	}
	s.checked = snap.Version()
	var now *catalog.Table
	for _, written := range s.list {
		if now == nil || now.ID != written.ID {
			now, _ = snap.TableByID(written.ID)
		}
		switch {
		case now == nil:
			return errChanged(written, "was dropped or replaced")
		case now.Lock != nil && now.Lock.Holder == id:
		case now.Lock != nil || !writable(written, now):
			return errChanged(written, "was altered")
		}
	}
	return nil
}

// WillFence says that the running statement is about to lock a table, which dooms only other transactions. T may be nil.
func (t *Transaction) WillFence(id catalog.TableID) {
	if t != nil {
		t.mu.do(func() {
			t.writtenVersions.list = slices.DeleteFunc(t.writtenVersions.list, func(w *catalog.Table) bool { return w.ID == id })
		})
	}
}

// abortIfDoomed aborts a doomed transaction in the background. The caller holds mu.
func (t *Transaction) abortIfDoomed() {
	if t.failure != nil {
		return
	}
	if err := t.writtenVersions.doom(t.manager.cluster.Current(), t.id); err != nil {
		t.abortAsync(err, false)
	}
}

// abortAsync is abort in the background, for a caller that holds mu and may hold the statement lock.
func (t *Transaction) abortAsync(cause error, reported bool) {
	if t.failure != nil || t.ended {
		return
	}
	t.failure, t.reported = cause, reported
	if t.cancel != nil {
		t.cancel(cause)
	}
	t.manager.background.Go(func() { t.abort(cause, reported) })
}
