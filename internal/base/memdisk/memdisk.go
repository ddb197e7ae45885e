// Package memdisk stands in for a store's directory in the simulation.
package memdisk

import (
	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
)

// Disk is a Badger database in memory. It outlives the stores that are opened on it, one at
// a time, and its owner closes it.
type Disk struct{ *badger.DB }

// New returns an empty Disk for a few MiB of data.
func New() (*Disk, error) {
	db, err := badger.Open(badger.DefaultOptions("").WithInMemory(true).WithLogger(nil).WithMetricsEnabled(false).
		WithDetectConflicts(false).WithMemTableSize(1 << 20).WithValueThreshold(128 << 10).
		WithBlockCacheSize(0).WithCompression(options.None).
		WithNumCompactors(0).WithNumLevelZeroTablesStall(1 << 10))
	return &Disk{db}, err
}
