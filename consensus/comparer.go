package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/consensus/internal/checker"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/internal/proto/consistency"
	"skein/storage"
)

// silentFor is how long a node is left out after it has let a Begin time out. Otherwise each of thousands of tablets would
// wait for it.
const silentFor = 30 * time.Second

// comparer coordinates the comparisons of replicas. Package checker describes the protocol.
type comparer struct {
	host   *Host
	remote atomic.Pointer[sendStep] // nil before Checks.Connect

	mu       sync.Mutex
	outcomes map[consistency.Status]uint64
	silent   map[catalog.NodeID]time.Time
}

// sendStep runs a step of a comparison on another node.
type sendStep = func(ctx context.Context, to catalog.NodeID, request consistency.Request) (consistency.Reply, error)

func (c *comparer) interval() time.Duration {
	if c.remote.Load() == nil || !c.host.clusterVersion().Open(compat.ConsistencyChecks) {
		return 0
	}
	return c.host.localMetadata().SettingDuration(metastore.SettingConsistencyCheckInterval)
}

// tasks lists the replicated groups that this node leads. Every replica records its comparisons, so a new leader continues
// the schedule. A replica with a conflict does not wait for its leader, which may have none.
func (c *comparer) tasks() (list []checkTask) {
	add := func(id catalog.TabletID, leads bool) {
		if record := c.host.ledger.Get(id); leads || record.Conflict != "" {
			list = append(list, checkTask{group: id, last: cmp.Or(record.Compared, record.Since), urgent: record.Conflict != ""})
		}
	}
	add(catalog.MetaGroupID, c.host.Meta().IsLeader()) // On a single node too, because the scrubber reads only tablets.
	for _, r := range c.host.replicas.all() {
		if r.isOpen() && r.health() == nil {
			add(r.tabletID, r.leads() && !r.unreplicated())
		}
	}
	return list
}

func (c *comparer) check(ctx context.Context, id catalog.TabletID) {
	if _, err := c.compare(ctx, id, false); err != nil && ctx.Err() == nil && !errors.Is(err, ErrTabletNotHere) {
		c.host.log.Warn("comparing the replicas of a group failed", "tablet", uint64(id), "error", err)
	}
}

func (c *comparer) compare(ctx context.Context, id catalog.TabletID, onDemand bool) (consistency.Reply, error) {
	reply, err := checker.Comparison{Cluster: c, Group: id, OnDemand: onDemand}.Run(ctx)
	if err != nil {
		return reply, err
	}
	if reply.Status == consistency.Diverged || reply.Status == consistency.Inconsistent {
		c.host.log.Error("the replicas of a group differ", "tablet", uint64(id), "status", reply.Status, "detail", reply.Detail)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outcomes[reply.Status]++
	return reply, nil
}

func (c *comparer) counts() map[consistency.Status]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.outcomes)
}

// Describe implements checker.Cluster.
func (c *comparer) Describe(ctx context.Context, id catalog.TabletID, latest bool) (group checker.Group, err error) {
	snapshot := c.host.localMetadata()
	if latest {
		if snapshot, err = c.host.Meta().Snapshot(FailFast(ctx)); err != nil {
			return group, err
		}
	}
	group.MetadataVersion = snapshot.Version
	if id == catalog.MetaGroupID {
		for _, n := range snapshot.InUse() {
			group.Members = append(group.Members, catalog.Replica{ID: uint64(n.ID), Node: n.ID})
		}
		group.MetadataVersion = 0 // A replica that has diverged may count versions differently.
		return group, nil
	}
	table := snapshot.TableOf(id)
	if table == nil {
		return group, fmt.Errorf("tablet %d: %w", id, ErrTabletNotHere)
	}
	tablet, _ := table.Tablet(id)
	group.Members, group.TableVersion = tablet.Replicas, table.Version
	return group, nil
}

// Mark implements checker.Cluster.
func (c *comparer) Mark(ctx context.Context, id catalog.TabletID, check uint64) (err error) {
	if id == catalog.MetaGroupID {
		_, err = c.host.Meta().command(FailFast(ctx), machine.Checksum{Check: check})
	} else {
		_, err = c.host.Propose(FailFast(ctx), id, storage.Checksum{Check: check})
	}
	return err
}

// Send implements checker.Cluster.
func (c *comparer) Send(ctx context.Context, to catalog.NodeID, request consistency.Request) (consistency.Reply, error) {
	if to == c.host.cfg.NodeID {
		return c.host.checks.Serve(ctx, request)
	}
	begins, began := request.Step == consistency.Begin, time.Now()
	c.mu.Lock()
	remote, silent := c.remote.Load(), time.Since(c.silent[to]) < silentFor
	c.mu.Unlock()
	if remote == nil || begins && silent {
		return consistency.Reply{}, errors.New("the worker does not answer")
	}
	reply, err := (*remote)(ctx, to, request)
	if err != nil && begins && time.Since(began) > checker.StepTimeout/2 {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.silent[to] = time.Now()
	}
	return reply, err
}
