package storage

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/disk"
	"skein/storage/internal/encoding"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/kv"
	"skein/storage/internal/records"
	"skein/storage/internal/scan"
	"skein/storage/internal/segment"
)

// Segment is an encoded, immutable run of rows. See [segment.Segment].
type Segment = segment.Segment

// The maximum number of rows in a segment, and of bytes in one of its parts.
const (
	SegmentRows  = segment.MaxRows
	MaxPartBytes = segment.MaxPartBytes
)

// EncodeSegment encodes the selected rows of the batches, in a format that a cluster may store during an upgrade.
// See [segment.Encode].
func EncodeSegment(table *catalog.Table, batches []*columnar.Batch) (*Segment, error) {
	return EncodeSegmentYielding(table, batches, func() {})
}

// EncodeSegmentYielding is EncodeSegment, and calls yield before each column.
func EncodeSegmentYielding(table *catalog.Table, batches []*columnar.Batch, yield func()) (*Segment, error) {
	return segment.EncodeYielding(encoding.Unblocked, table, batches, yield)
}

// EncodeSegmentIn is EncodeSegmentYielding in the newest format that the cluster's version allows.
func EncodeSegmentIn(cluster compat.Cluster, table *catalog.Table, batches []*columnar.Batch, yield func()) (*Segment, error) {
	return segment.EncodeYielding(encoding.FormatIn(cluster), table, batches, yield)
}

// FrequentValue is one of a column's most common values.
type FrequentValue = segment.FrequentValue

// Predicate is a condition that lets a scan skip rows. See [segment.Predicate].
type Predicate = segment.Predicate

// Op is the comparison of a Predicate.
type Op = segment.Op

// The comparisons. As in SQL, only the null tests can be true for NULL.
const (
	OpEqual        = segment.OpEqual
	OpNotEqual     = segment.OpNotEqual
	OpLess         = segment.OpLess
	OpLessEqual    = segment.OpLessEqual
	OpGreater      = segment.OpGreater
	OpGreaterEqual = segment.OpGreaterEqual
	OpIn           = segment.OpIn
	OpIsNull       = segment.OpIsNull
	OpIsNotNull    = segment.OpIsNotNull
	OpAny          = segment.OpAny
	OpTest         = segment.OpTest
)

// Command is an entry of a tablet's Raft log. See [command.Command].
type Command = command.Command

// The commands of a transaction. Package [command] documents them.
type (
	Begin       = command.Begin
	Stage       = command.Stage
	StageDelete = command.StageDelete
	Truncate    = command.Truncate
	Absorb      = command.Absorb
	Prepare     = command.Prepare
	Commit      = command.Commit
	Abort       = command.Abort
	Resolve     = command.Resolve
)

// Hold takes a read lease or advances the closed timestamp. Bounds keep a commit timestamp above both.
type (
	Bounds = command.Bounds
	Hold   = command.Hold
)

// The commands of a split or merge, and their parts. See [command.Seal] and
// [command.Adopt].
type (
	Adopt       = command.Adopt
	RowTime     = command.RowTime
	FinishedTxn = command.FinishedTxn
	Seal        = command.Seal
)

// ConflictMode decides what happens to an incoming row whose primary key exists.
type ConflictMode = command.ConflictMode

// The conflict modes: abort with error 23505, skip the new row, or replace the old
// row.
const (
	OnConflictError   = command.OnConflictError
	OnConflictIgnore  = command.OnConflictIgnore
	OnConflictReplace = command.OnConflictReplace
)

// MaxDeleteRows is the maximum number of rows that one command deletes by RowID.
const MaxDeleteRows = command.MaxDeleteRows

// MaxSegments is the maximum number of segments that a transaction stages in one tablet.
const MaxSegments = rowid.MaxSegments

// Subtransaction is a part of a transaction. See [command.Subtransaction].
type Subtransaction = command.Subtransaction

// The flags of RowIDs. See [rowid.Locked] and [rowid.Uncommitted].
const (
	LockedRow      = rowid.Locked
	UncommittedRow = rowid.Uncommitted
)

// EncodeCommand returns the log entry for a command. See [command.Encode].
func EncodeCommand(c Command) ([]byte, error) { return command.Encode(c) }

// EncodeCommandIn is EncodeCommand in the newest format that the cluster's version allows.
func EncodeCommandIn(cluster compat.Cluster, c Command) ([]byte, error) {
	return command.EncodeIn(cluster, c)
}

// DecodeCommand reverses EncodeCommand. Byte fields of the result alias b.
func DecodeCommand(b []byte) (Command, error) { return command.Decode(b) }

// Result is the answer to a command. It is the same on every replica.
type Result = command.Result

// Outcome is the state of a transaction after a command.
type Outcome = command.Outcome

// The outcomes. Committed and Aborted are final. Sealed means that the tablet
// accepts no new transactions.
const (
	Staged    = command.Staged
	Prepared  = command.Prepared
	Committed = command.Committed
	Aborted   = command.Aborted
	Sealed    = command.Sealed
)

// EncodeResult returns the bytes in which Raft carries a result.
func EncodeResult(r Result) []byte { return command.EncodeResult(r) }

// DecodeResult reverses EncodeResult.
func DecodeResult(b []byte) (Result, error) { return command.DecodeResult(b) }

// ErrClosed is returned by operations on a closed Store or Tablet.
var ErrClosed = kv.ErrClosed

// VolumeBytes returns the size of dir's volume, or 0 if it is unknown.
func VolumeBytes(dir string) int64 { return disk.VolumeBytes(dir) }

// FaultPoint names a place at which Options.Fault is called.
type FaultPoint = kv.FaultPoint

// The fault injection points. See [kv.FaultPoint].
const (
	FaultApplyFlush     = kv.FaultApplyFlush
	FaultApplyCommit    = kv.FaultApplyCommit
	FaultApplied        = kv.FaultApplied
	FaultStagePart      = kv.FaultStagePart
	FaultSyncFiles      = kv.FaultSyncFiles
	FaultSyncMark       = kv.FaultSyncMark
	FaultSynced         = kv.FaultSynced
	FaultMerged         = kv.FaultMerged
	FaultManifestSwitch = kv.FaultManifestSwitch
	FaultSwitched       = kv.FaultSwitched
	FaultCollect        = kv.FaultCollect
	FaultCollected      = kv.FaultCollected
	FaultReclaim        = kv.FaultReclaim
	FaultReclaimed      = kv.FaultReclaimed
	FaultSaveFrame      = kv.FaultSaveFrame
	FaultInstallFrame   = kv.FaultInstallFrame
	FaultInstallStaged  = kv.FaultInstallStaged
	FaultInstallHead    = kv.FaultInstallHead
	FaultInstalled      = kv.FaultInstalled
	FaultRollback       = kv.FaultRollback
	FaultRolledBack     = kv.FaultRolledBack
	FaultOpenMark       = kv.FaultOpenMark
	FaultCloseMark      = kv.FaultCloseMark
)

// FaultPoints lists all fault injection points.
func FaultPoints() []FaultPoint { return kv.FaultPoints() }

// ScanOptions say what to read of a snapshot.
type ScanOptions = scan.ScanOptions

// ScanStats says how much of a snapshot a scan looks at.
type ScanStats = scan.ScanStats

// Scanner returns part of a scan's rows.
type Scanner = scan.Scanner

// Statistic is a figure about one column that segment metadata may hold.
type Statistic = scan.Statistic

// StatisticKind selects a Statistic.
type StatisticKind = scan.StatisticKind

// The kinds of Statistic.
const (
	CountRows   = scan.CountRows
	CountValues = scan.CountValues
	Minimum     = scan.Minimum
	Maximum     = scan.Maximum
)

// Record is one pair of a Records group.
type Record = records.Record

// Records is a small ordered map for a state machine whose state is not table
// rows.
type Records = records.Records

// RecordsSnapshot is a pinned state of a Records group.
type RecordsSnapshot = records.RecordsSnapshot

// ComputedKey is the key of a partial or expression index. See [hashindex.ComputedKey].
type ComputedKey = hashindex.ComputedKey

// ComputedLookup has the values that a scan wants in a ComputedKey. See [hashindex.ComputedLookup].
type ComputedLookup = hashindex.ComputedLookup

// SoughtValues has the values that a scan wants in a unique index. See [hashindex.SoughtValues].
type SoughtValues = hashindex.SoughtValues

// PreparedRow is the lowest RowID of the rows of other prepared transactions. See [rowid.Prepared].
const PreparedRow = rowid.Prepared

// RowSet is a compressed set of RowIDs.
type RowSet = rowid.Set

// AddRows adds RowIDs to a set. See [rowid.Add].
func AddRows(set *RowSet, ids []uint64) { rowid.Add(set, ids) }

// DuplicateKey returns error 23505 for an encoded primary key.
func DuplicateKey(table *catalog.Table, key []byte) *sqlstate.Error {
	return rowid.DuplicateKey(table, key)
}
