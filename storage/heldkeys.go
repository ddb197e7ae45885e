package storage

import (
	"math"

	"skein/internal/types/rowid"
	"skein/storage/internal/scan"
)

// HoldsKeys reports whether a prepared transaction inserts, deletes or locks a row with one of some encoded primary keys. A write
// of that key cannot commit until the transaction has ended. HoldsKeys waits for a running Apply.
func HoldsKeys(t *Tablet, txn string, keys [][]byte) (holds bool, _ error) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	tx := t.state.replicated.txns[txn]
	switch {
	case tx == nil || !tx.prepared:
		return false, nil
	case tx.truncates():
		return true, nil
	case len(keys) == 0:
		return false, nil
	}
	s, err := t.privateSnapshot(math.MaxUint64)
	if err != nil {
		return false, err
	}
	defer s.Release()
	s.view.add(tx.appendEntries(nil, rowid.Uncommitted, minTimestamp))
	database := t.store.db.NewReader()
	defer database.Close()
	err = scan.FindKeys(scanSource{s}, t.store.reader(t.Table(), s.view).Through(database.Read), keys, func(_ []byte, row uint64) bool {
		holds = row >= rowid.Uncommitted || tx.effect.rows.Contains(row) || tx.effect.locked.Contains(row)
		return !holds
	})
	return holds, err
}
