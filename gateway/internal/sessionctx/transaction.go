package sessionctx

import (
	"context"

	"skein/consensus"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
)

// Transaction returns the transaction that the call names, or else that of its session, or nil.
func (m *Manager) Transaction(ctx context.Context) (*txn.Transaction, error) {
	found, err := m.Session(ctx)
	return TransactionOf(ctx, found), err
}

// TransactionOf is Transaction for a call whose session is known. The session may be nil.
func TransactionOf(ctx context.Context, s *session.Session) *txn.Transaction {
	t := txn.From(ctx)
	if t == nil && s != nil {
		t, _ = s.Transaction().(*txn.Transaction)
	}
	return t
}

// Catalog returns metadata as the call sees it, with the changes of its transaction.
func (m *Manager) Catalog(ctx context.Context, meta *consensus.MetaSnapshot) *consensus.MetaSnapshot {
	t, _ := m.Transaction(ctx) // The call has reported an ended session already.
	preview, _ := t.Preview()
	return preview.Apply(meta)
}
