package sessionctx

import (
	"context"
	"errors"

	"skein/gateway/internal/constraint"
	"skein/gateway/internal/txn"
	"skein/sqlstate"
)

// Redact is constraint.Redact for the caller's role. The error may be nil.
func (m *Manager) Redact(ctx context.Context, tx *txn.Transaction, err error, written ...constraint.Written) error {
	if len(written) == 0 || !constraint.QuotesValues(err) {
		return err
	}
	snap := m.cluster.Current()
	in, unknown := m.CachedScope(ctx, tx)
	if unknown != nil {
		cause, _ := errors.AsType[*sqlstate.Error](err)
		return constraint.WithoutValues(cause, "the session has ended")
	}
	return constraint.Redact(err, in.Catalog(snap), in.Access(snap), written...)
}
