// Package rowid defines the row identity that gateways and tablets share: the ranges of RowIDs, sets of them, and the
// duplicate key error.
//
// A RowID names a row within its tablet, and is the same on all replicas. The comment of Places in
// storage/internal/manifest follows ids from their commit through compaction, with an example.
package rowid

// The flags of RowIDs. Committed rows lie below all of them.
const (
	// Prepared is the lowest RowID that a validation snapshot gives to the rows of other
	// prepared transactions.
	Prepared = 1 << 60
	// Locked marks a committed row in a list of rows to delete. The row is not deleted. The
	// transaction fails if another one has deleted it, and holds it while it is prepared.
	Locked = 1 << 61
	// Uncommitted marks a row that the transaction has staged itself. The other bits are
	// the segment's id and the row's position.
	Uncommitted = 1 << 62
)

// MaxSegments is the maximum number of segments, and of delete lists, that a transaction stages in one tablet.
const MaxSegments = 1 << 13
