package retry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"skein/flightproto"
	"skein/planner"
	"skein/sqlstate"
)

// IsTransient reports whether another attempt could succeed. The caller must know
// that repeating the operation is safe.
func IsTransient(err error) bool {
	switch flightproto.ReasonOf(err) {
	case flightproto.Unavailable, flightproto.StaleMetadata, flightproto.TabletMoved, flightproto.TabletSplit,
		flightproto.Reservation, flightproto.UnknownPlan, flightproto.NotStarted:
		return true
	}
	return false
}

// IsStale reports whether a worker has newer metadata than the gateway.
func IsStale(err error) bool {
	switch flightproto.ReasonOf(err) {
	case flightproto.StaleMetadata, flightproto.TabletMoved, flightproto.TabletSplit:
		return true
	}
	return false
}

// NeedsReplan reports whether a plan's tables or tablets have changed.
func NeedsReplan(err error) bool {
	reason := flightproto.ReasonOf(err)
	return reason == flightproto.StaleMetadata || reason == flightproto.TabletSplit || TableGone(err)
}

// TableGone reports whether a table was dropped or replaced between binding and planning.
func TableGone(err error) bool { return errors.As(err, new(*planner.UnknownTableError)) }

// AsStale marks an error so that its statement is bound again.
func AsStale(err error) error {
	if flightproto.ReasonOf(err) == flightproto.StaleMetadata {
		return err
	}
	return flightproto.WithReason(flightproto.StaleMetadata, err)
}

// CanRerun reports whether a DML statement that failed with err may run again.
func CanRerun(err error) bool {
	return !IsPartial(err) && (sqlstate.CodeOf(err) == sqlstate.SerializationFailure || NeedsReplan(err) || IsInterrupted(err))
}

type interrupted struct{ error }

// Interrupted marks the error of a stream of rows whose worker was lost before any commit. The
// stream cannot be resumed, but another replica can serve its statement from the start.
func Interrupted(err error) error { return interrupted{err} }

// IsInterrupted reports whether err was marked by Interrupted, and its statement has committed nothing.
func IsInterrupted(err error) bool { return errors.As(err, new(interrupted)) && !IsPartial(err) }

func (e interrupted) Unwrap() error { return e.error }

type ambiguous struct{ error }

// Ambiguous marks the error of a request that may have been applied. One worker
// did not reply, and no retry could confirm the outcome.
func Ambiguous(err error) error { return ambiguous{err} }

// IsAmbiguous reports whether err was marked by Ambiguous.
func IsAmbiguous(err error) bool { return errors.As(err, new(ambiguous)) }

func (e ambiguous) Unwrap() error { return e.error }

type partial struct{ error }

// Partial marks the error of a statement that has committed part of its work.
// Such a statement must not run again. The error keeps its SQLSTATE.
func Partial(err error) error { return partial{err} }

// IsPartial reports whether err was marked by Partial or AfterCommit.
func IsPartial(err error) bool { return errors.As(err, new(partial)) }

func (e partial) Unwrap() error { return e.error }

// AfterCommit marks the failure of a wait that follows a committed change. The
// error keeps its SQLSTATE.
func AfterCommit(err error) error {
	var cause *sqlstate.Error
	if !errors.As(err, &cause) {
		cause = sqlstate.New(sqlstate.CodeOf(err), "%w", err)
	}
	marked := *cause
	marked.Message = "the change is committed, but waiting for it failed: " + cause.Message
	return partial{&marked}
}

// Cause replaces err with the reason why ctx ended, such as a cancel request or a
// timeout. It keeps err if ctx is live, or if err reports a possible or partial
// commit.
func Cause(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	// A worker has the deadline too, and may end a call before the context's timer has fired.
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		<-ctx.Done()
	}
	if ctx.Err() == nil || sqlstate.CodeOf(err) == sqlstate.UnknownTxnOutcome || errors.As(err, new(partial)) {
		return err
	}
	cause := context.Cause(ctx)
	var e *sqlstate.Error
	if errors.As(cause, &e) {
		if located, ok := errors.AsType[*sqlstate.Error](err); ok && located.Where != "" && located.Code == e.Code {
			return err // A routine has added its line to the cause.
		}
		return e
	}
	if errors.Is(cause, context.DeadlineExceeded) {
		return sqlstate.New(sqlstate.QueryCanceled, "the client's deadline passed before the statement ended: %w", cause)
	}
	return fmt.Errorf("the statement was abandoned: %w", sqlstate.New(sqlstate.QueryCanceled, "the client went away: %w", cause))
}
