package consensus

import (
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/consensus/internal/scheduler"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
)

// schedule runs the node's scheduler until ctx ends.
func (n *Node) schedule(ctx context.Context) {
	h := n.host
	// A report would otherwise drop the sizes of the tablets that are not open yet.
	if StartupOf(n).await(ctx, h.opener.begun) != nil {
		return
	}
	for h.Opening() > 0 && syncutil.Sleep(ctx, h.cfg.RTT) {
	}
	scheduler.Run(ctx, n.schedulerConfig())
}

// CoolNow does the part of a VACUUM that concerns the bucket, if a node leads a tablet. See [storage.Tablet.CoolNow].
func CoolNow(ctx context.Context, n *Node, id catalog.TabletID) error {
	return scheduler.CoolNow(ctx, n.schedulerConfig(), id)
}

func (n *Node) schedulerConfig() scheduler.Config {
	h := n.host
	return scheduler.Config{
		NodeID: h.cfg.NodeID, Host: schedulerHost{h}, Meta: schedulerMeta{n.meta},
		Store: h.cfg.Store, Clock: h.clock, Logger: h.log, LockMover: h.replicas.lockMover, AdmitRows: h.AdmitRows,
		BalanceEvery: h.cfg.BalanceEvery, SurveyEvery: h.cfg.surveyEvery, Fault: h.cfg.reshape, Congested: h.congestion.anywhere,
	}
}

// schedulerHost adapts Host to scheduler.Host, whose methods are not all public.
type schedulerHost struct{ *Host }

func (h schedulerHost) Replicas() []scheduler.Replica {
	replicas := h.replicas.all()
	list := make([]scheduler.Replica, len(replicas))
	for i, r := range replicas {
		list[i] = r.describe()
	}
	return list
}

func (h schedulerHost) Replica(id catalog.TabletID) scheduler.Replica {
	if r, ok := h.replicas.get(id); ok {
		return r.describe()
	}
	return scheduler.Replica{}
}

func (r *replica) describe() scheduler.Replica {
	return scheduler.Replica{
		Tablet: r.tabletID, ID: r.replica, Leader: r.leads() && r.err() == nil, Healthy: r.isOpen() && r.health() == nil,
		Operations: r.uses.Load(), Data: r.sm.tablet, Differs: inConflict(r) || r.host.ledger.Get(r.tabletID).Diverged,
	}
}

func (h schedulerHost) LiftBounds(ctx context.Context, id catalog.TabletID) error {
	return h.liftBounds(ctx, id)
}

func (h schedulerHost) HoldsLocks(id catalog.TabletID) bool { return h.replicas.holdsLocks(id) }

func (h schedulerHost) Unreachable(address string) bool {
	withdrawn := func(node catalog.NodeID) bool { return h.vitals.Of(node).Withdrawn }
	return h.transport.Unreachable(address) || slices.ContainsFunc(h.book.NodesAt(address), withdrawn)
}

// AwaitLeader waits until a local replica is open and its group has a leader.
func (h schedulerHost) AwaitLeader(ctx context.Context, id catalog.TabletID) error {
	for {
		changed := h.changed.Next()
		if r, ok := h.replicas.get(id); ok && r.isOpen() && r.health() == nil && r.leaderReplica() != 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("waiting for tablet %d: %w: %w", id, ErrNotReady, context.Cause(ctx))
		}
	}
}

// schedulerMeta adapts Meta to scheduler.MetaClient.
type schedulerMeta struct{ *Meta }

func (m schedulerMeta) Changed() <-chan struct{} { return m.sm.version.Next() }

func (m schedulerMeta) Submit(ctx context.Context, request metastore.Request) (metastore.TableReply, error) {
	return m.command(ctx, request)
}
