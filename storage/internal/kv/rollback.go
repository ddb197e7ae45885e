package kv

import (
	"errors"
	"math"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/disk"
)

// rollBack restores every key to its value at a version, by writing newer versions. It relies on the checkpoint's pin
// having kept the old values, and disables compaction to keep them until it is done. It is idempotent, so the next
// start repeats it after a crash.
func rollBack(opts Options, files *disk.Allocator, version uint64) (err error) {
	files.Urgent.Store(true)
	defer files.Urgent.Store(false)
	db, err := badger.Open(badgerOptions(opts).
		WithNumCompactors(0).
		WithNumVersionsToKeep(math.MaxInt).
		WithNumLevelZeroTablesStall(math.MaxInt32))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	txn := db.NewTransaction(false)
	defer txn.Discard()
	all := badger.DefaultIteratorOptions
	all.AllVersions, all.PrefetchValues = true, false
	it := txn.NewIterator(all)
	defer it.Close()
	batch := (&DB{badger: db, files: files}).NewBulkBatch()
	defer batch.Discard()
	for it.Rewind(); it.Valid(); {
		if err := rollBackKey(it, batch, version); err != nil {
			return err
		}
		opts.fault(FaultRollback)
	}
	return batch.Commit()
}

// rollBackKey handles one key, whose versions come latest first.
func rollBackKey(it *badger.Iterator, batch *Batch, version uint64) error {
	key := it.Item().KeyCopy(nil)
	changed, restored := it.Item().Version() > version, false
	for ; it.Valid() && string(it.Item().Key()) == string(key); it.Next() {
		item := it.Item()
		if !changed || restored || item.Version() > version {
			continue
		}
		restored = true
		if item.IsDeletedOrExpired() {
			if err := batch.Delete(key); err != nil {
				return err
			}
			continue
		}
		if err := batch.setEntry(copyOf(key, item)); err != nil {
			return err
		}
	}
	if changed && !restored {
		return batch.Delete(key)
	}
	return nil
}
