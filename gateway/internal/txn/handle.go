package txn

import (
	"context"

	"skein/sqlstate"
)

// SetHandle sets the name by which Flight SQL commands find the transaction until it ends.
func (t *Transaction) SetHandle(handle string) {
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	t.handle, t.manager.handles[handle] = handle, t
}

// TakeHandle removes the transaction's handle and returns it, or "" if there is none.
func (t *Transaction) TakeHandle() (handle string) {
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	delete(t.manager.handles, t.handle)
	handle, t.handle = t.handle, ""
	return handle
}

// Find returns the caller's open transaction that has a handle.
func (m *Manager) Find(ctx context.Context, handle string) (*Transaction, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.handles[handle]; t != nil && t.user.Account() == m.cluster.Signer.Caller(ctx).Account() {
		t.Client.Seen(ctx)
		return t, nil
	}
	return nil, sqlstate.New(sqlstate.NoActiveTransaction, "the transaction is not open on this gateway").
		WithDetail("It has ended, or it began on another gateway or before a restart.").WithHint("Roll back, and run the transaction again.")
}
