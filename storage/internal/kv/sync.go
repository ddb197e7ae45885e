package kv

import (
	"sync"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/disk"
)

// durability is the state of the checkpoint. Every version up to the checkpoint's is on disk, and Badger retains the
// data to roll back to that version. Three orderings maintain this: a version is pinned before the files are synced,
// the files are synced before the checkpoint is written, and the previous pin is released last. Without the pin, a
// Badger compaction could drop a durable value in favour of a newer one that a power failure then loses.
type durability struct {
	mu     sync.Mutex
	failed error // sticky, because a failed sync may have lost writes permanently
	// pin is a read transaction at the checkpoint's version.
	pin  *badger.Txn
	boot string
	ends map[string]int64 // synced lengths of the active log files
}

// Sync makes all commits durable and writes a checkpoint. After one failure it
// always fails, because the operating system may have dropped the unwritten pages.
func (db *DB) Sync() error {
	if db.closed.Load() {
		return ErrClosed
	}
	return db.sync(false)
}

// sync makes the database durable and advances the checkpoint. Without force, it does nothing if there were no writes.
func (db *DB) sync(force bool) error {
	d := &db.durable
	d.mu.Lock()
	defer d.mu.Unlock()
	return db.syncLocked(force, d.boot)
}

// armRollback makes several Badger transactions atomic. It syncs the store and writes a checkpoint without a boot id,
// so recovery treats even a process crash as a power failure and rolls back to this point. The Raft logs replay the
// rest. On success the caller must call disarmRollback. Other writes continue meanwhile, but syncs block, because a
// checkpoint must not include half of a batch.
func (db *DB) armRollback() error {
	db.durable.mu.Lock()
	err := db.syncLocked(true, "")
	if err != nil {
		db.durable.mu.Unlock()
	}
	return err
}

// disarmRollback makes the writes since armRollback durable. If they have failed,
// the checkpoint stays, and every later Sync fails.
func (db *DB) disarmRollback(failure error) error {
	d := &db.durable
	defer d.mu.Unlock()
	d.failed = disk.WrapError(failure, "writing to the store in %s", db.opts.Dir)
	return db.syncLocked(true, d.boot)
}

func (db *DB) syncLocked(force bool, boot string) error {
	d := &db.durable
	if d.failed != nil || db.opts.Memory != nil {
		return d.failed
	}
	if d.pin == nil {
		return ErrClosed
	}
	pin := db.badger.NewTransaction(false) // all versions up to its own are in the files
	if !force && pin.ReadTs() == d.pin.ReadTs() {
		pin.Discard()
		return nil
	}
	if err := db.moveCheckpoint(pin, boot); err != nil {
		pin.Discard()
		d.failed = disk.WrapError(err, "syncing the store in %s", db.opts.Dir)
		return d.failed
	}
	d.pin.Discard()
	d.pin = pin
	return nil
}

// moveCheckpoint syncs the logs and records the pin's version as durable. Value logs are synced before the memtable
// logs that point into them. Badger syncs its SSTables and manifest itself.
func (db *DB) moveCheckpoint(pin *badger.Txn, boot string) error {
	db.opts.fault(FaultSyncFiles)
	checkpoint, err := disk.SyncLogs(db.opts.Dir, db.durable.ends)
	if err != nil {
		return err
	}
	if db.opts.SyncLog != nil {
		if err := db.opts.SyncLog(); err != nil {
			return err
		}
	}
	db.opts.fault(FaultSyncMark)
	checkpoint.Version, checkpoint.Boot = pin.ReadTs(), boot
	if err := disk.WriteCheckpoint(db.opts.Dir, checkpoint); err != nil {
		return err
	}
	db.durable.ends = checkpoint.Logs
	db.opts.fault(FaultSynced)
	return nil
}

// openCheckpoint pins the version of a newly opened database, which Recover has made durable, and writes its
// checkpoint.
func (db *DB) openCheckpoint(boot string) error {
	db.opts.fault(FaultOpenMark)
	db.durable.boot = boot
	db.durable.pin = db.badger.NewTransaction(false)
	return db.moveCheckpoint(db.durable.pin, boot)
}

// closeCheckpoint records a clean shutdown, after Badger is closed. After a failed sync or a partly written batch, it
// keeps the last checkpoint so that the next start runs recovery.
func (db *DB) closeCheckpoint() error {
	if db.durable.failed != nil {
		return nil
	}
	db.opts.fault(FaultCloseMark)
	return disk.MarkClosed(db.opts.Dir)
}

// StopCheckpoints waits for a running sync and makes later ones fail. It is the
// first step of Close. The last checkpoint's version stays pinned: Badger compacts
// until it is closed, and a power failure during that time rolls back to that
// version.
func (db *DB) StopCheckpoints() {
	d := &db.durable
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pin = nil
}
