package coordinator

import (
	"context"
	"errors"
	"time"

	"skein/gateway/internal/admission"
	"skein/gateway/session"
	"skein/internal/exec/mem"
	"skein/sqlstate"
)

const raiseLimit = "A superuser can change the limit with ALTER ROLE."

// AcquireSlot waits until the max_concurrent_queries of a user admits another statement.
func (c *Coordinator) AcquireSlot(ctx context.Context, user string, limits *session.Limits) (*admission.Slot, error) {
	return c.cfg.Ledger.Users.Admit(ctx, user, limits.Queries)
}

// TimedOut is the error of a statement that has run for longer than its settings allow.
func TimedOut(settings *session.Settings) *sqlstate.Error {
	if limit := settings.UserLimits().Timeout; time.Duration(limit.Value) == settings.Timeout {
		return sqlstate.New(sqlstate.QueryCanceled, "the statement ran longer than the limit %s", limit).WithHint(raiseLimit)
	}
	return sqlstate.New(sqlstate.QueryCanceled, "the statement ran longer than the statement timeout of %s", settings.Timeout)
}

// NameLimit rewords the error of a statement that exceeded a limit of its user, so that it names the limit. Workers
// receive only the value of a limit, not the role that sets it.
func NameLimit(limits *session.Limits, err error) error {
	if err == nil {
		return nil
	}
	cause, ok := errors.AsType[*sqlstate.Error](err)
	switch {
	case ok && cause.Reason == sqlstate.QueryScan:
		return sqlstate.New(cause.Code, "the statement scans more than the limit %s", limits.Scan).Because(cause.Reason, sqlstate.Object{}).
			WithHint("Select fewer columns, or filter on the primary key, the sort key or the time, so that the scan skips rows. " + raiseLimit)
	case ok && cause.Reason == sqlstate.QueryFetch:
		return sqlstate.New(cause.Code, "the statement fetches more from the bucket than the limit %s", limits.Fetch).Because(cause.Reason, sqlstate.Object{}).
			WithHint("Select fewer columns, or a shorter period of the cold rows. " + raiseLimit)
	case ok && mem.ExceedsQueryMemory(cause, limits.Memory.Value):
		return sqlstate.New(sqlstate.OutOfMemory, "the query needs more memory than the limit %s", limits.Memory).
			WithDetail("%s.", cause.Message).WithHint("Make the query keep fewer rows. " + raiseLimit)
	case ok && mem.ExceedsUserMemory(cause, limits.TotalMemory.Value):
		return sqlstate.New(sqlstate.OutOfMemory, "the queries of the user need more memory than the limit %s", limits.TotalMemory).
			WithDetail("%s.", cause.Message).WithHint("Run fewer queries at once, or make them keep fewer rows. " + raiseLimit)
	case ok && mem.ExceedsQuerySpill(cause, limits.Spill.Value):
		return sqlstate.New(sqlstate.TooManyRequests, "the query spills more than the limit %s", limits.Spill).
			WithDetail("%s.", cause.Message).WithHint("Make the query keep fewer rows. " + raiseLimit)
	}
	return err
}
