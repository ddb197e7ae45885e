package routine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"skein/gateway/internal/effects"
	"skein/gateway/internal/plpgsql"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/walltime"
	"skein/sqlstate"
)

// transaction is the part of a Run that concerns its transaction.
type transaction struct {
	tx    *txn.Transaction
	leave func() // see txn.Transaction.EnterRoutine
	// isOwn says that the Run has begun tx, and hasCommitted that it has committed an earlier one.
	isOwn, hasCommitted bool
	// isUnused says that no statement has followed a COMMIT or ROLLBACK yet.
	isUnused bool
	// savepoints counts the open ones, and writingLoops the loops over the rows of a statement that changes rows.
	savepoints, writingLoops int
}

func (r *Run) inClientTransaction(ctx context.Context, tx *txn.Transaction, f func() error) (err error) {
	r.tx, r.State.RoutineTime = tx, walltime.Now()
	if began := tx.WithClock(r.State).TransactionTime; began.After(r.State.RoutineTime) { // The cluster's clock may be ahead.
		r.State.RoutineTime = began
	}
	r.State.StatementTime = r.State.RoutineTime
	r.leave, err = tx.EnterRoutine()
	if err != nil {
		return err
	}
	defer r.leave()
	_, err = r.inSavepoint(ctx, f)
	return err
}

func (r *Run) inOwnTransaction(ctx context.Context, f func() error) error {
	r.isOwn = true
	if err := r.begin(ctx); err != nil {
		return err
	}
	defer func() { r.tx.Rollback() }()
	r.State.RoutineTime = r.tx.WithClock(r.State).TransactionTime
	r.State.StatementTime = r.State.RoutineTime
	err := f()
	if err == nil {
		err = r.Host.Commit(ctx, r.env())
	}
	if err == nil || !r.hasCommitted {
		return err
	}
	return retry.Partial(afterCommit(retry.Cause(ctx, err)))
}

// afterCommit returns the error of a Run that has committed a part of its work. Clients repeat a request after a conflict
// or an outage, which would apply that part twice.
func afterCommit(err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	invitesRetry := []sqlstate.Code{sqlstate.CannotConnectNow, sqlstate.ConnectionFailure, sqlstate.SerializationFailure, sqlstate.Deadlock}
	if !ok || !slices.Contains(invitesRetry, cause.Code) {
		return err
	}
	cutShort := sqlstate.New(sqlstate.UnknownTxnOutcome, "the routine was cut short after a COMMIT, by error %s: %s", cause.Code, cause.Message)
	cutShort.Where = cause.Where
	return cutShort.WithHint("Check what it has committed, before you repeat it.")
}

func (r *Run) begin(ctx context.Context) error {
	tx, err := r.Host.Begin(ctx)
	if err != nil {
		return err
	}
	r.tx = tx
	r.formulas.outdate()
	r.leave, err = tx.EnterRoutine()
	return err
}

// inSavepoint calls f, and undoes its changes if it fails. recovered says that the transaction can go on after that.
func (r *Run) inSavepoint(ctx context.Context, f func() error) (recovered bool, _ error) {
	name := "\x00routine " + strconv.Itoa(r.savepoints) // No SQL can spell it.
	if err := r.tx.Savepoint(ctx, r.State, name); err != nil {
		return false, err
	}
	r.savepoints++
	failure := f()
	r.savepoints--
	ctx = context.WithoutCancel(ctx) // A cancelled statement must be undone too.
	if failure == nil {
		return true, r.tx.Release(ctx, r.State, name)
	}
	r.formulas.outdate()
	if r.tx.RollbackTo(ctx, r.State, name) != nil { // The transaction is aborted, and so has no changes left.
		return false, failure
	}
	return r.tx.Release(ctx, r.State, name) == nil, failure
}

func (f *frame) endTransaction(ctx context.Context, s *plpgsql.EndTransaction) error {
	switch {
	case f.atomic:
		return sqlstate.New(sqlstate.InvalidTransactionEnd, "invalid transaction termination").
			WithHint("COMMIT and ROLLBACK need a CALL or DO that is sent alone, outside BEGIN. " +
				"They are not allowed beneath a function or EXECUTE, or with SECURITY DEFINER or SET.")
	case f.savepoints > 0:
		return sqlstate.New(sqlstate.InvalidTransactionEnd, "cannot end a transaction inside a block with exception handlers").
			WithHint("Commit before or after the block.")
	case f.writingLoops > 0:
		return sqlstate.New(sqlstate.ObjectNotInState, "cannot perform transaction commands inside a cursor loop that is not read-only")
	}
	before, err := f.Sessions.Settings(ctx, f.tx)
	if err != nil {
		return err
	}
	if s.Commits {
		err = f.Host.Commit(ctx, f.env())
		if err == nil {
			f.hasCommitted = true
			effects.NoteCommit(ctx)
		}
	} else {
		f.tx.Rollback()
	}
	if err == nil {
		err = f.begin(ctx)
	}
	f.isUnused = true
	if err != nil || !s.Chain {
		return err
	}
	if err := f.tx.SetIsolation(ctx, cmp.Or(before.Isolation, before.DefaultIsolation)); err != nil {
		return err
	}
	return f.tx.SetReadOnly(before.IsReadOnly())
}
