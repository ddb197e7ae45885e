package kv

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/gofrs/flock"

	"skein/internal/base/reserve"
	"skein/storage/internal/disk"
	"skein/storage/internal/valuelog"
)

// ErrClosed is returned by operations on a closed Store or Tablet.
var ErrClosed = errors.New("storage is closed")

// DB is an open database. It is safe for concurrent use.
type DB struct {
	badger *badger.DB
	opts   Options
	lock   *flock.Flock // nil when read-only

	files     *disk.Allocator           // nil when read-only or in memory
	reserve   *reserve.Reserve          // nil outside of a node
	overdraft atomic.Int64              // see AdmitRows
	ampleAt   atomic.Pointer[time.Time] // see CheckSpace

	durable durability
	// commitMu is shared by commits. Garbage collection holds it alone while it
	// copies a value, so that the copy cannot overwrite a newer write, and while
	// it removes a file.
	commitMu sync.RWMutex

	passes     chan chan struct{} // see Collect
	closed     atomic.Bool
	reading    atomic.Int64 // calls of a ReadFunc in progress
	garbage    atomic.Bool  // a write since the last garbage collection may have left garbage
	deleted    atomic.Int64 // bytes of the value log that are known to have become garbage since then
	advised    uint32       // see valuelog.StopReadahead; belongs to the running Collector
	reclaiming atomic.Bool  // a pass of garbage collection runs
}

// Open locks the directory, runs crash recovery and opens the database.
func Open(opts Options) (db *DB, err error) {
	if opts.Memory != nil {
		opts.ReserveBytes = -1
		return &DB{badger: opts.Memory.DB, opts: opts}, nil
	}
	lock, err := disk.Lock(opts.Dir)
	if err != nil {
		return nil, err
	}
	files := disk.NewAllocator(opts.Dir, int(badgerOptions(opts).ValueThreshold), opts.Logger)
	defer func() {
		if err != nil {
			err = errors.Join(err, files.Close(), lock.Unlock())
		}
	}()
	err = disk.Recover(opts.Dir, opts.Logger, func(version uint64) error {
		if err := rollBack(opts, files, version); err != nil {
			return err
		}
		opts.fault(FaultRolledBack)
		return nil
	})
	if err != nil {
		return nil, err
	}
	db = &DB{opts: opts, lock: lock, files: files, passes: make(chan chan struct{}), reserve: reserve.For(opts.Dir)}
	db.badger, err = openBadger(opts, files)
	if err != nil {
		return nil, err
	}
	db.advised = valuelog.StopReadahead(db.badger, 0)
	if err = db.openCheckpoint(); err != nil {
		return nil, errors.Join(err, db.badger.Close())
	}
	return db, nil
}

// openBadger opens the database. Badger flushes the memtables of the last run, and waits for
// that if they are more than its queue takes.
func openBadger(opts Options, files *disk.Allocator) (*badger.DB, error) {
	options := badgerOptions(opts)
	found, err := disk.List(opts.Dir)
	if err != nil {
		return nil, err
	}
	files.Urgent.Store(len(found.MemLogs) > options.NumMemtables+1)
	defer files.Urgent.Store(false)
	return badger.Open(options)
}

// OpenReadOnly opens a database for an offline check, without locking or recovery.
// Badger runs in managed mode, so a transaction must name its version.
func OpenReadOnly(opts Options) (*DB, error) {
	opened, err := badger.OpenManaged(badgerOptions(opts).WithReadOnly(true))
	if err != nil {
		return nil, err
	}
	return &DB{badger: opened, opts: opts}, nil
}

// Badger returns the underlying database, for read transactions. Writes must go
// through a Batch, or garbage collection may overwrite them.
func (db *DB) Badger() *badger.DB { return db.badger }

// Volume returns the free bytes of the volume, and those plus the used ones. The total is 0
// if it is unknown.
func (db *DB) Volume() (free uint64, total int64, err error) {
	if db.opts.Volume != nil {
		free, total := db.opts.Volume()
		return uint64(free), total, nil
	}
	return disk.Space(db.opts.Dir)
}

// BeginClose makes further reads and calls of Sync fail with ErrClosed. Running
// batches may still commit. It returns false if it was called before.
func (db *DB) BeginClose() bool { return !db.closed.Swap(true) }

// Closed reports whether BeginClose was called.
func (db *DB) Closed() bool { return db.closed.Load() }

// Close closes Badger, writes the final checkpoint and unlocks the directory.
func (db *DB) Close() error {
	if db.opts.Memory != nil {
		return nil
	}
	if db.lock == nil {
		return db.badger.Close()
	}
	for db.BeginClose(); db.reading.Load() > 0; { // Their values are about to be unmapped.
		time.Sleep(time.Millisecond)
	}
	db.StopCheckpoints()
	err := errors.Join(db.badger.Close(), db.files.Close())
	if err == nil {
		err = db.closeCheckpoint()
	}
	return errors.Join(err, db.lock.Unlock())
}
