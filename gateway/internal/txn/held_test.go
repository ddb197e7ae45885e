package txn

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/gateway/session"
)

func TestOnlyAdvisoryLocksMayIdle(t *testing.T) {
	for name, change := range map[string]func(*Transaction){
		"":             func(*Transaction) {},
		"no lock":      func(tx *Transaction) { tx.Advisory.list = nil },
		"own timeout":  func(tx *Transaction) { tx.idleLimit = time.Minute },
		"role's limit": func(tx *Transaction) { tx.ceiling.Value = int64(time.Hour) },
		"a write":      func(tx *Transaction) { tx.writtenVersions.list = make([]*catalog.Table, 1) },
		"a snapshot":   func(tx *Transaction) { tx.Snapshot.isolation = session.RepeatableRead },
	} {
		tx := &Transaction{idleLimit: session.DefaultIdleInTransaction}
		tx.Snapshot.isolation, tx.Cursors.t, tx.Advisory = session.ReadCommitted, tx, HeldLocks{tx, make([]heldLock, 1)}
		if change(tx); tx.Advisory.mayIdle() != (name == "") {
			t.Errorf("%q: mayIdle is %v", name, tx.Advisory.mayIdle())
		}
	}
}
