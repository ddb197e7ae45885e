package txn

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/proto/lockmode"
	"skein/internal/types/rowid"
	"skein/sqlstate"
)

const (
	// lockTimeout bounds one request for locks, which a worker answers within two seconds.
	lockTimeout = 5 * time.Second
	// leaderSearches bounds the attempts to find a tablet's leader. After that any replica may grant the locks, so that
	// a gateway that cannot reach the leader can still write.
	leaderSearches = 6
	leaderPause    = 10 * time.Millisecond // after the first search; it doubles
)

// LockSet acquires a transaction's locks on rows and keys, and tracks the workers that hold them. The WriteSet has the
// ids of the locked rows.
//
// Invariant: sites has every worker that a lock request may have reached, even if the reply was lost. A lock at an
// unlisted worker would not be released when the transaction ends, and would block others until it expires. Locks
// outlast a statement that fails or is retried, so that a retry keeps its place. A rollback to an earlier savepoint
// releases them.
//
// # Lost locks
//
// Locks live only in a worker's memory, and can vanish at any time. For a row that the transaction has changed, that is
// harmless: the tablet detects a conflicting write at the commit. A row that it has only locked (FOR UPDATE, FOR SHARE)
// is checked for changes in the same way, but another transaction could also have locked it without changing it.
// confirmLocks looks for that before the commit. It misses a holder that came and went under another leader in between.
// A transaction that changes neither rows nor the catalog gets no check at all.
type LockSet struct {
	manager   *Manager
	id        string // of the transaction
	snapshot  *Snapshot
	catalog   *CatalogChanges
	writes    *WriteSet
	protected func() bool // reports whether a change of a table must not preempt the transaction

	// The statement lock guards these.
	state      stmtstate.State     // of the statement that holds the statement lock
	optimistic bool                // it takes no locks, and the commit finds the conflicts
	purges     bool                // it never waits, and so joins no writers
	sites      map[lockSite]uint64 // with the savepoint of the last request
	joined     map[catalog.TableID]joinedTable
	savepoint  uint64 // the number of the last one, which requests carry; it only grows
	firstLock  uint64 // the snapshot of the first query that has locked rows
	early      earlyLock

	// These tell the deadlock detector what the transaction waits for.
	mu        *mutex
	waitsFor  string       // the holder of the table lock that it waits for
	blocked   bool         // a worker has reported that it waits for a lock
	wasVictim bool         // a wait-for graph has made the running statement a victim
	queued    bool         // it waits at a closed table, or for the writers of one
	preempt   *atomic.Bool // makes its wait for the writers of tables ignore those that are not protected; nil outside that wait
	shown     shownWait
}

// lock acquires the locks of a statement, and reports its conflicts. A waiting statement releases its admission slot,
// and has reacquired it if it can continue.
func (l *LockSet) lock(ctx context.Context, table *catalog.Table, how LockMode, wanted claims) error {
	contended, err := l.lockTablets(ctx, table, how, wanted)
	return l.finish(ctx, table, how, contended, err)
}

// finish ends lock, given the results of lockTablets.
func (l *LockSet) finish(ctx context.Context, table *catalog.Table, how LockMode, contended bool, err error) error {
	if err == nil && contended {
		err = l.snapshot.afterContention(table)
	}
	if err == nil && !how.keysOnly {
		err = l.join(ctx, table)
	}
	if err != nil && (sqlstate.CodeOf(err) == sqlstate.LockNotAvailable || ctx.Err() != nil) {
		return err
	}
	return cmp.Or(l.state.Slot.Resume(ctx), err)
}

// withRowLockTimeout returns a context that ends at the statement's lock timeout.
func withRowLockTimeout(ctx context.Context, state stmtstate.State, table *catalog.Table) (_ context.Context, stop func()) {
	limit := state.LockTimeout
	if limit <= 0 {
		return ctx, func() {}
	}
	// gRPC would pass a deadline to the worker, whose error could arrive before this cause.
	expired := sqlstate.New(sqlstate.LockNotAvailable, "a row of table %s stayed locked for longer than the lock timeout of %s", table.QualifiedName(), limit)
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(expired) })
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// lockTablets locks tablets in the order of their ids, so that single statements do not deadlock. It reports whether
// another transaction has held one of the locks since the snapshot.
func (l *LockSet) lockTablets(ctx context.Context, table *catalog.Table, how LockMode, wanted claims) (contended bool, _ error) {
	if len(wanted) == 0 {
		return false, nil
	}
	ctx, stop := withRowLockTimeout(ctx, l.state, table)
	defer stop()
	if wanted.hasRows() { // After a split or merge, the statement reads them again.
		return l.requestClaims(ctx, table, how, wanted)
	}
	err := l.rerouting(ctx, table, func(now *catalog.Table) (err error) {
		rerouted := now.Layout != table.Layout // The failed request may have waited.
		if rerouted {
			wanted = wanted.follow(l.manager.cluster.Current().Meta)
		}
		contended, err = l.requestClaims(ctx, now, how, wanted)
		contended = contended || rerouted
		return err
	})
	return contended, retry.Cause(ctx, err)
}

// requestClaims is one attempt of lockTablets.
func (l *LockSet) requestClaims(ctx context.Context, table *catalog.Table, how LockMode, wanted claims) (contended bool, _ error) {
	requests, err := l.requestsFor(table, how, wanted)
	if err != nil {
		return false, err
	}
	var taken error // A duplicate key is reported last, because a changed row on a later tablet may be its cause.
	for _, request := range requests {
		var response *pb.LockResponse
		if how.keysOnly {
			response, err = l.requestLocks(ctx, request)
		} else {
			response, err = l.requestAsWriter(ctx, table, request)
		}
		if err == nil {
			err = lockError(table, response)
		}
		if sqlstate.CodeOf(err) == sqlstate.UniqueViolation {
			taken = cmp.Or(taken, err)
		} else if err != nil {
			return false, retry.Cause(ctx, alsoTaken(err, taken))
		}
		contended = contended || response.GetContended()
	}
	return contended, taken
}

// requestsFor returns the requests for some claims, in the order of their tablets.
func (l *LockSet) requestsFor(table *catalog.Table, how LockMode, wanted claims) (requests []*pb.LockRequest, _ error) {
	all, err := l.writes.of(table)
	if err != nil {
		return nil, err
	}
	mode, snapshot := pb.LockRequest_WAIT, l.snapshot.At()
	switch {
	case l.catalog.created(table.ID):
		mode, snapshot = pb.LockRequest_CHECK, math.MaxUint64
	case l.optimistic:
		mode = pb.LockRequest_CHECK
	case how.NoWait:
		mode = pb.LockRequest_NO_WAIT
	}
	if !l.snapshot.read && l.snapshot.readCommitted() { // No statement relies on the keys of the snapshot.
		snapshot = math.MaxUint64
	}
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		c := wanted[id]
		if mode != pb.LockRequest_CHECK && !c.rows.IsEmpty() || len(c.keys)+len(c.shared) > 0 || c.staged {
			request := l.lockRequest(table, id, mode, snapshot, &c.rows)
			l.setRowMode(request, how.Mode)
			request.Keys, request.SharedKeys, request.CheckStaged = c.keys, c.shared, c.staged
			if len(c.keys) > 0 || c.staged {
				request.Uncommitted = uncommitted(all, id)
			}
			requests = append(requests, request)
		}
		for _, set := range c.sets { // Each may fill a message.
			if request := l.lockRequest(table, id, mode, snapshot, roaring64.New()); mode != pb.LockRequest_CHECK && (set.GetAll() || len(set.GetHashes()) > 0) {
				request.KeySet, requests = set, append(requests, request)
			}
		}
	}
	return requests, nil
}

// setRowMode makes a request lock its rows in a mode.
func (l *LockSet) setRowMode(request *pb.LockRequest, mode lockmode.Mode) {
	request.SharedRows, request.RowsUnchanged = mode == lockmode.Share, mode == lockmode.Update
}

func (l *LockSet) lockRequest(table *catalog.Table, id catalog.TabletID, mode pb.LockRequest_Mode, snapshot uint64, rows *roaring64.Bitmap) *pb.LockRequest {
	return &pb.LockRequest{
		TransactionId: l.id, TableId: uint64(table.ID), MetadataVersion: max(table.Version, table.Layout), Snapshot: snapshot,
		Uncommitted: &pb.Uncommitted{TabletId: uint64(id)}, Rows: flightproto.EncodeRowSet(rows), Mode: mode,
	}
}

// requestLocks asks a tablet's leader until the locks are granted or refused.
func (l *LockSet) requestLocks(ctx context.Context, request *pb.LockRequest) (response *pb.LockResponse, err error) {
	c := l.manager.cluster
	request.Authorization, err = c.Signer.Sign(ctx, l.id)
	if err != nil {
		return nil, err
	}
	request.Savepoint = l.savepoint
	l.mu.do(func() { l.shown.table = catalog.TableID(request.GetTableId()) })
	mode := request.GetMode()
	locks, waits := mode != pb.LockRequest_CHECK && mode != pb.LockRequest_AWAIT, mode == pb.LockRequest_WAIT || mode == pb.LockRequest_AWAIT
	waited, searches := false, 0
	for {
		request.LeaderOnly = searches < leaderSearches
		err := retry.Usual.Do(ctx, c.Pause(l.state, nil), func(retry.Attempt) (again bool, err error) {
			var site lockSite
			response, site, err = l.manager.askForLocks(ctx, request)
			if site.worker != "" && locks && response.GetOutcome() != pb.LockResponse_CLOSED {
				l.sites[site] = l.savepoint
			}
			waited = waited || err != nil // The lost reply may have reported contention.
			return err != nil && ctx.Err() == nil && retry.IsTransient(err) && !retry.NeedsReplan(err), err
		})
		switch {
		case err != nil:
			return nil, err
		case response.GetOutcome() == pb.LockResponse_NOT_LEADER:
			waited = waited || response.GetContended()
			if searches++; searches > 1 {
				retry.Sleep(ctx, leaderPause<<searches)
			}
			if c.Monitor.RefreshLeaders(ctx).LeaderOutOfReach(catalog.TabletID(request.GetUncommitted().GetTabletId())) {
				searches = leaderSearches
			}
		case response.GetOutcome() == pb.LockResponse_BUSY && waits:
			l.state.Slot.Pause()
			if waited = true; request.GetLeaderOnly() { // A long wait can outlast many leaders.
				searches = 0
			}
		default:
			c.Clock.Observe(response.GetClock())
			response.Contended = response.GetContended() || waited && waits
			return response, nil
		}
	}
}

// askForLocks sends a request once. It returns where the request may have arrived, also with an error.
func (m *Manager) askForLocks(ctx context.Context, request *pb.LockRequest) (*pb.LockResponse, lockSite, error) {
	workers, tablet := m.cluster.Workers(), catalog.TabletID(request.GetUncommitted().GetTabletId())
	addr, err := workers.PlaceLocks(m.cluster.Current(), tablet)
	if err != nil {
		return nil, lockSite{}, err
	}
	conn, err := workers.Conn(addr)
	if err != nil {
		return nil, lockSite{}, err
	}
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	if !request.GetCheckStaged() { // Checking staged rows takes time in proportion to their number.
		defer time.AfterFunc(lockTimeout, cancel).Stop()
	}
	response, err := conn.LockIn(asking, m.cluster.Current().Meta.Compatibility, request)
	if err != nil && asking.Err() != nil && ctx.Err() == nil {
		err = flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s has not answered in time", addr))
	}
	if err != nil {
		workers.ReportError(addr, err)
		err = fmt.Errorf("locking rows of tablet %d at worker %s: %w", tablet, addr, err)
	}
	return response, lockSite{tablet, addr}, err
}

func lockError(table *catalog.Table, response *pb.LockResponse) error {
	switch response.GetOutcome() {
	case pb.LockResponse_GRANTED:
		return nil
	case pb.LockResponse_BUSY:
		return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on row in relation %q", table.Name)
	case pb.LockResponse_ROW_CHANGED:
		return ConcurrentUpdate(table)
	case pb.LockResponse_KEY_EXISTS:
		return rowid.DuplicateKey(table, response.GetKey())
	case pb.LockResponse_KEY_TAKEN:
		return keyTaken{rowid.DuplicateKey(table, response.GetKey())}
	}
	return sqlstate.New(sqlstate.ProtocolViolation, "a worker answered a request for locks with %s", response.GetOutcome())
}
