package pgserver

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/sqlstate"
)

// PostgreSQL's clients decide by the SQLSTATE whether to repeat a request or to discard its data. They read class 08 as
// a fault of their own connection, and some never retry it. Inside Skein, 08006 means that another node cannot serve.
// This file translates such codes, at the last step before the client. Logs, metrics and the history keep the original.

// clientError returns the error that a client gets for err. committed is the part of its request that may have committed.
func clientError(err error, committed effects.Extent) *sqlstate.Error {
	e := withCode(err)
	code := e.Code
	if isOutage(err) {
		code = sqlstate.CannotConnectNow
	}
	switch {
	case committed == effects.CurrentStatement && (isRetriedFault(code) || impliesRollback(code)):
		return recoded(e, sqlstate.UnknownTxnOutcome).WithHint("The statement may have committed. Check that before you repeat it.")
	case committed == effects.EarlierStatement && isRetriedFault(code):
		return recoded(e, sqlstate.UnknownTxnOutcome).WithHint("Earlier statements of the request have committed. Do not repeat them.")
	case code != e.Code:
		return recoded(e, code)
	}
	return e
}

// withCode returns the error with a SQLSTATE in err's chain, or else makes one.
func withCode(err error) *sqlstate.Error {
	if e, ok := errors.AsType[*sqlstate.Error](err); ok {
		return e
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return sqlstate.New(sqlstate.QueryCanceled, "%w", err)
	}
	return sqlstate.New(sqlstate.InternalError, "%w", err)
}

// recoded returns a copy of an error with another code. Its detail names the original one, by which an operator finds it.
func recoded(e *sqlstate.Error, code sqlstate.Code) *sqlstate.Error {
	out := *e
	out.Code = code
	out.Detail = strings.TrimSpace(fmt.Sprintf("%s\nThe original SQLSTATE is %s.", e.Detail, e.Code))
	return &out
}

// isOutage reports whether an error means that a part of the cluster is temporarily unavailable.
func isOutage(err error) bool {
	switch sqlstate.CodeOf(err) {
	case sqlstate.ConnectionFailure:
		return true
	case sqlstate.QueryCanceled, sqlstate.InternalError:
		// A statement's own timeout has no such cause, so this is the deadline of a call between nodes.
		return errors.Is(err, context.DeadlineExceeded) || isUnserved(err)
	case sqlstate.UndefinedObject: // A worker that has restarted does not know the query.
		return isUnserved(err)
	case sqlstate.SerializationFailure:
		return errors.As(err, new(failedCopy)) && !isConflict(err)
	}
	return false
}

// isUnserved reports whether a worker could not run a request that another attempt could complete unchanged.
func isUnserved(err error) bool { return retry.IsTransient(err) && !retry.NeedsReplan(err) }

// failedCopy marks an error of COPY FROM STDIN. In PostgreSQL, no fault makes that statement fail with 40001, so loaders
// discard their rows after that code. In Skein, the workers abort a write that an outage has stalled.
type failedCopy struct{ error }

func (e failedCopy) Unwrap() error { return e.error }

// isConflict reports whether another session has caused an error 40001, by a change of rows or of a definition.
func isConflict(err error) bool {
	reason := sqlstate.ReasonOf(err)
	return reason == sqlstate.ConcurrentChange || reason == sqlstate.HeldKey || txn.IsConflict(err) || retry.NeedsReplan(err)
}

// isRetriedFault reports whether clients repeat a whole request after a code, because the server is down or overloaded.
func isRetriedFault(code sqlstate.Code) bool {
	return strings.HasPrefix(string(code), "53") || strings.HasPrefix(string(code), "57P")
}

// impliesRollback reports whether a code tells a client that its statement had no effect, and may succeed later.
func impliesRollback(code sqlstate.Code) bool {
	switch code {
	case sqlstate.SerializationFailure, sqlstate.Deadlock, sqlstate.LockNotAvailable, sqlstate.QueryCanceled:
		return true
	}
	return false
}

// sessionRefusal returns the error for a session that could not be opened. A full PostgreSQL server answers 53300.
func sessionRefusal(err error) error {
	if sqlstate.CodeOf(err) == sqlstate.TooManyRequests {
		return recoded(withCode(err), sqlstate.TooManyConnections)
	}
	return err
}
