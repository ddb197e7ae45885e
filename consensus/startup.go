package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"skein/catalog"
	"skein/consensus/internal/raftdir"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
)

// WaitReady returns once the meta group has a quorum, this node is registered, and every replica placed here either has
// failed or is open and has a leader.
func (n *Node) WaitReady(ctx context.Context) error {
	if err := StartupOf(n).await(ctx, n.ready); err != nil {
		return err
	}
	tables := make([]catalog.TableID, 0, 16)
	metastore.EachTable(n.meta.Local(), func(t *catalog.Table) { tables = append(tables, t.ID) })
	for _, id := range tables {
		err := n.host.waitTablets(ctx, id, true)
		if err != nil && !errors.Is(err, ErrTabletNotHere) { // dropped meanwhile
			return err
		}
	}
	n.timestamps.covered.Store(true)
	return nil
}

// Startup follows the start of a node.
type Startup struct{ node *Node }

// StartupOf returns the Startup of a node that StartNode has returned.
func StartupOf(n *Node) Startup { return Startup{n} }

// WaitServing returns once a standalone node can run any statement. After a clean stop, it does not wait for thousands of
// small replicas, which open in the background or at their first use. Otherwise it is WaitReady.
func (s Startup) WaitServing(ctx context.Context) error {
	n := s.node
	if err := cmp.Or(s.await(ctx, n.ready), s.await(ctx, n.host.opener.begun)); err != nil {
		return err
	}
	if n.timestamps.covered.Load() && n.host.Opening() > 0 {
		return nil
	}
	return n.WaitReady(ctx)
}

func (s Startup) await(ctx context.Context, event <-chan struct{}) error {
	select {
	case <-event:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("node %d: %w: %w", s.node.ID(), ErrNotReady, context.Cause(ctx))
	}
}

// StartProgress says how far a node's start has come. Two values differ if the start has advanced in between.
type StartProgress struct {
	// Replicas is the number of stored replicas, and Ready of those that are open and have a leader.
	Replicas, Ready int
	// Applied grows while the logs are replayed.
	Applied uint64
}

// Progress measures the start. Its cost grows with the number of replicas.
func (s Startup) Progress() StartProgress {
	n := s.node
	replicas := n.host.replicas.all()
	p := StartProgress{Replicas: max(len(n.host.replicas.stored()), len(replicas))}
	if !n.Ready() { // Afterwards, the meta group's entries are periodic ones.
		p.Applied = n.meta.Applied()
	}
	for _, r := range replicas {
		p.Applied += r.sm.tablet.Applied()
		if r.isOpen() && r.leaderReplica() != 0 {
			p.Ready++
		}
	}
	return p
}

// storedTimestamps lets a standalone node serve before it has opened all replicas. Its clock must first have passed all
// their commits, or a read would miss rows after the machine's clock was set back. A clean stop therefore records the
// greatest timestamp.
type storedTimestamps struct {
	recorded uint64 // by the last clean stop
	// covered says that no commit lies above both recorded and the timestamps of the open replicas.
	covered atomic.Bool
}

// restore advances a host's clock by the record of the last clean stop, if there is one.
func (s *storedTimestamps) restore(h *Host) error {
	recorded, ok, err := raftdir.TakeCleanStop(h.cfg.DataDir)
	if err != nil {
		return fmt.Errorf("reading the record of the last stop: %w", err)
	}
	hlc.Advance(h.clock, recorded)
	s.recorded = recorded
	s.covered.Store(ok)
	return nil
}

// save records the clean stop of a closed host. Without the record, the next start only takes longer.
// It waits for its gate, because release 0.4 could still open the directory, and would write without removing the record.
func (s *storedTimestamps) save(h *Host, noted compat.Cluster) {
	replicas := h.replicas.all()
	if !s.covered.Load() || !noted.Open(compat.SleepingGroups) || len(replicas)+h.Opening() <= eagerReplicas || h.Space().Low {
		return
	}
	greatest := s.recorded
	for _, r := range replicas {
		if r.err() != nil { // Its log may have commits that it has not applied.
			return
		}
		greatest = max(greatest, lastTimestamp(r.sm.tablet))
	}
	if err := raftdir.RecordCleanStop(h.cfg.DataDir, greatest); err != nil {
		h.log.Warn("recording the clean stop failed, so the next start opens all replicas first", "error", err)
	}
}
