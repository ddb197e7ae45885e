// Package stmtstate defines the state of one statement. The gateway passes it as an argument, usually inside a
// txn.Env, or stores it in an object that lives no longer than the statement.
package stmtstate

import (
	"context"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/gateway/internal/admission"
	"skein/gateway/session"
	"skein/internal/base/cpusched"
	"skein/internal/base/fairshare"
	"skein/internal/base/rules"
	"skein/sql/bind"
	"skein/sqlstate"
)

// State is passed by value, so a callee can change its copy for a part of the statement. A nested
// statement starts with a copy of the outer statement's state.
type State struct {
	// ID is the statement's id in the coordinator's registry. It is empty until the statement runs.
	ID string
	// PID is the process id of its session, or 0.
	PID uint32
	// Settings are the session's settings at the start of the statement, or nil.
	Settings *session.Settings
	// Rules says which of the planner's optional rewrites are enabled.
	Rules rules.Switches
	// User is the one on whose share of the CPU, of admission and of memory the statement draws.
	User fairshare.User
	// LockTimeout bounds each wait for a lock. 0 is no limit.
	LockTimeout time.Duration
	// TransactionTime is the value of now(). If it is zero, now() is the start of the statement.
	TransactionTime time.Time
	// StatementTime is the start of a write, on which its values, defaults and checks must agree. If it is zero, each
	// of them reads the clock.
	StatementTime time.Time
	// RoutineTime is the start of the client's statement, for the statements of its routines. It is zero for any other.
	RoutineTime time.Time
	// Writes makes the statement fail if the meta group has no quorum, instead of using cached metadata.
	Writes bool
	// Slot counts the statement against max_concurrent_queries. It is nil for a statement that is exempt.
	Slot *admission.Slot
	// Plans is nil until the statement runs.
	Plans *Plans
}

// None is the state of background work, and of a call whose statement has not started.
var None State

// Plans tracks those of a statement's distributed plans that are admitted.
type Plans struct {
	Admitted  atomic.Int32
	Outermost atomic.Pointer[admission.Permit]
}

// Running reports whether the statement has started.
func (s State) Running() bool { return s.ID != "" }

// QueryMemory returns the bytes that the session lets the statement use on each node, or 0 for the node's own limit.
func (s State) QueryMemory() int64 {
	if s.Settings == nil {
		return 0
	}
	return s.Settings.QueryMemory
}

// UsesQueryCache reports whether the session lets the statement use the workers' query caches.
func (s State) UsesQueryCache() bool { return s.Settings != nil && !s.Settings.NoQueryCache }

// WithRules returns a copy with other switches.
func (s State) WithRules(switches rules.Switches) State {
	s.Rules = switches
	return s
}

// Context returns the context for a call of the binder or the planner. Their released functions
// have no parameters for the rules and the times.
func (s State) Context(ctx context.Context) context.Context {
	if !s.TransactionTime.IsZero() {
		ctx = bind.WithTransactionTime(ctx, s.TransactionTime)
	}
	if !s.StatementTime.IsZero() {
		ctx = bind.WithStatementTime(ctx, s.StatementTime)
	}
	if !s.RoutineTime.IsZero() {
		ctx = bind.WithRoutineTime(ctx, s.RoutineTime)
	}
	return rules.With(ctx, s.Rules)
}

// CheckLockTimeout fails if the statement has waited longer than LockTimeout for a locked table.
func (s State) CheckLockTimeout(locked *catalog.Table, waited time.Duration) error {
	if s.LockTimeout > 0 && waited > s.LockTimeout {
		return sqlstate.New(sqlstate.LockNotAvailable, "table %s stayed locked for longer than the lock timeout of %s", locked.QualifiedName(), s.LockTimeout)
	}
	return nil
}

// NewTask returns a task of the CPU scheduler for work that the statement does outside its plans.
func (s State) NewTask() *cpusched.Task { return cpusched.NewTask(cpusched.Priority{User: s.User}) }
