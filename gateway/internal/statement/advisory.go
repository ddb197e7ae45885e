package statement

import (
	"context"
	"sync"
	"sync/atomic"

	"skein/gateway/internal/advisorylock"
	"skein/gateway/internal/backend"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/exec/scalar/sessionfn"
	"skein/internal/metastore/advisory"
	"skein/sqlstate"
)

// sessionCalls is the sessionfn.Backends and the cluster.Fence of one statement.
type sessionCalls struct {
	statementSettings
	e       *Executor
	tx      *txn.Transaction                // or nil
	backend atomic.Pointer[backend.Backend] // nil without a session

	// A retry cannot undo signals, or locks of session level. lasting says that there was such a call, failed that a
	// query has failed since, and repeated that another has started after that.
	lasting, failed, repeated atomic.Bool

	calling  sync.Mutex               // makes the calls take turns, and guards the rest
	releases []func() <-chan struct{} // of the locks that end with the statement, for lack of a transaction
	waits    *backend.Waits
	kept     bool   // the client will learn of the loss of its session
	idle     func() // lets a session that the statement has opened expire, or is nil
}

var _ sessionfn.Backends = (*sessionCalls)(nil)

// enter counts the statement as running in a session, which may be nil.
func (s *sessionCalls) enter(ctx context.Context, in *session.Session) error {
	if in == nil {
		return nil
	}
	b, err := s.e.backends.Of(ctx, in)
	if err == nil {
		err = b.Enter(s.e.state.ID)
	}
	if err == nil {
		s.backend.Store(b)
	}
	return err
}

// leave ends the statement, after its commit if it has one.
func (s *sessionCalls) leave() {
	s.calling.Lock()
	defer s.calling.Unlock()
	var released []<-chan struct{}
	for _, release := range s.releases {
		released = append(released, release())
	}
	for _, done := range released {
		<-done
	}
	if b := s.backend.Load(); b != nil {
		b.Leave(s.e.state.ID)
	}
	if s.idle != nil {
		s.idle()
	}
}

func (s *sessionCalls) pid() uint32 {
	if b := s.backend.Load(); b != nil {
		return b.PID
	}
	return 0
}

func (s *sessionCalls) Active() bool {
	b := s.backend.Load()
	return b != nil && b.Locks.Active()
}

func (s *sessionCalls) Token() string { return s.backend.Load().Locks.Token() }

func (s *sessionCalls) Confirm(ctx context.Context) error { return s.backend.Load().Locks.Confirm(ctx) }

// Mark implements sessionfn.Repeater.
func (s *sessionCalls) Mark() (rewind func()) {
	s.repeated.Store(s.failed.Load())
	settings := s.statementSettings.Mark()
	return func() {
		settings()
		s.failed.Store(s.lasting.Load())
	}
}

// checkRetry fails if a retry would count a lock twice.
func (s *sessionCalls) checkRetry() error {
	if !s.repeated.Load() {
		return nil
	}
	return sqlstate.New(sqlstate.SerializationFailure, "the query was interrupted after it had changed advisory locks or signalled a session").
		WithHint("Check pg_locks or pg_stat_activity before you repeat it.")
}

// checkOnce refuses an effect in a statement that runs again after a conflict.
func (s *sessionCalls) checkOnce(what, hint string) error {
	if s.e.state.Writes {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported in a statement that writes or locks rows", what).
			WithHint("Such a statement may run several times. Call the function in a SELECT of its own%s.", hint)
	}
	return s.checkRetry()
}

func (s *sessionCalls) Advisory(ctx context.Context, call sessionfn.LockCall) (done bool, err error) {
	s.calling.Lock()
	defer s.calling.Unlock()
	lock := advisory.Lock{Key: advisory.Key{Value: call.Key, Pair: call.Pair}, Shared: call.Shared}
	if call.Transaction {
		return s.acquire(ctx, lock, call)
	}
	if err := s.checkOnce("an advisory lock of session level", ", or take a lock of transaction level"); err != nil {
		return false, err
	}
	if !call.Unlock {
		done, err = s.acquire(ctx, lock, call)
	} else if b := s.backend.Load(); b != nil {
		done, err = b.Locks.Unlock(ctx, lock)
	}
	if done {
		s.lasting.Store(true)
	} else if call.Unlock && err == nil {
		backend.Warn(ctx, "you don't own a lock of type "+backend.ModeName(call.Shared))
	}
	return done, err
}

func (s *sessionCalls) acquire(ctx context.Context, lock advisory.Lock, call sessionfn.LockCall) (bool, error) {
	if !s.kept {
		in, err := s.sessions.Require(ctx, "an advisory lock")
		if err == nil && s.backend.Load() == nil {
			s.idle, err = s.sessions.Begin(in), s.enter(ctx, in)
		}
		s.kept = err == nil
		if err != nil {
			return false, err
		}
	}
	r := advisorylock.Request{
		Lock: lock, Wait: !call.Try, Timeout: s.e.state.LockTimeout,
		Park: func() func() error { return s.e.coordinator.Park(ctx, s.e.state) }, // The holder may need these resources to finish.
	}
	if call.Transaction {
		r.Scope = s
		if s.tx != nil {
			r.Scope = s.tx
		}
	}
	taken, release, err := s.backend.Load().Locks.Acquire(ctx, r)
	switch {
	case release == nil:
	case s.tx != nil:
		err = s.tx.Advisory.Add(release)
	default:
		s.releases = append(s.releases, release)
	}
	return taken, err
}

func (s *sessionCalls) UnlockAll(ctx context.Context) error {
	b := s.backend.Load()
	if b == nil {
		return nil
	}
	if holds, _ := b.Locks.State(); !holds {
		return nil
	}
	if err := s.checkOnce("pg_advisory_unlock_all", ""); err != nil {
		return err
	}
	s.lasting.Store(true)
	return b.Locks.UnlockAll(ctx)
}
