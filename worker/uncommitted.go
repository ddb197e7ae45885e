package worker

import (
	"context"
	"errors"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage"
)

// stagedWait is how long a replica may take to apply a transaction's uncommitted rows.
const stagedWait = 5 * time.Second

// transactionalTablet is a Tablet that serves open transactions. Those of LocalTablet do.
type transactionalTablet interface {
	SnapshotWith(timestamp uint64, own *storage.Uncommitted) (*storage.Snapshot, error)
	ValidationSnapshot(timestamp uint64, txn string) (*storage.Snapshot, error)
	PrecheckedSnapshot(timestamp uint64, txn string, end uint64) (*storage.Snapshot, error)
	CertainSnapshot(timestamp uint64, txn string) (*storage.Snapshot, error)
	LookUp(timestamp uint64, own *storage.Uncommitted, key []byte, options storage.ScanOptions) (*storage.Row, error)
	Table() *catalog.Table
	Err() error
	HasDeleted(rows *rowid.Set) (bool, error)
	DeletedAmong(rows *rowid.Set) (*rowid.Set, error)
	FindKeys(timestamp uint64, own *storage.Uncommitted, keys [][]byte, found func(key []byte, row uint64) bool) error
	CheckKeys(own *storage.Uncommitted) (*sqlstate.Error, error)
	StagedUnder(prefix string) []storage.Subtransaction
	FindStagedKeys(txn string, keys [][]byte) ([][]byte, error)
	StagedKeys(txn string, visit func(keys [][]byte) (more bool, _ error)) error
	ReplacedAmong(txn string, rows *rowid.Set) (*rowid.Set, error)
	Prepared(txn string) bool
	Finished(txn string) bool
}

// stagedBy returns the subtransactions of an open transaction that have rows in a tablet.
func stagedBy(tablet transactionalTablet, txn string) []storage.Subtransaction {
	return tablet.StagedUnder(flightproto.SubtransactionID(txn, ""))
}

func transactional(t Tablet) (transactionalTablet, error) {
	if able, ok := t.(transactionalTablet); ok {
		return able, nil
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a tablet of type %T does not support transactions", t)
}

func decodeUncommitted(u *pb.Uncommitted) (*storage.Uncommitted, error) {
	deleted, err := flightproto.DecodeRowSet(u.GetDeleted())
	return &storage.Uncommitted{Subtransactions: decodeSubtransactions(u.GetSubtransactions()), Deleted: deleted}, err
}

// decodeOwnRows is decodeUncommitted for a scan, which may also get buffered rows of its table.
func decodeOwnRows(u *pb.Uncommitted, table *catalog.Table) (*storage.Uncommitted, error) {
	own, err := decodeUncommitted(u)
	if err != nil || len(u.GetBuffered()) == 0 {
		return own, err
	}
	rows, err := flightproto.DecodeTableRows(u.GetBuffered(), table)
	if err == nil {
		own.Buffered, err = storage.EncodeSegment(table, []*columnar.Batch{rows})
	}
	return own, err
}

func decodeSubtransactions(list []*pb.Subtransaction) (subs []storage.Subtransaction) {
	for _, s := range list {
		subs = append(subs, storage.Subtransaction{Txn: s.GetId(), Segments: s.GetSegments()})
	}
	return subs
}

// whenStaged retries f until the local replica has applied the transaction's staged rows, for at most stagedWait.
func whenStaged(ctx context.Context, f func() error) error {
	err, poll := f(), newPoll(time.Millisecond, 50*time.Millisecond)
	for began := time.Now(); errors.Is(err, storage.ErrNotStaged); err = f() {
		if time.Since(began) > stagedWait || !poll.wait(ctx) {
			return flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "%w", err))
		}
	}
	return err
}

func (e *serviceEnv) transactionalTablet(id catalog.TabletID) (transactionalTablet, error) {
	tablet, ok := e.node.Tablet(id)
	if !ok {
		return nil, toWireError(consensus.ErrTabletNotHere)
	}
	return transactional(tablet)
}

func snapshotWith(ctx context.Context, tablet Tablet, timestamp uint64, own *storage.Uncommitted) (Snapshot, error) {
	if own == nil {
		return tablet.Snapshot(timestamp)
	}
	able, err := transactional(tablet)
	if err != nil {
		return nil, err
	}
	var pinned *storage.Snapshot
	if err := whenStaged(ctx, func() (err error) { pinned, err = able.SnapshotWith(timestamp, own); return err }); err != nil {
		return nil, err
	}
	return realSnapshot{pinned}, nil
}
