package dml

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
	"skein/sqlstate"
)

const (
	// changeAttempts bounds the attempts of a statement that fail for any reason but a locked row.
	changeAttempts = 6
	// changePause is the first wait before another attempt; it doubles.
	changePause = 2 * time.Millisecond
	// upsertLookups is how often an upsert runs again after a missedKey.
	upsertLookups = 2
)

// missedKey is the error 23505 of an upsert whose rows were checked where they are staged. A worker of release 0.6
// does not say whether the key was inserted after the upsert's lookup.
type missedKey struct{ error }

func (e missedKey) Unwrap() error { return e.error }

// nextStep is how a statement is retried.
type nextStep int

const (
	fail          nextStep = iota
	runAsIs                // in the caller's transaction, or in none
	planAgain              // bind it to the present tables, and run it
	runOptimistic          // in a transaction of its own, which takes no locks
	runWithLocks           // in a transaction of its own, which queues behind other writers
)

// attempts is the history of one statement.
type attempts struct {
	in           *txn.Transaction // of the caller, or nil
	transactions int              // of its own so far
	replans      int
	restarts     int            // after a lost worker
	lookups      int            // of a large upsert, which have missed a key
	target       *catalog.Table // may be nil
}

// after returns the step that follows a failed attempt.
func (a *attempts) after(err error) nextStep {
	// A transaction of its own has replanned already, and what has partly committed must not run again.
	mayReplan := a.transactions == 0 && !retry.IsPartial(err)
	switch {
	case errors.Is(err, errPatchInterrupted):
		return runAsIs
	case retry.IsInterrupted(err) && a.restarts < retry.MaxRestarts:
		a.restarts++
		if a.transactions > 0 {
			return runWithLocks
		}
		return runAsIs
	case a.in != nil && txn.IsConflict(err) && a.in.Snapshot.Renew(): // It usually keeps its locks: see upsertAttempts.
		return runAsIs
	case a.in != nil && errors.As(err, new(missedKey)) && a.lookups < upsertLookups && a.in.Snapshot.Renew():
		a.lookups++
		return runAsIs
	case mayReplan && cluster.IsLocked(err): // Waits for schema changes do not count as attempts.
		a.replans = 0
		return planAgain
	case mayReplan && a.replans+1 < changeAttempts && retry.NeedsReplan(err):
		return planAgain
	case a.in != nil || a.transactions == changeAttempts:
		return fail
	case lostRace(err):
		return runWithLocks
	case a.transactions == 0 && constraint.BlockerOf(err) != nil: // Only a transaction can wait for the writer of the blocking row.
		return runWithLocks
	case errors.Is(err, errSetsOverlap):
		return transactionForSets(a.target)
	}
	return fail
}

// changeRows runs a statement that changes rows, in env.Tx or in a transaction of its own.
func (e *Executor) changeRows(ctx context.Context, env txn.Env, r Request, body attemptFunc) (Result, error) {
	return e.widening(ctx, env, r, func(r Request) (Result, error) { return e.runAttempts(ctx, env, r, body) })
}

// runAttempts is changeRows for the present column types.
func (e *Executor) runAttempts(ctx context.Context, env txn.Env, r Request, body attemptFunc) (done Result, err error) {
	a, id, next := attempts{in: env.Tx, target: r.Statement.Target}, r.ID, runAsIs
	r.upserts = newUpsertAttempts(env.Tx, r.Statement)
	if r.Counted {
		release := env.Tx.Locks.Mark()
		defer func() {
			if err != nil {
				release()
			}
		}()
	}
	forgetReads := func() {}
	if env.Tx != nil {
		forgetReads = env.Tx.Reads.Mark()
	}
	for n := 1; next != fail; n, next = n+1, a.after(err) {
		forgetReads() // The client sees only the last attempt.
		r.upserts.beginAfter(err)
		r.ID = fmt.Sprintf("%s-%d", id, n)
		// A lock that follows a replaced tablet always reports contention, so the same plan would conflict forever.
		if next == runAsIs && txn.IsConflict(err) && e.hasOldTablets(r.Statement) {
			next = planAgain
		}
		if next == planAgain {
			a.replans++
			before := layoutOf(r.Statement)
			r.Statement, err = e.rebind(ctx, env, r, a.replans, err)
			if err != nil {
				return Result{}, err
			}
			if layoutOf(r.Statement) > before { // A wait for a lock can outlast any number of splits.
				a.replans = 0
			}
			next = runAsIs
		}
		if next == runAsIs && env.Tx == nil {
			next = e.firstStep(env, r)
		}
		if next == runAsIs {
			done, err = e.attempt(ctx, env, r, body)
		} else {
			a.transactions++
			if a.transactions > 2 {
				retry.Sleep(ctx, retry.Jitter(changePause<<a.transactions))
			}
			done, err = e.inOwnTransaction(ctx, env.State, next == runOptimistic, r, body)
		}
		if err == nil || ctx.Err() != nil {
			break
		}
		r.patchInterrupted = r.patchInterrupted || errors.Is(err, errPatchInterrupted)
	}
	return done, retry.Cause(ctx, err)
}

// layoutOf returns the newest layout among the tables whose rows a statement changes or locks.
func layoutOf(st *compiler.Statement) (layout uint64) {
	for _, table := range targetsOf(st) {
		layout = max(layout, table.Layout)
	}
	return layout
}

// hasOldTablets reports whether a table that a statement changes or locks has got other tablets since it was bound.
func (e *Executor) hasOldTablets(st *compiler.Statement) bool {
	snap := e.cluster.Current()
	return slices.ContainsFunc(targetsOf(st), func(bound *catalog.Table) bool {
		now, ok := snap.TableByID(bound.ID)
		return ok && now.Layout > bound.Layout
	})
}

// attempt runs a statement once.
func (e *Executor) attempt(ctx context.Context, env txn.Env, r Request, body attemptFunc) (done Result, err error) {
	r.Analysis.Reset()
	env.StatementTime, err = statementTime(ctx, r)
	if err != nil {
		return Result{}, err
	}
	c := &change{executor: e, env: env, id: r.ID, st: r.Statement, run: body, analysis: r.Analysis, memory: e.coordinator.MemoryLimit(env.State)}
	if r.Statement.OwnReads != nil {
		c.run = attemptVolatile
	}
	c.alone, c.patchInterrupted, c.attempts = len(r.Sets) == 1, r.patchInterrupted, r.upserts
	rewind := func() {}
	if r.Counted {
		c.counted, rewind = true, sequence.Mark(ctx)
	}
	once := func(ctx context.Context) (err error) {
		done, err = c.runWithActions(ctx, r.Sets)
		if err == nil && env.Tx != nil {
			err = joinTargets(ctx, env.Tx, r.Statement)
		}
		return err
	}
	if env.Tx == nil {
		err = once(ctx)
	} else {
		err = env.Tx.Write(ctx, env.State, once)
	}
	if err == nil {
		done.Statement = r.Statement
		e.rowsWritten.Add(float64(done.Rows + c.uncounted))
		if env.Tx == nil {
			e.cluster.Monitor.NoteCommit()
		}
		return done, nil
	}
	done.Returning.Close() // A foreign key may have failed after the statement.
	rewind()
	if c.upserts && c.w.Large() {
		r.upserts.markStaged()
	}
	switch {
	case c.w != nil && c.w.PatchInterrupted() && ctx.Err() == nil:
		err = c.markPatchInterrupted(err)
	case c.upserts && (errors.Is(err, txn.ErrKeyTaken) || env.Tx == nil && sqlstate.CodeOf(err) == sqlstate.UniqueViolation):
		// The upsert has looked its key up at the snapshot, and another transaction has inserted it since.
		err = txn.ConcurrentInsert(c.w.Table())
	case c.w != nil && errors.Is(err, txn.ErrKeyTaken) && env.IsSerializable(): // Error 23505 would reveal a row that the snapshot lacks.
		err = txn.ConcurrentInsert(c.w.Table())
	case c.upserts && c.w.Large() && sqlstate.CodeOf(err) == sqlstate.UniqueViolation:
		err = missedKey{err}
	case !retry.CanRerun(err):
		err = e.cluster.ReportDropped(ctx, err, storedTarget(r.Statement)) // A rewrite allows another attempt.
	}
	if sqlstate.CodeOf(err) == sqlstate.UndefinedTable && !retry.IsPartial(err) && e.replaced(env.Tx, storedTarget(r.Statement)) {
		err = retry.AsStale(err)
	}
	return Result{}, err
}

// statementTime returns the time of an attempt. It is zero if each parameter set has its own. The sets share the checks
// of their table, so they share the time too if a check reads it.
func statementTime(ctx context.Context, r Request) (time.Time, error) {
	if len(r.Sets) > 1 && r.Statement.Target != nil {
		if shared, err := bind.ChecksReadClock(ctx, r.Statement.Target); err != nil || !shared {
			return time.Time{}, err
		}
	}
	return r.Statement.Bound.StatementTime(), nil
}

// joinTargets takes the Write lock of each target table, which the statement lacks if it has found no row there.
func joinTargets(ctx context.Context, tx *txn.Transaction, st *compiler.Statement) error {
	for _, table := range targetsOf(st) {
		if err := txn.Join(ctx, tx, table); err != nil {
			return err
		}
	}
	return nil
}

// targetsOf lists the tables whose rows a statement changes or locks.
func targetsOf(st *compiler.Statement) []*catalog.Table {
	tables := append(lockedTables(st.Bound.Statement), storedTarget(st))
	if with := stepsOf(st.Bound.Statement); with != nil {
		for _, step := range with.Steps {
			table, _ := step.Target()
			tables = append(append(tables, table), lockedTables(step.Statement)...)
		}
	}
	return slices.DeleteFunc(tables, func(t *catalog.Table) bool { return t == nil })
}

// storedTarget returns the target of a statement, or nil if it has none or creates it.
func storedTarget(st *compiler.Statement) *catalog.Table {
	if _, creates := st.Bound.Statement.(*bind.CreateTableAs); creates {
		return nil
	}
	return st.Target
}

// stepsOf returns nil unless a statement has steps.
func stepsOf(statement bind.Statement) *bind.ModifyingWith {
	switch b := statement.(type) {
	case *bind.ModifyingWith:
		return b
	case *bind.CreateTableAs:
		return b.Steps()
	}
	return nil
}

// replaced reports whether another table has taken the name of one that was bound, which may be nil.
func (e *Executor) replaced(tx *txn.Transaction, bound *catalog.Table) bool {
	if bound == nil {
		return false
	}
	now, ok := e.txns.Catalog(tx).TableNamed(bound.Schema, bound.Name)
	return ok && now.ID != bound.ID
}

// inOwnTransaction runs a statement in a new transaction, and commits that.
func (e *Executor) inOwnTransaction(ctx context.Context, state stmtstate.State, optimistic bool, r Request, body attemptFunc) (done Result, err error) {
	err = e.txns.ImplicitAsSession(ctx, state, optimistic, func(ctx context.Context, env txn.Env) error {
		r, err := e.WithCheckedReads(ctx, env, r)
		if err == nil {
			done, err = e.runAttempts(ctx, env, r, body)
		}
		return err
	})
	if err != nil {
		done.Returning.Close()
		return Result{}, err
	}
	return done, nil
}

// rebind binds a statement again after its tables have changed.
func (e *Executor) rebind(ctx context.Context, env txn.Env, r Request, replans int, cause error) (*compiler.Statement, error) {
	e.log.Debug("a statement is run again", "query_id", r.ID, "attempt", replans, "err", cause)
	if r.Analysis != nil { // The statement is bound with its parameters.
		return nil, sqlstate.New(sqlstate.SerializationFailure, "a table was altered while EXPLAIN ANALYZE ran").WithHint("Run it again.")
	}
	if err := e.txns.Pause(env)(ctx, replans, cause); err != nil {
		return nil, err
	}
	st, err := e.compiler.BindWriteAgain(ctx, env, r.Statement, r.LateSchema)
	if env.Tx != nil && err == nil {
		env.Tx.Snapshot.Renew() // New tablets cannot be read at the old snapshot.
	}
	return st, err
}

// lostRace reports whether another transaction has made a statement fail.
func lostRace(err error) bool {
	code := sqlstate.CodeOf(err)
	return (code == sqlstate.SerializationFailure || code == sqlstate.Deadlock) && !retry.NeedsReplan(err) && !retry.IsPartial(err)
}
