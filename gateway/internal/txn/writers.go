package txn

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
)

// A change of a table fails the transactions that have written to it, so it lets them finish first.
// A transaction joins the table's writers with its first request for locks there. The change closes
// all tablets to new writers, and waits for those that have joined. Only progress depends on this.

const (
	// writersPatience bounds the wait for writers, because new ones queue behind it.
	writersPatience = 5 * time.Second
	// closedPatience is how long a transaction that holds locks waits at a closed table. A writer
	// for which the change waits may need those locks.
	closedPatience = 250 * time.Millisecond
	closedPoll     = 10 * time.Millisecond
	// closeParallelism bounds the tablets that are asked at a time. A busy one answers after a quarter
	// of a second, and a round over 4,096 must end within the two seconds for which a tablet stays closed.
	closeParallelism = 1024
)

// AwaitWriters keeps new writers out of tables, and waits until the other transactions that have written
// to them have ended. It gives up after some seconds, at the lock timeout, and in a deadlock.
// The caller locks or changes the tables at once, and then calls reopen.
func (m *Manager) AwaitWriters(ctx context.Context, tx *Transaction, ids ...catalog.TableID) (reopen func(), err error) {
	return m.awaitWriters(ctx, tx, false, ids)
}

// OutlastWriters is AwaitWriters that gives up only in a deadlock. It fails at the lock timeout.
func (m *Manager) OutlastWriters(ctx context.Context, tx *Transaction, id catalog.TableID) (reopen func(), err error) {
	return m.awaitWriters(ctx, tx, true, []catalog.TableID{id})
}

func (m *Manager) awaitWriters(ctx context.Context, tx *Transaction, outlast bool, ids []catalog.TableID) (reopen func(), err error) {
	snap, owner := m.cluster.Current(), cluster.NewID()
	tables := slices.DeleteFunc(slices.Clone(snap.Tables()), func(table *catalog.Table) bool {
		return !slices.Contains(ids, table.ID) || table.Temporary != nil || table.Lock != nil
	})
	if len(tables) == 0 || !snap.Meta.Compatibility.Open(compat.TableWriters) {
		return func() {}, nil
	}
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	if !outlast {
		defer time.AfterFunc(patienceOf(ctx), giveUp).Stop()
	}
	if tx != nil {
		owner = tx.id
		tx.mu.do(func() { tx.Locks.giveUp = giveUp })
		defer tx.mu.do(func() { tx.Locks.giveUp, tx.Locks.queued = nil, false })
	}
	for began := time.Now(); err == nil && m.askTablets(waiting, owner, tables, pb.LockRequest_CLOSE) && waiting.Err() == nil; {
		if admission.Pause(ctx); outlast {
			err = CheckLockTimeout(ctx, tables[0], time.Since(began))
		}
		if tx != nil {
			tx.mu.do(func() { tx.Locks.queued = true })
		}
	}
	reopen = func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), keepTimeout)
		defer cancel()
		m.askTablets(ctx, owner, tables, pb.LockRequest_REOPEN)
	}
	if err := cmp.Or(err, admission.Resume(ctx), ctx.Err()); err != nil {
		reopen()
		return nil, retry.Cause(ctx, err)
	}
	return reopen, nil
}

// patienceOf returns how long a statement waits for writers. The wait must not make it time out.
func patienceOf(ctx context.Context) time.Duration {
	patience := writersPatience
	if limit, _ := ctx.Value(lockTimeoutKey{}).(time.Duration); limit > 0 {
		patience = min(patience, limit)
	}
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/2)
	}
	return patience
}

// askTablets sends CLOSE or REOPEN to the tablets of the tables that have not changed, and reports whether one
// is busy. A tablet that does not answer has lost its locks, or will fail the change itself.
func (m *Manager) askTablets(ctx context.Context, owner string, tables []*catalog.Table, mode pb.LockRequest_Mode) bool {
	authorization, err := m.cluster.Signer.Sign(ctx, owner)
	if err != nil {
		m.log.Warn("signing a request for a table's writers failed", "err", err)
		return false
	}
	var busy atomic.Bool
	var asked errgroup.Group
	asked.SetLimit(closeParallelism)
	for _, was := range tables {
		table, ok := m.cluster.Current().TableByID(was.ID)
		if !ok || table.Version != was.Version {
			continue
		}
		for _, tablet := range table.Tablets {
			asked.Go(func() error {
				request := &pb.LockRequest{
					TransactionId: owner, Authorization: authorization, TableId: uint64(table.ID), MetadataVersion: max(table.Version, table.Layout),
					Uncommitted: &pb.Uncommitted{TabletId: uint64(tablet.ID)}, Mode: mode, LeaderOnly: true,
				}
				response, _, _ := m.askForLocks(ctx, request)
				if response.GetOutcome() == pb.LockResponse_NOT_LEADER {
					m.cluster.Monitor.RefreshLeaders(ctx)
					request.LeaderOnly = false
					response, _, _ = m.askForLocks(ctx, request)
				}
				if response.GetOutcome() == pb.LockResponse_BUSY {
					busy.Store(true)
				}
				return nil
			})
		}
	}
	_ = asked.Wait()
	return busy.Load()
}

// mustJoin reports whether the transaction has yet to join the writers of a table.
func (l *LockSet) mustJoin(table *catalog.Table) bool {
	return l.joined[table.ID] < table.Version && !l.optimistic && !l.purges && table.Temporary == nil && !l.catalog.Owns(table.ID)
}

// requestAsWriter is requestLocks for rows that the statement writes or locks. The first such request for a table
// joins its writers, and waits while the table is closed. It fails if the table has changed since the statement was bound.
func (l *LockSet) requestAsWriter(ctx context.Context, table *catalog.Table, request *pb.LockRequest) (*pb.LockResponse, error) {
	if !l.mustJoin(table) {
		return l.requestLocks(ctx, request)
	}
	defer l.mu.do(func() { l.queued = false })
	holdsLocks := len(l.joined)+len(l.catalog.tableLocks) > 0
	for began := time.Now(); ; retry.Sleep(ctx, closedPoll) {
		now, ok := l.catalog.stored(table.ID)
		switch {
		case ok && now.Lock != nil:
			return nil, cluster.Locked(now)
		case !ok || !writable(table, now):
			return nil, cluster.TabletsChanged(table)
		case !l.manager.cluster.Current().Meta.Compatibility.Open(compat.TableWriters):
		case holdsLocks && time.Since(began) > closedPatience:
			request.Join = pb.LockRequest_ANYWAY
		default:
			request.Join = pb.LockRequest_IF_OPEN
		}
		request.MetadataVersion = max(request.MetadataVersion, now.Version)
		response, err := l.requestLocks(ctx, request)
		if err != nil {
			return nil, err
		}
		if response.GetOutcome() != pb.LockResponse_CLOSED {
			l.joined[table.ID] = now.Version
			return response, nil
		}
		admission.Pause(ctx)
		l.mu.do(func() { l.queued = true })
		if err := CheckLockTimeout(ctx, table, time.Since(began)); err != nil {
			return nil, err
		}
	}
}

// Join makes a change of a table wait for a transaction, unless that is nil. A write that
// cannot be repeated, such as a stream, calls it before its first row.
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
	if !l.mustJoin(table) || !l.manager.cluster.Current().Meta.Compatibility.Open(compat.TableWriters) {
		return nil
	}
	first := table.Tablets[0].ID
	if now, ok := l.catalog.stored(table.ID); ok { // That tablet may have been split since the statement was bound.
		first = now.Tablets[0].ID
	}
	_, err := l.requestAsWriter(ctx, table, l.lockRequest(table, first, pb.LockRequest_WAIT, 0, roaring64.New()))
	if retry.IsTransient(err) && !retry.NeedsReplan(err) {
		l.joined[table.ID] = table.Version
		return nil
	}
	return retry.Cause(ctx, err)
}
