package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
)

func (h *Host) awaitLeaders(ctx context.Context, request metastore.AwaitLeaders) (metastore.LeadersReply, error) {
	reply, pending := metastore.LeadersReply{Leaders: map[catalog.TabletID]catalog.NodeID{}}, request.Tablets
	noteLeader := func(id catalog.TabletID) (led bool) {
		_, err := h.running(id)
		leader, led := h.Leader(id)
		if err != nil || !led {
			return false
		}
		reply.Leaders[id] = leader
		return true
	}
	limit := time.Duration(min(request.WaitMillis, MaxWatch.Milliseconds())) * time.Millisecond
	h.awaitChanges(ctx, limit, func() bool {
		pending = slices.DeleteFunc(pending, noteLeader)
		return len(pending) == 0
	})
	if len(pending) > 0 && ctx.Err() != nil {
		return metastore.LeadersReply{}, context.Cause(ctx)
	}
	return reply, nil
}

// awaitChanges calls done at once and after each change of the local replicas. It returns when done reports true, the
// limit has passed, or ctx ends.
func (h *Host) awaitChanges(ctx context.Context, limit time.Duration, done func() bool) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for changed := h.changed.Next(); !done(); changed = h.changed.Next() {
		select {
		case <-changed:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// WaitTablets returns once every local replica of a table runs and knows its
// group's leader. The table must be in the local metadata; a table without
// replicas here is ready at once.
func (h *Host) WaitTablets(ctx context.Context, id catalog.TableID) error {
	return h.waitTablets(ctx, id, false)
}

// waitTablets implements WaitTablets. With skipFailed, it ignores failed replicas instead of returning their error.
func (h *Host) waitTablets(ctx context.Context, id catalog.TableID, skipFailed bool) error {
	for {
		changed := h.changed.Next()
		table, ok := h.Meta().Local().Table(id)
		if !ok {
			return fmt.Errorf("waiting for table %d: %w: it is not in the metadata", id, ErrTabletNotHere)
		}
		pending, err := h.replicas.pending(table, h.cfg.NodeID, skipFailed)
		if err != nil {
			return fmt.Errorf("waiting for table %s: %w", table.QualifiedName(), err)
		}
		if pending == 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("waiting for tablet %d of %s: %w: %w", pending, table.QualifiedName(), ErrNotReady, context.Cause(ctx))
		}
	}
}

// pending returns a tablet of the table whose replica on this node is not yet open or has no leader, or 0 if there is
// none.
func (s *replicaSet) pending(table *catalog.Table, node catalog.NodeID, skipFailed bool) (catalog.TabletID, error) {
	for i := range table.Tablets {
		tablet := &table.Tablets[i]
		if !metastore.HasReplica(tablet, node) {
			continue
		}
		r, ok := s.get(tablet.ID)
		if !ok && skipFailed && s.isUnopened(tablet.ID) {
			continue
		}
		if !ok || r.replica != metastore.ReplicaOn(tablet, node).ID {
			return tablet.ID, nil
		}
		if err := r.health(); err != nil {
			if skipFailed {
				continue
			}
			return 0, err
		}
		if !r.isOpen() || r.leaderReplica() == 0 {
			return tablet.ID, nil
		}
	}
	return 0, nil
}
