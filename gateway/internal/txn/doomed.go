package txn

import (
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/internal/metastore"
)

// A transaction is doomed once another one has locked, altered, dropped or split a table that it has written. Its
// commit would fail, so the gateway aborts it as soon as it sees the new metadata, which releases its locks early.

// writtenVersion is a table version that the transaction has written to, with one of the written tablets or 0. It can
// be checked without holding the statement lock, and so also while a statement waits.
type writtenVersion struct {
	table  *catalog.Table
	tablet catalog.TabletID
}

// writtenVersions lists what the finished statements have written to. The transaction's mutex guards it.
type writtenVersions struct {
	list    []writtenVersion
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
			s.list = append(s.list, writtenVersion{writes.table, 0})
			for tablet := range writes.tablets {
				s.list = append(s.list, writtenVersion{writes.table, tablet})
			}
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
	for _, k := range s.list {
		if now == nil || now.ID != k.table.ID {
			now, _ = snap.TableByID(k.table.ID)
		}
		switch {
		case now == nil:
			return errChanged(k.table, "was dropped or replaced")
		case now.Lock != nil && now.Lock.Holder == id:
		case now.Lock != nil || !writable(k.table, now):
			return errChanged(k.table, "was altered")
		case k.tablet != 0 && now.Layout != k.table.Layout:
			if _, ok := now.Tablet(k.tablet); !ok {
				return errChanged(k.table, "was split or merged")
			}
		}
	}
	return nil
}

// WillFence says that the running statement is about to lock a table, which dooms only other transactions. T may be nil.
func (t *Transaction) WillFence(id catalog.TableID) {
	if t != nil {
		t.mu.do(func() {
			t.writtenVersions.list = slices.DeleteFunc(t.writtenVersions.list, func(s writtenVersion) bool { return s.table.ID == id })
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
	if t.failure, t.reported = cause, reported; t.cancel != nil {
		t.cancel(cause)
	}
	t.manager.background.Go(func() { t.abort(cause, reported) })
}
