package storage

import (
	"errors"

	"github.com/dgraph-io/badger/v4"
)

// Badger limits the keys and small values of a transaction, but keeps any amount
// of large values in memory until the commit. These constants bound that memory.
const (
	bulkBatchBytes   = 8 << 20
	atomicBatchBytes = 128 << 20
)

// writeBatch writes any number of keys. It starts another Badger transaction
// whenever the current one is full, so no write fails because of the batch's size.
// One goroutine uses it, and must call discard.
type writeBatch struct {
	store *Store
	txn   *badger.Txn
	bytes int // of the values in txn
	limit int // of bytes

	deletes bool // the batch has deleted a key
	atomic  bool
	armed   bool // the batch has called armRollback and not yet disarmRollback
}

// newAtomicBatch returns a batch that a crash leaves whole or absent. A batch that
// outgrows one transaction costs two syncs; see armRollback. The batch is not
// isolated: the caller must keep readers away from its keys until commit returns.
func (s *Store) newAtomicBatch() *writeBatch {
	return &writeBatch{store: s, txn: s.db.NewTransaction(true), limit: atomicBatchBytes, atomic: true}
}

// newBulkBatch returns a batch of which a crash may leave any prefix.
func (s *Store) newBulkBatch() *writeBatch {
	return &writeBatch{store: s, txn: s.db.NewTransaction(true), limit: bulkBatchBytes}
}

// set stores an entry, which the caller must not change afterwards.
func (b *writeBatch) set(e *badger.Entry) error {
	return b.add(len(e.Value), func() error { return b.txn.SetEntry(e) })
}

// delete removes a key, which the caller must not change afterwards.
func (b *writeBatch) delete(key []byte) error {
	b.deletes = true
	return b.add(0, func() error { return b.txn.Delete(key) })
}

func (b *writeBatch) add(bytes int, write func() error) error {
	if b.bytes < b.limit {
		if err := write(); !errors.Is(err, badger.ErrTxnTooBig) {
			b.bytes += bytes
			return err
		}
	}
	if b.atomic && !b.armed {
		if err := b.store.armRollback(); err != nil {
			return err
		}
		b.armed = true
	}
	if err := b.commitTxn(); err != nil {
		return err
	}
	if b.atomic {
		b.store.opts.fault(FaultApplyFlush)
	}
	b.txn, b.bytes = b.store.db.NewTransaction(true), bytes
	return write()
}

func (b *writeBatch) commitTxn() error {
	b.store.commitMu.RLock()
	defer b.store.commitMu.RUnlock()
	err := b.txn.Commit()
	if b.deletes || b.bytes >= valueThreshold {
		b.store.garbage.Store(true)
	}
	return err
}

// commit writes the rest of the batch.
func (b *writeBatch) commit() error {
	err := b.commitTxn()
	if b.armed {
		b.armed = false
		return b.store.disarmRollback(err)
	}
	return err
}

// discard drops what is not written yet. It does nothing after commit.
func (b *writeBatch) discard() {
	b.txn.Discard()
	if b.armed {
		b.armed = false
		_ = b.store.disarmRollback(errors.New("a large write was abandoned")) // the caller reports the cause
	}
}

// update commits a write that is known to fit into one transaction.
func (s *Store) update(write func(*badger.Txn) error) error {
	s.commitMu.RLock()
	defer s.commitMu.RUnlock()
	return s.db.Update(write)
}
