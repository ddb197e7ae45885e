package worker

import (
	"context"
	"errors"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/storage"
	"skein/worker/internal/tabletscan"
)

// Node is what the worker needs of a consensus node; NodeOf adapts the real
// one.
type Node interface {
	ID() catalog.NodeID
	Clock() *hlc.Clock
	// Metadata is the newest description of the cluster applied here.
	Metadata() *metastore.MetaSnapshot
	// WaitMetadata returns when Metadata has reached a version.
	WaitMetadata(ctx context.Context, version uint64) error
	// DoMeta runs a command or read of the meta group, JSON in and out.
	DoMeta(ctx context.Context, command string, body []byte) ([]byte, error)
	// Propose replicates a command and returns its answer once it is durable
	// and applied here.
	Propose(ctx context.Context, id catalog.TabletID, command storage.Command) (storage.Result, error)
	// ReadAt waits until the local replica is readable at a timestamp, which the clock must have observed. The data
	// visible at that timestamp never changes afterwards.
	ReadAt(ctx context.Context, id catalog.TabletID, timestamp uint64) error
	// Leader is the node that leads a tablet hosted here.
	Leader(id catalog.TabletID) (catalog.NodeID, bool)
	// Tablet is the open local replica of a tablet.
	Tablet(id catalog.TabletID) (Tablet, bool)
	// ReportDamage reports that data of a local replica has failed its checksum. It returns whether other replicas can
	// serve the tablet.
	ReportDamage(id catalog.TabletID, cause error) bool
	// Tablets lists the local replicas by id.
	Tablets() []consensus.TabletStatus
	// MetaStatus is the state of the local replica of the meta group.
	MetaStatus() consensus.MetaStatus
}

// Tablet is the state of a local replica.
type Tablet interface {
	// Snapshot pins what was committed at or before a timestamp, or fails with
	// a *storage.InDoubtError.
	Snapshot(timestamp uint64) (Snapshot, error)
	// InDoubt lists the prepared transactions without an outcome.
	InDoubt() []storage.InDoubt
	// Finished reports whether the outcome of a transaction is known here.
	Finished(txn string) bool
	// Staged lists the transactions that have only staged rows.
	Staged() []storage.StagedTxn
	// Rows is how many rows are committed.
	Rows() uint64
	// Table returns the replica's version of the table.
	Table() *catalog.Table
	// SetTable installs a newer version of the table.
	SetTable(*catalog.Table) error
}

// Snapshot is a pinned state of a tablet. It stays readable until Release.
type Snapshot interface {
	// Scan returns between one and options.Parallelism sources that share the
	// snapshot's rows.
	Scan(options storage.ScanOptions) ([]Source, error)
	// Stats summarises the snapshot per column.
	Stats() storage.Stats
	// Err returns why the replica has stopped, or nil if it is running.
	Err() error
	Release()
}

// Source yields batches, nil at the end; a batch is valid until the next call.
type Source = tabletscan.Source

// toWireError converts an error of the consensus layer into a SQLSTATE, with a reason from which a gateway decides
// whether and where to retry.
func toWireError(err error) error {
	if err == nil || flightproto.ReasonOf(err) != flightproto.NoReason {
		return err
	}
	switch {
	case errors.Is(err, consensus.ErrTabletReplaced):
		return flightproto.WithReason(flightproto.TabletSplit, consensus.SQLState(err))
	case errors.Is(err, consensus.ErrTabletNotHere):
		return flightproto.WithReason(flightproto.TabletMoved, consensus.SQLState(err))
	case errors.Is(err, consensus.ErrNotReady), errors.Is(err, consensus.ErrUnavailable), errors.Is(err, consensus.ErrReplicaFailed),
		errors.Is(err, consensus.ErrReplicaDamaged):
		return flightproto.WithReason(flightproto.Unavailable, consensus.SQLState(err))
	}
	return err
}
