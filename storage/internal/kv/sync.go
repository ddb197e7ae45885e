package kv

import (
	"sync"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/disk"
)

// durability is what Sync keeps.
type durability struct {
	mu     sync.Mutex
	failed error // a sync that failed may have lost writes for good
	// pin keeps Badger from dropping what the version of the checkpoint needs.
	pin  *badger.Txn
	boot string
	ends map[string]int64 // of the log files that grow
}

// Sync makes all commits durable and writes a checkpoint. After one failure it
// always fails, because the operating system may have dropped the unwritten pages.
func (db *DB) Sync() error {
	if db.closed.Load() {
		return ErrClosed
	}
	return db.sync(false)
}

// sync makes the database durable and moves the checkpoint. Unless forced it does
// nothing when nothing was written since.
func (db *DB) sync(force bool) error {
	d := &db.durable
	d.mu.Lock()
	defer d.mu.Unlock()
	return db.syncLocked(force, d.boot)
}

// armRollback syncs the store and writes a checkpoint that names no run of the machine.
// If the process dies now, the next start treats that as a power failure: it rolls
// the store back to the checkpoint, and the Raft logs replay the rest. That makes several
// Badger transactions atomic. On success the caller must call disarmRollback.
// Syncs wait until then, and other writes go on.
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

// moveCheckpoint syncs the files that hold the versions up to the pin's and marks
// that version as durable. Tables and the manifest Badger syncs itself. Values
// go before the logs that refer to them.
func (db *DB) moveCheckpoint(pin *badger.Txn, boot string) error {
	db.opts.fault(FaultSyncFiles)
	mark, err := disk.SyncLogs(db.opts.Dir, db.durable.ends)
	if err != nil {
		return err
	}
	db.opts.fault(FaultSyncMark)
	mark.Version, mark.Boot = pin.ReadTs(), boot
	if err := disk.WriteCheckpoint(db.opts.Dir, mark); err != nil {
		return err
	}
	db.durable.ends = mark.Logs
	db.opts.fault(FaultSynced)
	return nil
}

// openCheckpoint marks what the database holds after it was opened as durable, which
// Recover has seen to, and pins it.
func (db *DB) openCheckpoint(boot string) error {
	db.opts.fault(FaultOpenMark)
	db.durable.boot = boot
	db.durable.pin = db.badger.NewTransaction(false)
	return db.moveCheckpoint(db.durable.pin, boot)
}

// closeCheckpoint follows the closing of the database. After a failed sync or a partly
// written batch it leaves the last checkpoint for the next start.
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
