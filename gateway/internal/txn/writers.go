package txn

import (
	"context"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
)

// A transaction joins a table's writers, and so takes the table's Write lock, with its first lock request for the
// table. Only one tablet records that lock, so a statement that needs the Exclusive lock asks all tablets.

const (
	// closedTimeout is how long a transaction that holds locks waits at a closed table before it joins anyway. The
	// schema change may be waiting for a writer that needs those locks.
	closedTimeout = 250 * time.Millisecond
	closedPoll    = 10 * time.Millisecond
)

// joinedTable is the Write lock on one version of a table.
type joinedTable struct{ version, savepoint uint64 }

// mustJoin reports whether the transaction has yet to join the writers of a table.
func (l *LockSet) mustJoin(table *catalog.Table) bool {
	return l.joined[table.ID].version < table.Version && !l.optimistic && !l.purges && table.Temporary == nil && !l.catalog.Owns(table.ID)
}

// requestAsWriter is requestLocks for rows that the statement writes or locks. The first such request for a table
// joins its writers, and waits while the table is closed. It fails if the table has changed since the statement was bound.
func (l *LockSet) requestAsWriter(ctx context.Context, table *catalog.Table, request *pb.LockRequest) (*pb.LockResponse, error) {
	if !l.mustJoin(table) {
		return l.requestLocks(ctx, request)
	}
	defer l.mu.do(func() { l.queued = false })
	holdsLocks := len(l.joined)+len(l.catalog.tableLocks) > 0
	for began, closed := time.Now(), false; ; retry.Sleep(ctx, closedPoll) {
		now, ok := l.catalog.stored(table.ID)
		switch {
		case ok && now.Lock != nil:
			return nil, cluster.Locked(now)
		case !ok || !writable(table, now):
			return nil, cluster.TabletsChanged(table)
		case holdsLocks && time.Since(began) > closedTimeout:
			request.Join = pb.LockRequest_ANYWAY
		default:
			request.Join = pb.LockRequest_IF_OPEN
		}
		request.MetadataVersion, request.Protected = max(request.MetadataVersion, now.Version), l.protected()
		response, err := l.requestLocks(ctx, request)
		if err != nil {
			return nil, err
		}
		if response.GetOutcome() != pb.LockResponse_CLOSED {
			l.joined[table.ID] = joinedTable{now.Version, l.savepoint}
			response.Contended = response.GetContended() || closed // The table may have been emptied.
			return response, nil
		}
		closed = true
		l.state.Slot.Pause()
		l.mu.do(func() { l.queued = true })
		if err := l.state.CheckLockTimeout(table, time.Since(began)); err != nil {
			return nil, err
		}
	}
}

// Join makes schema changes of a table wait for tx, unless tx is nil. A write that cannot be retried, such as a stream,
// calls it before its first row. Other writes call it last, in case they have locked no row.
func Join(ctx context.Context, tx *Transaction, table *catalog.Table) error {
	if tx == nil {
		return nil
	}
	if err := tx.Catalog.use(table); err != nil {
		return err
	}
	return tx.Locks.lock(ctx, table, LockMode{}, nil)
}

// join joins the writers of a table in which the statement has needed no lock. The statement does not
// depend on the tablet that keeps the entry, so it goes on if that is unavailable.
func (l *LockSet) join(ctx context.Context, table *catalog.Table) error {
	if !l.mustJoin(table) {
		return nil
	}
	var response *pb.LockResponse
	err := l.rerouting(ctx, table, func(now *catalog.Table) (err error) {
		first := l.catalog.current(now).Tablets[0].ID // That tablet may have been split since the statement was bound.
		response, err = l.requestAsWriter(ctx, now, l.lockRequest(now, first, pb.LockRequest_WAIT, 0, roaring64.New()))
		return err
	})
	if response.GetContended() {
		return l.snapshot.afterContention(table)
	}
	if retry.IsTransient(err) && !retry.NeedsReplan(err) {
		l.joined[table.ID] = joinedTable{table.Version, l.savepoint}
		return nil
	}
	return retry.Cause(ctx, err)
}
