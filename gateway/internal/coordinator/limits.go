package coordinator

import (
	"context"
	"errors"
	"time"

	"skein/gateway/session"
	"skein/internal/exec/mem"
	"skein/sqlstate"
)

const raiseLimit = "A superuser can change the limit with ALTER ROLE."

// userLimits are those of the user who runs the statement of ctx.
func userLimits(ctx context.Context) *session.Limits {
	var settings *session.Settings
	if r := runningIn(ctx); r != nil {
		settings = r.settings
	}
	return settings.UserLimits()
}

// InSlot runs f once the user's max_concurrent_queries admits the statement of ctx.
func (c *Coordinator) InSlot(ctx context.Context, f func(context.Context) error) error {
	ctx, release, err := c.cfg.Ledger.Users.Admit(ctx, runningIn(ctx).User, userLimits(ctx).Queries)
	if err != nil {
		return err
	}
	defer release()
	return f(ctx)
}

// TimedOut is the error of a statement that has run for longer than its settings allow.
func TimedOut(settings *session.Settings) *sqlstate.Error {
	if limit := settings.UserLimits().Timeout; time.Duration(limit.Value) == settings.Timeout {
		return sqlstate.New(sqlstate.QueryCanceled, "the statement ran longer than the limit %s", limit).WithHint(raiseLimit)
	}
	return sqlstate.New(sqlstate.QueryCanceled, "the statement ran longer than the statement timeout of %s", settings.Timeout)
}

// NameLimit rewords the error of a statement that has run into a limit of its user. Workers
// know the values, but not the roles that they come from.
func NameLimit(limits *session.Limits, err error) error {
	if err == nil {
		return nil
	}
	cause, ok := errors.AsType[*sqlstate.Error](err)
	switch {
	case ok && mem.ExceedsQueryMemory(cause, limits.Memory.Value):
		return sqlstate.New(sqlstate.OutOfMemory, "the query needs more memory than the limit %s", limits.Memory).
			WithDetail("%s.", cause.Message).WithHint("Make the query keep fewer rows. " + raiseLimit)
	case ok && mem.ExceedsQuerySpill(cause, limits.Spill.Value):
		return sqlstate.New(sqlstate.TooManyRequests, "the query spills more than the limit %s", limits.Spill).
			WithDetail("%s.", cause.Message).WithHint("Make the query keep fewer rows. " + raiseLimit)
	}
	return err
}
