package sessionctx

import (
	"context"

	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/metastore"
)

// Transaction returns tx, or else the transaction of the call's session, or nil. tx is the transaction that the call
// names or that its statement runs in, or nil. The other methods of Manager treat their tx in the same way.
func (m *Manager) Transaction(ctx context.Context, tx *txn.Transaction) (*txn.Transaction, error) {
	found, err := m.Session(ctx)
	return TransactionOf(tx, found), err
}

// TransactionOf is Transaction for a call whose session is known. The session may be nil.
func TransactionOf(tx *txn.Transaction, s *session.Session) *txn.Transaction {
	if tx == nil && s != nil {
		tx, _ = s.Transaction().(*txn.Transaction)
	}
	return tx
}

// Catalog returns metadata as the call sees it, with the changes of its transaction.
func (m *Manager) Catalog(ctx context.Context, tx *txn.Transaction, meta *metastore.MetaSnapshot) *metastore.MetaSnapshot {
	t, _ := m.Transaction(ctx, tx) // An earlier lookup has reported an ended session.
	preview, _ := t.Preview()
	return preview.Apply(meta)
}

// Join makes a session's statements run in a transaction.
func (m *Manager) Join(s *session.Session, t *txn.Transaction) {
	if old, ok := s.Transaction().(*txn.Transaction); ok {
		old.SetAttached(false)
	}
	t.SetAttached(true)
	s.SetTransaction(t)
}
