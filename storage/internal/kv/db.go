package kv

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"
	"github.com/gofrs/flock"

	"skein/sqlstate"
	"skein/storage/internal/disk"
)

// ErrClosed is returned by operations on a closed Store or Tablet.
var ErrClosed = errors.New("storage is closed")

// DB is an open database. It is safe for concurrent use.
type DB struct {
	badger *badger.DB
	opts   Options
	lock   *flock.Flock // nil when read-only

	durable durability
	// commitMu is shared by commits. Garbage collection holds it alone while it
	// copies a value, so that the copy cannot overwrite a newer write, and while
	// it removes a file.
	commitMu sync.RWMutex

	closed     atomic.Bool
	garbage    atomic.Bool // a write since the last garbage collection may have left garbage
	reclaiming atomic.Bool // a pass of garbage collection runs
}

// Open locks the directory, runs crash recovery and opens the database. boot is the
// machine's boot id.
func Open(opts Options, boot string) (db *DB, err error) {
	if opts.Memory != nil {
		opts.ReserveBytes = -1
		return &DB{badger: opts.Memory.DB, opts: opts}, nil
	}
	lock, err := disk.Lock(opts.Dir)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, lock.Unlock())
		}
	}()
	err = disk.Recover(opts.Dir, boot, opts.Logger, func(version uint64) error {
		if err := rollBack(opts, version); err != nil {
			return err
		}
		opts.fault(FaultRolledBack)
		return nil
	})
	if err != nil {
		return nil, err
	}
	db = &DB{opts: opts, lock: lock}
	if db.badger, err = badger.Open(badgerOptions(opts)); err != nil {
		return nil, err
	}
	if err = db.openCheckpoint(boot); err != nil {
		return nil, errors.Join(err, db.badger.Close())
	}
	return db, nil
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

// CheckSpace returns error 53100 unless the reserve plus bytes is free on the volume.
func (db *DB) CheckSpace(bytes int64) error {
	if db.opts.ReserveBytes < 0 {
		return nil
	}
	free, _, err := db.Volume()
	if err != nil {
		return disk.WrapError(err, "looking up the free space of %s", db.opts.Dir)
	}
	need := db.opts.ReserveBytes + bytes
	if free >= uint64(need) {
		return nil
	}
	return sqlstate.New(sqlstate.DiskFull, "only %d MiB are free on the volume of %s, %d MiB must stay free",
		free>>20, db.opts.Dir, need>>20).
		WithHint("free space on the volume or move the data directory to a larger one")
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
	db.StopCheckpoints()
	err := db.badger.Close()
	if err == nil {
		err = db.closeCheckpoint()
	}
	return errors.Join(err, db.lock.Unlock())
}
