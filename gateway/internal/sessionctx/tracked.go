package sessionctx

import (
	"context"
	"errors"

	"skein/gateway/internal/caller"
	"skein/gateway/internal/sessiontrack"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/session"
	"skein/sqlstate"
)

// tracked returns the Call of a Flight client that has a token, and otherwise nil.
func (m *Manager) tracked(ctx context.Context) *sessiontrack.Call {
	from, isCall := caller.Of(ctx).(caller.Call)
	if !isCall {
		return nil
	}
	token, ok := from.Token(ctx)
	if !ok {
		return nil
	}
	return m.tracker.Call(ctx, from, token, m.cluster.Signer.Caller(ctx).Account())
}

// NoteConnection keeps the session of a client that has reconnected, in a call that may not ask for that session.
func (m *Manager) NoteConnection(ctx context.Context) {
	if id := m.ClientID(ctx); id != "" {
		m.tracker.Seen(ctx, id, m.cluster.Signer.Caller(ctx).Account())
	}
}

// Disconnected returns the number of Flight clients that hold locks, and have yet to reconnect.
func (m *Manager) Disconnected() int { return m.tracker.Disconnected() + m.txns.Disconnected() }

// Hurry is sessiontrack.Call.Hurry.
func (m *Manager) Hurry(ctx context.Context) {
	if call := m.tracked(ctx); call != nil {
		call.Hurry()
	}
}

// PostponeLoss is sessiontrack.Call.PostponeLoss.
func (m *Manager) PostponeLoss(ctx context.Context) error {
	if call := m.tracked(ctx); call != nil {
		return call.PostponeLoss(ctx)
	}
	return nil
}

// ConfirmWrite must precede a write. If the call began without a quorum, it waits for one and checks the session again.
func (m *Manager) ConfirmWrite(ctx context.Context) error {
	call := m.tracked(ctx)
	if call == nil || !call.Unconfirmed() {
		return nil
	}
	if err := m.cluster.Lease.Confirm(ctx, stmtstate.State{Writes: true}); err != nil {
		return err
	}
	err := call.Refresh(ctx)
	if errors.Is(err, sessiontrack.ErrNoQuorum) {
		return sqlstate.New(sqlstate.ConnectionFailure, "the write is refused, because its session cannot be confirmed: %v", err).
			WithHint("Nothing was stored. Check the workers, and run the statement again.")
	}
	return err
}

// ConfirmMoved is ConfirmWrite for a statement that needs no quorum itself, unless its session may be on another gateway.
func (m *Manager) ConfirmMoved(ctx context.Context) error {
	if call := m.tracked(ctx); call != nil && call.MayHaveStateElsewhere() {
		return m.ConfirmWrite(ctx)
	}
	return nil
}

// ConfirmDrawn must precede currval. It forgets the session's values if the client has since been at another gateway.
func (m *Manager) ConfirmDrawn(ctx context.Context) error {
	if call := m.tracked(ctx); call != nil && !call.Unconfirmed() {
		if err := call.Refresh(ctx); !errors.Is(err, sessiontrack.ErrNoQuorum) {
			return err
		}
	}
	return nil
}

// trackedSessions implements sessiontrack.Sessions.
type trackedSessions struct{ m *Manager }

func (t trackedSessions) Find(id, user string) *session.Session {
	return t.m.store.Find(session.Token{ID: id}, user)
}

// Open also makes the session end with the caller's lease.
func (t trackedSessions) Open(ctx context.Context, id string) (*session.Session, error) {
	opened, err := t.m.store.Open(session.Token{ID: id}, t.m.cluster.Signer.Caller(ctx).Account())
	if lease := caller.LocalOf(ctx).Lease; err == nil && lease != nil {
		lease.Hold(opened, func() { t.m.store.Close(opened) })
	}
	return opened, err
}

func (t trackedSessions) StateOf(s *session.Session) sessiontrack.State {
	return sessiontrack.State{
		Objects:     s.Customized() || t.m.hasTemporaryObjects(s) || t.m.holdsLocks(s),
		Transaction: s.Transaction() != nil,
	}
}

func (t trackedSessions) HoldingOf(s *session.Session) sessiontrack.Holding {
	switch open := TransactionOf(nil, s); {
	case open != nil && open.Client.Status().Present():
		return sessiontrack.HoldsShared
	case open != nil && open.HoldsLocks(), t.m.holdsLocks(s):
		return sessiontrack.HoldsLocks
	case open != nil, t.m.hasTemporaryObjects(s), len(s.Cursors()) > 0:
		return sessiontrack.HoldsObjects
	}
	return sessiontrack.HoldsNothing
}

func (t trackedSessions) Suspend(s *session.Session) { t.m.store.Suspend(s) }

func (t trackedSessions) Close(s *session.Session) {
	open := TransactionOf(nil, s)
	if t.m.store.Close(s); open != nil {
		open.Rollback()
	}
}

func (t trackedSessions) Abort(ctx context.Context, s *session.Session, cause error) (err error) {
	open := TransactionOf(nil, s)
	if open == nil {
		if open, err = t.m.txns.Start(ctx); err != nil {
			return err
		}
	}
	open.Fail(cause)
	s.Keep()
	t.m.Join(s, open)
	return nil
}

func (t trackedSessions) LossError(lost sessiontrack.State) error {
	if lost.Transaction {
		return sqlstate.New(sqlstate.SessionExpired, "the session has ended, and its transaction is lost").
			WithDetail("It was disconnected, or idle for longer than %s, its gateway has restarted, or this is another gateway.",
				t.m.idle).
			WithHint("Roll back, restore the settings and temporary tables, and run the transaction again.")
	}
	return sqlstate.New(sqlstate.SessionExpired,
		"the session has ended: it was closed, disconnected, idle for longer than %s, or of another gateway or one that has restarted", t.m.idle).
		WithHint("Its settings and temporary tables are gone with its advisory locks, and the next statement begins a new session. " +
			"A proxy must send all calls of a connection to one gateway.")
}
