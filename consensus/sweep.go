package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skein/internal/metastore"
	"skein/sqlstate"
)

func (n *Node) sweep(ctx context.Context) {
	ticker := time.NewTicker(10 * time.Minute)
	defer ticker.Stop()
	sessions := time.NewTicker(metastore.GatewayLeaseLife / 4)
	defer sessions.Stop()
	hidden := true
	for {
		if !n.cfg.Host.Isolated { // On an isolated node, a lease expires only because the machine was suspended.
			n.sweepSessions(ctx, n.host.clock.Wall())
		}
		if hidden {
			if dropped, err := n.meta.SweepHidden(ctx, n.host.clock.Wall()); err != nil && ctx.Err() == nil {
				n.log.Warn("sweeping unpublished tables failed", "error", err)
			} else if dropped > 0 {
				n.log.Info("dropped unpublished tables", "tables", dropped)
			}
		}
		select {
		case <-ticker.C:
			hidden = true
		case <-sessions.C:
			hidden = false
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) sweepSessions(ctx context.Context, now time.Time) {
	if swept, err := n.meta.SweepSessions(ctx, now); err != nil && ctx.Err() == nil {
		n.log.Warn("sweeping the temporary tables of lost gateways failed", "error", err)
	} else if swept > 0 {
		n.log.Info("dropped the temporary tables of lost gateways", "gateways", swept)
	}
}

// SweepHidden drops the hidden tables that have not been published within HiddenTableLife, and returns their number. It
// does nothing unless this node leads the meta group.
func (m *Meta) SweepHidden(ctx context.Context, now time.Time) (int, error) {
	if !m.IsLeader() {
		return 0, nil
	}
	dropped := 0
	for _, hidden := range slices.Backward(m.Local().Hidden) { // A later table may use the sequence of an earlier one.
		if hidden.Table.StateOf != 0 || now.Sub(time.UnixMilli(hidden.CreatedUnixMS)) < HiddenTableLife {
			continue
		}
		id := hidden.Table.ID
		_, err := m.DropTable(ctx, metastore.DropTable{RequestID: fmt.Sprintf("sweep-%d", id), ID: id})
		if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable {
			return dropped, fmt.Errorf("dropping hidden table %d: %w", id, err)
		}
		dropped++
	}
	return dropped, nil
}

// SweepSessions drops the temporary tables of gateways whose leases have expired, and returns the number of those
// gateways. It does nothing unless this node leads the meta group.
func (m *Meta) SweepSessions(ctx context.Context, now time.Time) (int, error) {
	if !m.IsLeader() {
		return 0, nil
	}
	swept := 0
	for _, lease := range metastore.GatewayLeases(m.Local()) {
		if lease.UntilUnixMS > now.UnixMilli() {
			continue
		}
		_, err := m.EndSessions(ctx, metastore.EndSessions{
			RequestID: fmt.Sprintf("sweep-gateway-%d-%d", lease.ID, lease.UntilUnixMS), Gateway: lease.Gateway, ExpiredUnixMS: now.UnixMilli(),
		})
		if err != nil {
			return swept, fmt.Errorf("dropping the temporary tables of gateway %s: %w", lease.Gateway, err)
		}
		swept++
	}
	return swept, nil
}
