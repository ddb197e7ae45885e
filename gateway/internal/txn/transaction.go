package txn

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/gateway/auth"
	"skein/gateway/internal/caller"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/presence"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/session"
	"skein/internal/base/walltime"
	"skein/sqlstate"
)

// Transaction is a multi-statement transaction. The caller ends it with Commit or Rollback. It is safe for concurrent
// use. Statements that write are serialized by the statement lock. A query holds that lock only while it builds its
// View, and then runs concurrently.
//
// The statement lock and mu also guard the fields of the transaction's parts, as each part documents. The statement
// lock is acquired before mu.
type Transaction struct {
	// Callers use these inside Write, unless a method says otherwise.
	Snapshot Snapshot
	Catalog  CatalogChanges
	Reads    ReadSet
	Writes   WriteSet
	Locks    LockSet
	Cursors  CursorSet
	Outcomes Outcomes
	Advisory HeldLocks
	Deferred DeferredChecks

	// Client has the connections on which the transaction began, or its handle was used.
	Client presence.Client

	keys      keyChecker
	collector collector

	manager *Manager
	id      string
	user    auth.Identity
	handle  string // guarded by the Manager's mutex
	started time.Time
	number  atomic.Uint64 // see Number

	// statementLock holds a token while it is locked. It guards the fields down to mu.
	statementLock chan struct{}
	// levels has the transaction's base level, then its savepoints and its running statements. Catalog, Writes and
	// local refer to a level by its index.
	levels  []level
	confirm func(context.Context) error // see twophase.Commit

	mu              mutex
	local           localSettings
	postgres        postgresRules
	writtenVersions writtenVersions
	readOnly        bool
	autocommit      bool          // Autocommit has begun it, for a write with the same id
	attached        bool          // a session refers to the transaction, and ends it
	lease           *caller.Lease // ends it instead of a session, or nil
	failure         error         // why it was aborted
	reported        bool          // a statement has returned failure
	ended           bool
	running         int // statements
	// runningForRoutine is the part of running that only waits for the statements of a routine.
	runningForRoutine int
	idleSince         time.Time
	idleLimit         time.Duration
	ceiling           session.Limit           // of idleLimit
	cancel            context.CancelCauseFunc // of the statement that writes, or nil
	writing           time.Time               // when that statement began
}

// mutex is the lock that a Transaction shares with its parts.
type mutex struct{ sync.Mutex }

func (m *mutex) do(f func()) {
	m.Lock()
	defer m.Unlock()
	f()
}

// newID returns the id of a new transaction. Ids sort by age.
func newID() string { return fmt.Sprintf("%014x%s", walltime.Now().UnixMicro(), cluster.NewID()) }

func newTransaction(m *Manager, id string, user auth.Identity) *Transaction {
	now := time.Now()
	t := &Transaction{manager: m, id: id, user: user, started: now, idleSince: now, statementLock: make(chan struct{}, 1)}
	t.Snapshot = Snapshot{cluster: m.cluster, mu: &t.mu, isolation: session.RepeatableRead}
	t.Catalog = CatalogChanges{manager: m, id: t.id, snapshot: &t.Snapshot, mu: &t.mu, since: m.cluster.Current().Version()}
	t.Reads = ReadSet{snapshot: &t.Snapshot, catalog: &t.Catalog}
	t.Writes = newWriteSet(t.id, &t.collector, t, m.budget, m.log)
	t.Locks = LockSet{
		manager: m, id: t.id, snapshot: &t.Snapshot, catalog: &t.Catalog, writes: &t.Writes, mu: &t.mu,
		sites: map[lockSite]uint64{}, joined: map[catalog.TableID]joinedTable{},
		protected: func() bool { return t.Snapshot.readCommitted() || t.FollowsPostgreSQL() },
	}
	t.keys = keyChecker{cluster: m.cluster, tx: t, snapshot: &t.Snapshot, catalog: &t.Catalog, writes: &t.Writes, locks: &t.Locks}
	t.collector = collector{manager: m, id: t.id, catalog: &t.Catalog, reads: &t.Reads, writes: &t.Writes, locks: &t.Locks, keys: &t.keys, deferred: &t.Deferred, mu: &t.mu}
	t.Cursors, t.Advisory = CursorSet{t: t}, HeldLocks{t: t}
	t.Deferred = DeferredChecks{t: t}
	t.beginLevel("")
	return t
}

// statementLockKey is the context key that marks a statement as holding the statement lock.
type statementLockKey struct{}

// ID names the transaction to clients and workers. It is "" for nil.
func (t *Transaction) ID() string {
	if t == nil {
		return ""
	}
	return t.id
}

// SetAttached records whether a session will end the transaction. Without a session, the Manager rolls the transaction
// back after an idle hour.
func (t *Transaction) SetAttached(attached bool) { t.mu.do(func() { t.attached = attached }) }

// Ended reports whether Commit or Rollback has finished.
func (t *Transaction) Ended() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended
}

// SetReadOnly allows or forbids writes. It cannot allow them once there is a snapshot.
func (t *Transaction) SetReadOnly(readOnly bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.readOnly && !readOnly && t.Snapshot.at != 0 {
		return sqlstate.New(sqlstate.ActiveTransaction, "READ WRITE must be set before the transaction's first query")
	}
	t.readOnly, t.local.result = readOnly, nil
	return nil
}

// ReadOnlyError is the error of a write in a read-only transaction.
func ReadOnlyError() *sqlstate.Error {
	return sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot write in a read-only transaction")
}

// SetIdleCeiling gives the user's limit of the idle time, so that the error can name it.
func (t *Transaction) SetIdleCeiling(limit session.Limit) { t.mu.do(func() { t.ceiling = limit }) }

// Run runs a statement in the transaction. Afterwards the transaction may be idle for idleLimit, or indefinitely if
// that is 0. Errors 40001 and 40P01 abort the transaction.
func (t *Transaction) Run(ctx context.Context, idleLimit time.Duration, statement func(context.Context) error) error {
	t.mu.Lock()
	t.abortIfDoomed()
	err := t.usable()
	t.running++
	t.mu.Unlock()
	defer t.mu.do(func() { t.running, t.idleSince, t.idleLimit = t.running-1, time.Now(), idleLimit })
	if err != nil {
		return err
	}
	err = statement(ctx)
	if code := sqlstate.CodeOf(err); err != nil && (code == sqlstate.SerializationFailure || code == sqlstate.Deadlock) {
		t.Fail(err)
	}
	return err
}

// usable returns why no statement can run. The caller holds mu.
func (t *Transaction) usable() error {
	switch {
	case t.ended:
		return sqlstate.New(sqlstate.NoActiveTransaction, "the transaction has ended").WithHint("Fetch a query's result before COMMIT or ROLLBACK.")
	case t.failure != nil && !t.reported:
		t.reported = true
		return t.failure
	case t.failure != nil:
		return sqlstate.New(sqlstate.FailedTransaction, "the transaction is aborted, and statements are refused until it ends").
			WithDetail("%s", describeCause(t.failure)).WithHint("Roll back, and run the transaction again.")
	case t.postgres.failed != nil:
		return sqlstate.New(sqlstate.FailedTransaction, "current transaction is aborted, commands ignored until end of transaction block").
			WithDetail("%s", describeCause(t.postgres.failed)).WithHint("Run ROLLBACK, or ROLLBACK TO a savepoint.")
	}
	return nil
}

// withStatementLock runs f under the statement lock. It is reentrant through ctx.
func (t *Transaction) withStatementLock(ctx context.Context, state stmtstate.State, f func(context.Context) error) error {
	if ctx.Value(statementLockKey{}) == t.statementLock {
		return f(ctx)
	}
	select {
	case t.statementLock <- struct{}{}:
	default:
		state.Slot.Pause() // The holder of the statement lock may need this admission slot.
		select {
		case t.statementLock <- struct{}{}:
		case <-ctx.Done():
			return retry.Cause(ctx, ctx.Err())
		}
	}
	defer func() { <-t.statementLock }()
	t.Locks.state, t.Locks.early = state, earlyLock{}
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, statementLockKey{}, t.statementLock))
	defer cancel(nil)
	t.mu.Lock()
	err := t.usable()
	t.cancel, t.writing = cancel, time.Now()
	t.Locks.wasVictim = false
	t.Locks.shown = shownWait{pid: cmp.Or(state.PID, t.Locks.shown.pid)}
	t.mu.Unlock()
	defer t.mu.do(func() {
		t.cancel, t.Locks.blocked = nil, false
		t.writtenVersions.note(t.Writes.layers, t.Catalog.preview)
	})
	if err == nil {
		err = retry.Cause(ctx, state.Slot.Resume(ctx))
	}
	if err != nil {
		return err
	}
	t.Snapshot.beginStatement()
	return retry.Cause(ctx, f(ctx))
}

// Write runs f, which writes or changes the catalog, as a unit, and then checks the foreign keys.
// If either fails, f is undone and the transaction goes on. Calls may nest.
func (t *Transaction) Write(ctx context.Context, state stmtstate.State, f func(context.Context) error) error {
	t.mu.Lock()
	readOnly := t.readOnly
	t.mu.Unlock()
	if readOnly {
		return ReadOnlyError()
	}
	return t.withStatementLock(ctx, state, func(ctx context.Context) error {
		if err := t.Locks.reroute(ctx); err != nil {
			return err
		}
		at := len(t.levels)
		t.beginLevel("")
		t.Writes.running++
		defer func() { t.Writes.running-- }()
		err := f(ctx)
		if err == nil {
			err = t.keys.checkReferences(ctx)
		}
		if err != nil {
			t.undo(at)
			return err
		}
		t.merge(at)
		t.Writes.Compact(ctx)
		return nil
	})
}

// alone reports whether at most one statement runs, and no query of a cursor.
func (t *Transaction) alone() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.running-t.runningForRoutine <= 1 && t.Cursors.oldest(0) == 0
}

// queries returns what runs a query in the transaction.
func (t *Transaction) queries() constraint.QueryFunc { return t.manager.Queries(Env{t.Locks.state, t}) }

// Rollback ends the transaction without effect, and cancels its statement that writes. It does
// nothing if the transaction has ended.
func (t *Transaction) Rollback() {
	t.abort(sqlstate.New(sqlstate.QueryCanceled, "the transaction was rolled back"), true)
	t.end()
}

// Fail aborts the transaction for a cause that has been reported to the client.
func (t *Transaction) Fail(cause error) { t.abort(cause, true) }

// FailNext aborts the transaction for a cause that its next statement reports.
func (t *Transaction) FailNext(cause error) { t.abort(cause, false) }

// Aborted reports whether the transaction refuses statements.
func (t *Transaction) Aborted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure != nil || t.postgres.failed != nil
}

// Abandon is Rollback in the background.
func (t *Transaction) Abandon() { t.manager.background.Go(t.Rollback) }

// EndWith makes the transaction roll back when a lease ends. The lease may be nil.
func (t *Transaction) EndWith(lease *caller.Lease) {
	t.mu.do(func() { t.lease = lease })
	lease.Hold(t, t.Abandon)
}

// abort drops the writes and the locks, and refuses further statements. reported is set if the client has received the
// cause.
func (t *Transaction) abort(cause error, reported bool) {
	t.mu.do(func() {
		if t.failure == nil && !t.ended {
			t.failure = cause
		}
		t.reported = t.reported || reported
		if t.cancel != nil {
			t.cancel(cause)
		}
	})
	t.statementLock <- struct{}{}
	defer func() { <-t.statementLock }()
	t.discard()
}

// discard drops the writes, the locks and the snapshot. The caller holds the statement lock.
func (t *Transaction) discard() {
	t.undo(0)
	t.beginLevel("")
	t.Locks.unlock()
	t.mu.do(func() { t.Snapshot.at, t.writtenVersions.list = 0, nil })
}

func (t *Transaction) end() {
	t.mu.do(func() {
		t.ended = true
		t.lease.Forget(t)
	})
	t.Advisory.undo(0) // A concurrent query may have taken one during the commit.
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	delete(t.manager.open, t.id)
	delete(t.manager.handles, t.handle)
}
