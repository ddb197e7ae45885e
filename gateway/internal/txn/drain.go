package txn

import (
	"context"
	"slices"
	"time"

	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

const (
	// unusedPatience is for how long Drain expects the first statement of a transaction. A driver
	// without autocommit always has one open.
	unusedPatience = time.Second
	drainPoll      = 10 * time.Millisecond
)

// Drain makes Stopping fail. It returns when the clients' transactions have ended, or ctx does.
func (m *Manager) Drain(ctx context.Context) {
	m.draining.Store(true)
	for ctx.Err() == nil && slices.ContainsFunc(m.transactions(), (*Transaction).worthWaiting) {
		retry.Sleep(ctx, drainPoll)
	}
}

// Stopping returns the refusal of a client's new transaction once Drain was called, and nil before.
func (m *Manager) Stopping() error {
	if !m.draining.Load() {
		return nil
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "the gateway is stopping, and begins no transaction").
		WithHint("Connect to another gateway, and run the transaction there.")
}

// worthWaiting reports whether a client has the transaction, and would lose work with it.
func (t *Transaction) worthWaiting() bool {
	t.manager.mu.Lock()
	named := t.handle != ""
	t.manager.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	used := t.snapshot != 0 || t.running > 0 || t.written > 0 || t.preview != nil
	return (named || t.attached) && t.failure == nil && (used || time.Since(t.idleSince) < unusedPatience)
}
