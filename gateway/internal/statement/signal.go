package statement

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/backend"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func (s *sessionCalls) Signal(ctx context.Context, pid int32, terminate bool, waitMillis int64) (bool, error) {
	function := "pg_cancel_backend"
	if terminate {
		function = "pg_terminate_backend"
	}
	if waitMillis < 0 {
		return false, sqlstate.New(sqlstate.NumericOutOfRange, "the timeout of %s must not be negative", function)
	}
	if err := s.checkOnce(function, ""); err != nil {
		return false, err
	}
	target, err := s.e.backends.Find(ctx, pid)
	if err != nil {
		return false, err
	}
	if target == nil {
		backend.Warn(ctx, fmt.Sprintf("PID %d is not a PostgreSQL backend process", pid))
		return false, nil
	}
	if err := s.maySignal(ctx, target, terminate); err != nil {
		return false, err
	}
	s.lasting.Store(true)
	s.e.record(ctx, s.tx, audit.Call, s.e.state.ID, fmt.Sprintf("SELECT %s(%d)", function, pid), nil)
	for began := time.Now(); ; {
		gone, err := s.e.backends.Signal(ctx, target, terminate)
		if err = cmp.Or(context.Cause(ctx), err); err != nil || gone || waitMillis == 0 {
			return err == nil, err
		}
		if time.Since(began).Milliseconds() >= waitMillis {
			backend.Warn(ctx, fmt.Sprintf("the session with PID %d has not ended within %d milliseconds", pid, waitMillis))
			return false, nil
		}
	}
}

// maySignal requires the privileges of the target's login role, or of pg_signal_backend. Only a superuser may signal a superuser.
func (s *sessionCalls) maySignal(ctx context.Context, target *backend.Session, terminate bool) error {
	access, err := s.sessions.Access(ctx, s.e.env(s.tx))
	if err != nil || access.Superuser {
		return err
	}
	what := "cancel query"
	if terminate {
		what = "terminate process"
	}
	denied := sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to %s", what)
	switch user, _ := s.e.cluster.Current().Meta.User(target.User); {
	case target.Superuser || user.Superuser:
		return denied.WithHint("Only a superuser may signal the session of a superuser.")
	case access.Is(privilege.SignalBackend):
	case !access.Is(target.User) || user.ID != target.UserID: // A dropped user may have had the same name.
		return denied.WithHint("A superuser may, or a role with the privileges of %q or %s.", target.User, privilege.SignalBackend)
	}
	return nil
}

// BlockingPIDs asks the gateways once for all rows of the statement.
func (s *sessionCalls) BlockingPIDs(ctx context.Context, pid int32) (_ []uint32, err error) {
	s.calling.Lock()
	defer s.calling.Unlock()
	if s.waits == nil {
		s.waits, err = s.e.backends.Waits(ctx)
		if err != nil {
			return nil, err
		}
	}
	return s.waits.Blocking(uint32(pid)), nil
}
