package sessionctx

import (
	"context"

	"skein/gateway/internal/txn"
)

// TransactionNumber returns the number of the call's transaction. Outside a transaction, it takes a new number.
func (m *Manager) TransactionNumber(ctx context.Context, tx *txn.Transaction) (uint64, error) {
	switch t, err := m.Transaction(ctx, tx); {
	case err != nil:
		return 0, err
	case t != nil:
		return t.Number(ctx)
	}
	return m.cluster.NumberTransaction(ctx)
}
