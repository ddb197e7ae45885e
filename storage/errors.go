package storage

import (
	"errors"
	"fmt"
	"syscall"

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

// damagedRecords classifies what went wrong while reading a tablet's records.
func damagedRecords(sp *kv.Space, what string, err error) error {
	switch {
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
