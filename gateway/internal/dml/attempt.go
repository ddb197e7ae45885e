package dml

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/sql"
	"skein/sqlstate"
)

const (
	// changeAttempts is how often a statement runs into anything but a locked row before it fails.
	changeAttempts = 6
	// changePause is the first wait before another attempt; it doubles.
	changePause = 2 * time.Millisecond
)

// errNeedsTransaction says that a statement has several steps, which see each other's writes.
var errNeedsTransaction = errors.New("the statement needs a transaction")

// changeRows runs a statement that changes rows, in the transaction of ctx or in one of its own.
//
// One of its own is optimistic at first, and takes no locks ahead of the commit. After a
// conflict it runs again with locks, so that it queues behind the other writers.
func (e *Executor) changeRows(ctx context.Context, r Request, run attemptFunc) (Result, error) {
	if txn.From(ctx) != nil {
		return e.attempts(ctx, r, run)
	}
	done, err, locks := Result{}, errNeedsTransaction, locksValues(r.Statement.Bound.Statement)
	if !locks {
		done, err = e.attempts(ctx, r, run)
	}
	id, begins := r.ID, errors.Is(err, errNeedsTransaction)
	locks = locks || errors.Is(err, errNeedsLocks)
	for round := 1; err != nil && ctx.Err() == nil && (round == 1 && begins || round <= changeAttempts && lostRace(err)); round++ {
		if round > 2 {
			retry.Sleep(ctx, retry.Jitter(changePause<<round))
		}
		r.ID = fmt.Sprintf("%s-t%d", id, round)
		err = e.txns.Implicit(ctx, round == 1 && begins && !locks, func(ctx context.Context) (err error) {
			done, err = e.attempts(ctx, r, run)
			return err
		})
		if err != nil {
			done.Returning.Close()
			done = Result{}
		}
	}
	return done, retry.Cause(ctx, err)
}

// locksValues reports whether a statement must lock the values that it gives to a unique index or
// a foreign key. It would otherwise overtake an open transaction that has written one of them.
func locksValues(statement sql.Bound) bool {
	switch b := statement.(type) {
	case *sql.Insert:
		return (b.Table.HasUniqueIndex() || len(b.Table.ForeignKeys) > 0) && !producesRows(b.Source)
	case *sql.Update:
		assigns := func(ids []int) bool { return b.Table.MayChange(b.Table.Ordinals(ids), b.Columns) }
		return slices.ContainsFunc(b.Table.Indexes, func(x catalog.Index) bool { return x.Unique && assigns(x.Columns) }) ||
			slices.ContainsFunc(b.Table.ForeignKeys, func(k catalog.ForeignKey) bool { return assigns(k.Columns) })
	}
	return false
}

// lostRace reports whether another transaction has made a statement fail.
func lostRace(err error) bool {
	code := sqlstate.CodeOf(err)
	return (code == sqlstate.SerializationFailure || code == sqlstate.Deadlock) && !retry.NeedsReplan(err) && !retry.IsPartial(err)
}

// attempts runs a statement until it succeeds, while its tables change. In a transaction whose
// snapshot can still move, it also runs again after a conflict, with the locks that it has won.
func (e *Executor) attempts(ctx context.Context, r Request, run attemptFunc) (done Result, err error) {
	st, in := r.Statement, txn.From(ctx)
	for attempt, replans := 1, 0; ; attempt++ {
		r.Analysis.Reset()
		c := &change{executor: e, id: fmt.Sprintf("%s-%d", r.ID, attempt), st: st, run: run, analysis: r.Analysis, memory: e.coordinator.MemoryLimit(ctx)}
		once := func(ctx context.Context) (err error) {
			done, err = c.runWithActions(ctx, r.Sets)
			return err
		}
		if in == nil {
			err = once(ctx)
		} else {
			err = in.Write(ctx, once)
		}
		if err == nil {
			e.rowsWritten.Add(float64(done.Rows + c.uncounted))
			e.cluster.RequestStatus()
			return done, nil
		}
		done.Returning.Close() // A foreign key may have failed after the statement.
		if ctx.Err() != nil {
			return Result{}, retry.Cause(ctx, err)
		}
		// An upsert has looked its key up at the snapshot, and another transaction has inserted it since.
		if c.upserts && (errors.Is(err, txn.ErrKeyTaken) || in == nil && sqlstate.CodeOf(err) == sqlstate.UniqueViolation) {
			err = txn.ConcurrentUpdate(c.w.Table())
		}
		if in != nil && txn.IsConflict(err) && in.RenewSnapshot() {
			continue
		}
		if !retry.CanRerun(err) {
			err = e.cluster.ReportDropped(ctx, err, st.Target) // a rewrite allows another attempt
		}
		if replans++; replans == changeAttempts || !retry.NeedsReplan(err) || retry.IsPartial(err) {
			return Result{}, err
		}
		e.log.Debug("a statement is run again", "query_id", r.ID, "attempt", attempt, "err", err)
		if r.Analysis != nil { // the statement is bound with its parameters
			return Result{}, sqlstate.New(sqlstate.SerializationFailure, "a table was altered while EXPLAIN ANALYZE ran").
				WithHint("run it again")
		}
		if st, err = e.compiler.Rebind(ctx, st, replans, err); err != nil {
			return Result{}, err
		}
		if in != nil {
			in.RenewSnapshot() // New tablets cannot be read at the old one.
		}
	}
}
