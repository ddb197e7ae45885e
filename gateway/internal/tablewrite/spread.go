package tablewrite

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
)

// spreadTimeout bounds how long a write waits for new tablets. After it the
// write continues on the tablets that exist.
const spreadTimeout = 10 * time.Second

// awaitsSpread reports whether the table is one small tablet, which a large write should spread over several.
// subtransaction is set if the write is one.
func (l *layout) awaitsSpread(subtransaction bool) bool {
	policy, automatic := l.snap.Meta.SpreadPolicy(l.table)
	if !automatic || policy.Workers < 2 {
		return false
	}
	oneSmallTablet := len(l.parts) == 1 && policy.Weight(l.tableSize()) < 1
	// A transaction cannot read the tablets of a split at its snapshot. A keyless table gets new tablets without one.
	mayGrow := l.table.Keyless() || !subtransaction && l.table.Partitioning.Buckets > 1
	return oneSmallTablet && mayGrow
}

// mayAddTablets reports whether new tablets could be used soon. That takes a
// quorum of the meta group, no running split, and for a visible table an answer
// from each of its workers.
func (l *layout) mayAddTablets() bool {
	unreachable, majority := l.snap.Avoided(), 0
	for _, n := range l.snap.Meta.Nodes {
		if n.Voter && slices.Contains(unreachable, n.ID) {
			majority--
		} else if n.Voter {
			majority++
		}
	}
	if len(unreachable) > 0 && majority <= 0 {
		return false
	}
	inUse := l.table.StateOf != 0 || metastore.VisibleTable(l.snap.Meta, l.table.ID) == l.table
	return !inUse || !slices.ContainsFunc(l.table.Tablets, func(t catalog.Tablet) bool {
		job, _ := l.snap.Meta.JobOf(t.ID)
		return job.Kind == metastore.JobSplit ||
			slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return slices.Contains(unreachable, r.Node) })
	})
}

// addTablets raises the table's tablets to a total and waits until they can take rows.
func (l *layout) addTablets(ctx context.Context, total int) error {
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	var reply metastore.TableReply
	leaders := map[catalog.TabletID]catalog.NodeID{}
	for _, t := range l.table.Tablets {
		leaders[t.ID] = l.snap.Leader(t.ID)
	}
	request := metastore.AddTablets{Table: l.table.ID, Total: total, Leaders: leaders, Unreachable: l.snap.Avoided()}
	if err := l.cluster.Meta(ctx, request, &reply); err != nil {
		return err
	}
	if err := l.cluster.SyncCommitted(ctx, reply.Version); err != nil {
		return err
	}
	defer l.cluster.Monitor.RequestStatus() // A worker that fails may not have reported the version yet.
	if err := l.cluster.WaitTablets(ctx, l.table, reply.Version); err != nil {
		return err
	}
	return l.awaitFence(ctx)
}

// awaitFence waits until the table's added tablets may be written to. A majority elects their leaders, but every worker
// of the table must report that it knows of them. A delegated write chooses its tablets once, so a worker that is a
// moment late would otherwise send the whole load to the old tablets. A worker that has failed is not waited for.
func (l *layout) awaitFence(ctx context.Context) error {
	for snap, pause := l.cluster.Current(), statusPause; ; snap, pause = l.cluster.Monitor.Polled(ctx), min(2*pause, longestStatusPause) {
		table, exists := snap.TableByID(l.table.ID)
		if !exists || snap.FencedVersion(table) >= table.LastAdded() || hasFailedReplica(snap, table) {
			return nil
		}
		if retry.Sleep(ctx, pause); ctx.Err() != nil {
			return retry.Cause(ctx, ctx.Err())
		}
	}
}

// hasFailedReplica reports whether a replica of a table is on a worker that is unreachable, has withdrawn or was removed.
// Both ends of a move count, as they do for the fence.
func hasFailedReplica(snap *cluster.Snapshot, table *catalog.Table) bool {
	avoided, inUse := snap.Avoided(), snap.Meta.InUse()
	failed := func(r catalog.Replica) bool {
		removed := !slices.ContainsFunc(inUse, func(n metastore.NodeInfo) bool { return n.ID == r.Node })
		return removed || slices.Contains(avoided, r.Node)
	}
	return slices.ContainsFunc(table.Tablets, func(t catalog.Tablet) bool { return slices.ContainsFunc(snap.Meta.Running(&t).Replicas, failed) })
}

// splitOnlyTablet starts a split, unless another write has, and waits until the
// new tablets serve.
func (l *layout) splitOnlyTablet(ctx context.Context, at *catalog.Splitter) error {
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	d, id := l.cluster, l.table.Tablets[0].ID
	refusal := d.Meta(ctx, metastore.ReshapeTablets{
		Kind: metastore.JobSplit, Tablets: []catalog.TabletID{id}, At: at, Automatic: true, AtUnixMS: walltime.Now().UnixMilli(),
	}, &metastore.TableReply{})
	if err := d.Refresh(ctx, false); err != nil {
		return err
	}
	if err := d.Await(ctx, func(meta *metastore.MetaSnapshot) (bool, error) {
		if meta.Replaced(id) {
			return true, nil
		}
		job, _ := meta.JobOf(id)
		return job.Kind != metastore.JobSplit, refusal
	}); err != nil {
		return err
	}
	return l.cluster.WaitTablets(ctx, l.table, 0)
}

// AddTablets raises the tablets of a keyless table to a total and returns the table.
func (c *Client) AddTablets(ctx context.Context, table *catalog.Table, total int) (*catalog.Table, error) {
	w, err := c.Begin(table, Options{})
	if err != nil {
		return nil, err
	}
	err = w.addTablets(ctx, total)
	w.follow(w.cluster.Current())
	return w.table, err
}
