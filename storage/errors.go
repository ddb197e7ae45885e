package storage

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/sqlstate"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
)

// InDoubtError says that transactions which are prepared but undecided could
// still commit at or below the timestamp of a read. Resolve them or wait for
// their outcome, then read again.
type InDoubtError struct {
	Tablet catalog.TabletID
	Txns   []InDoubt
}

// Error names the first transaction.
func (e *InDoubtError) Error() string {
	return fmt.Sprintf("tablet %d has %d transactions in doubt, the first is %s", e.Tablet, len(e.Txns), e.Txns[0].Txn)
}

// TooOldError says that a replica no longer has the history that a read needs.
type TooOldError struct {
	Tablet    catalog.TabletID
	Timestamp uint64 // of the read
	Oldest    uint64 // the least timestamp that the replica serves
}

// Error names both times.
func (e *TooOldError) Error() string {
	const layout = "2006-01-02 15:04:05.999999-07"
	read := time.UnixMicro(int64(e.Timestamp >> logicalBits))
	oldest := time.UnixMicro(int64((e.Oldest + 1<<logicalBits - 1) >> logicalBits)) // rounded up, so it can be read
	return fmt.Sprintf("the snapshot of tablet %d at %s is too old: the oldest time available is %s",
		e.Tablet, read.UTC().Format(layout), oldest.UTC().Format(layout))
}

// logicalBits is the width of a timestamp's logical counter. The higher bits are microseconds.
const logicalBits = 12

func tooOld(id catalog.TabletID, ts, oldest uint64) error {
	return sqlstate.New(sqlstate.SerializationFailure, "%w", &TooOldError{Tablet: id, Timestamp: ts, Oldest: oldest}).
		WithHint("Run the query again.")
}

// damagedRecords classifies what went wrong while reading a tablet's records.
func damagedRecords(sp *kv.Space, what string, err error) error {
	switch {
	case errors.Is(err, errLost):
		return sqlstate.New(sqlstate.DataCorrupted, "tablet %d: %w", sp.ID(), err).WithHint("Drop the table, and restore it from a backup.")
	case errors.Is(err, badger.ErrDBClosed), errors.Is(err, kv.ErrClosed):
		return kv.ErrClosed
	case errors.Is(err, badger.ErrBlockedWrites), errors.Is(err, syscall.EIO), errors.Is(err, syscall.EMFILE):
		return disk.WrapError(err, "reading %s of tablet %d", what, sp.ID())
	}
	if errors.Is(err, wire.ErrVersion) {
		return disk.LaterRelease(err, "tablet %d, %s", sp.ID(), what)
	}
	return sqlstate.New(sqlstate.DataCorrupted, "tablet %d, %s are damaged: %w", sp.ID(), what, err).
		WithHint(disk.RebuildHint)
}
