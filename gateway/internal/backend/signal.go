package backend

import (
	"context"
	"slices"

	"skein/gateway/internal/coordinator"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// ErrTerminated ends the session that pg_terminate_backend names.
var ErrTerminated = sqlstate.New(sqlstate.AdminShutdown, "terminating connection due to administrator command")

// Find returns the session with a process id, on any gateway, or nil.
func (d *Directory) Find(ctx context.Context, pid int32) (*Session, error) {
	if pid <= 0 {
		return nil, nil
	}
	switch all, err := d.survey(ctx, question{Sessions: true, PID: uint32(pid)}); {
	case err != nil:
		return nil, err
	case len(all.Sessions) > 1:
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "sessions of several gateways have the process id %d", pid).
			WithHint("Cancel the statement or the transaction with skein.cancel_query.")
	case len(all.Sessions) == 1:
		return &all.Sessions[0], nil
	case all.partial:
		return nil, errUnanswered(uint32(pid))
	}
	return nil, nil
}

func errUnanswered(pid uint32) error {
	return sqlstate.New(sqlstate.ConnectionFailure, "process %d may belong to a gateway that does not answer", pid).WithHint("Retry in a few seconds.")
}

// Signal cancels the statement of a session, or ends the session and briefly waits for that. It reports whether the
// session is gone.
func (d *Directory) Signal(ctx context.Context, s *Session, terminate bool) (gone bool, _ error) {
	q := question{Sessions: true, PID: s.PID, Cancel: s.Name}
	if terminate {
		q.Cancel, q.Terminate = "", s.Name
	}
	if own := d.find(s.PID); len(own) == 1 && own[0].session.Name == s.Name {
		return len(d.answer(ctx, q).Sessions) == 0, nil
	}
	all, err := d.survey(ctx, q)
	gone = !slices.ContainsFunc(all.Sessions, func(o Session) bool { return o.Name == s.Name })
	if err == nil && gone && all.partial && !all.Terminated {
		err = errUnanswered(s.PID)
	}
	return gone, err
}

// statementCancel asks for the cancel of a statement, on behalf of a user.
type statementCancel struct {
	ID, Account string
	Superuser   bool
}

// CancelStatement asks the other gateways to cancel a statement of the caller, and reports whether one had it.
func (d *Directory) CancelStatement(ctx context.Context, id string) (bool, error) {
	if !d.cfg.Cluster.Current().Open(compat.QueryCache) {
		return false, nil
	}
	who := d.cfg.Cluster.Signer.Caller(ctx)
	others, partial, err := d.peers.ask(ctx, question{Statement: &statementCancel{id, who.Account(), who.Superuser}})
	for _, r := range others {
		switch {
		case r.Cancelled:
			return true, nil
		case r.Refused:
			return false, coordinator.ForeignStatement(id)
		}
	}
	if partial {
		Warn(ctx, "a gateway or a worker has not answered, so the statement may still be running")
	}
	return false, err
}

// obey does what a question demands of the session, and reports whether that has ended it.
func (b *Backend) obey(ctx context.Context, q question) (gone bool) {
	switch b.session.Name {
	case q.Cancel:
		b.Cancel()
	case q.Terminate:
		b.Terminate(ErrTerminated)
		select {
		case <-b.gone:
			return true
		case <-ctx.Done():
		}
	}
	return false
}
