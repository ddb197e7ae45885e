package sessionctx

import (
	"context"
	"strings"

	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/base/compat"
)

// checkIsolationGate refuses SERIALIZABLE as a session's default while its gate is closed. The session may move to a gateway
// that does not know the level.
func (m *Manager) checkIsolationGate(ctx context.Context, setting string, values ...string) error {
	asksForIt := strings.EqualFold(setting, "default_transaction_isolation") && strings.EqualFold(strings.Join(values, ", "), session.Serializable)
	if !asksForIt || m.cluster.Current().Meta.Compatibility.Open(compat.Serializable) {
		return nil
	}
	if _, err := m.cluster.Fresh(ctx); err != nil { // A gateway that has just started has no metadata yet.
		return err
	}
	return txn.RequireSerializable(m.cluster)
}
