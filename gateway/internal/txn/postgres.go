package txn

import (
	"time"

	"skein/gateway/internal/stmtstate"
)

// postgresRules is the state of a transaction that follows PostgreSQL's rules. The transaction's mutex guards it.
type postgresRules struct {
	now      time.Time // the value of now(); zero under Skein's rules
	implicit bool      // the request ends the transaction, because no BEGIN has run
	failed   error     // of a statement after the last savepoint, until ROLLBACK TO
}

// FollowPostgreSQL gives a new transaction PostgreSQL's rules: now() is constant, a rollback undoes SET, and
// StatementFailed takes effect.
func (t *Transaction) FollowPostgreSQL() {
	now := t.manager.cluster.Clock.Present()
	t.mu.do(func() { t.postgres.now = now })
}

// FollowsPostgreSQL reports whether FollowPostgreSQL was called. T may be nil.
func (t *Transaction) FollowsPostgreSQL() bool { return !t.rules().now.IsZero() }

func (t *Transaction) rules() (r postgresRules) {
	if t != nil {
		t.mu.do(func() { r = t.postgres })
	}
	return r
}

// WithClock sets the transaction time of a statement, if the transaction follows PostgreSQL's rules. t may be nil.
func (t *Transaction) WithClock(state stmtstate.State) stmtstate.State {
	if now := t.rules().now; !now.IsZero() {
		state.TransactionTime = now
	}
	return state
}

// SetImplicit says whether the transaction is an implicit block.
func (t *Transaction) SetImplicit(implicit bool) { t.mu.do(func() { t.postgres.implicit = implicit }) }

// IsImplicit reports whether the transaction is an implicit block. T may be nil.
func (t *Transaction) IsImplicit() bool { return t.rules().implicit }

// StatementFailed makes a transaction that follows PostgreSQL's rules refuse statements until it rolls back, maybe
// to a savepoint. It frees the locks since the last savepoint at once. T may be nil.
func (t *Transaction) StatementFailed(cause error) {
	if !t.FollowsPostgreSQL() {
		return
	}
	first := false
	t.mu.do(func() {
		if first = t.failure == nil && t.postgres.failed == nil && !t.ended; first {
			t.postgres.failed = cause
		}
	})
	if !first {
		return
	}
	t.statementLock <- struct{}{}
	defer func() { <-t.statementLock }()
	if at := len(t.levels) - 1; at == 0 {
		t.discard()
	} else {
		t.rollbackTo(at)
		t.mu.do(func() { t.writtenVersions.note(t.Writes.layers, t.Catalog.preview) })
	}
}

// Refusal returns the error that any statement would get, or nil. T may be nil.
func (t *Transaction) Refusal() (err error) {
	if t != nil {
		t.mu.do(func() { err = t.usable() })
	}
	return err
}

// Failure returns why the transaction cannot commit, or nil, and whether that error has been reported to the client.
func (t *Transaction) Failure() (reported bool, cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.postgres.failed != nil {
		return true, t.postgres.failed
	}
	return t.reported, t.failure
}

// Recover runs rollBack, a ROLLBACK TO, in a transaction whose statement may have failed. An error that has aborted
// the whole transaction is returned again, so that a client which wraps statements in savepoints still sees its code.
func (t *Transaction) Recover(rollBack func() error) (err error) {
	var failed error
	t.mu.do(func() {
		if t.failure != nil && !t.postgres.now.IsZero() {
			err, t.reported = t.failure, true
		} else {
			failed, t.postgres.failed = t.postgres.failed, nil
		}
	})
	if err != nil {
		return err
	}
	if err = rollBack(); err != nil {
		t.mu.do(func() { t.postgres.failed = failed })
	}
	return err
}
