package procedure

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// placementWait is the length of one long poll while a procedure waits for its job.
const placementWait = 5 * time.Second

// voteTimeout is how long a removal waits for the node's vote in the meta group to move.
const voteTimeout = 30 * time.Second

// callPlacement runs a procedure that changes the placement of replicas. A procedure that starts a job waits for it to
// end. Cancelling the statement does not stop the job.
func (e *Executor) callPlacement(ctx context.Context, c *sql.Call) (int64, error) {
	args := make([]uint64, len(c.Args))
	for i, arg := range c.Args {
		n, ok := arg.(*planner.Literal).Value.(int64)
		if !ok || n <= 0 {
			return 0, sqlstate.New(sqlstate.InvalidParameter, "argument %d of %s must be the number of a tablet, node or job", i+1, c.Procedure)
		}
		args[i] = uint64(n)
	}
	tablet, node := catalog.TabletID(args[0]), catalog.NodeID(args[0])
	var err error
	switch c.Procedure {
	case sql.MoveReplica:
		err = e.moveReplica(ctx, tablet, catalog.NodeID(args[1]), catalog.NodeID(args[2]))
	case sql.AbortMove:
		err = e.abortMove(ctx, tablet)
	case sql.CancelJob:
		err = e.cancelJob(ctx, args[0])
	case sql.TransferLeader:
		err = e.transferLeader(ctx, tablet, catalog.NodeID(args[1]))
	case sql.DrainNode:
		err = e.drainNode(ctx, node)
	case sql.ActivateNode:
		err = e.setNodeState(ctx, node, metastore.NodeActive)
	default:
		err = e.removeNode(ctx, node)
	}
	if err != nil {
		return 0, err
	}
	return 1, nil
}

// moveReplica starts a move and waits for its end.
func (e *Executor) moveReplica(ctx context.Context, tablet catalog.TabletID, from, to catalog.NodeID) error {
	var reply metastore.TableReply
	err := e.cluster.Meta(ctx, metastore.MoveReplica{
		Tablet: tablet, From: from, To: to, StartedUnixMS: walltime.Now().UnixMilli(),
	}, &reply)
	if err != nil {
		return err
	}
	if reply.Job == nil {
		return sqlstate.New(sqlstate.InternalError, "the move of tablet %d has no job", tablet)
	}
	return e.awaitMeta(ctx, func(snap *metastore.MetaSnapshot) (bool, error) {
		job, ok := snap.Job(reply.Job.ID)
		switch {
		case !ok:
			return false, sqlstate.New(sqlstate.UndefinedObject, "job %d has ended, and its record has been removed", reply.Job.ID).
				WithHint("See skein.replicas for where the replicas are.")
		case job.State == metastore.JobAborted:
			return false, sqlstate.New(sqlstate.ObjectNotInState, "the move of tablet %d from node %d to node %d was aborted: %s", tablet, from, to, job.Error)
		}
		return job.State == metastore.JobDone, nil
	})
}

func (e *Executor) abortMove(ctx context.Context, tablet catalog.TabletID) error {
	var reply metastore.TableReply
	return e.cluster.Meta(ctx, metastore.AbortMove{
		Tablet: tablet, AtUnixMS: walltime.Now().UnixMilli(),
	}, &reply)
}

// cancelJob aborts a job and waits until it has ended. A move ends only after its new replica has been removed.
func (e *Executor) cancelJob(ctx context.Context, id uint64) error {
	var reply metastore.TableReply
	if err := e.cluster.Meta(ctx, metastore.CancelJob{
		ID: id, Cause: "asked for", AtUnixMS: walltime.Now().UnixMilli(),
	}, &reply); err != nil {
		return err
	}
	return e.awaitMeta(ctx, func(snap *metastore.MetaSnapshot) (bool, error) {
		job, _ := snap.Job(id)
		return job.State != metastore.JobRunning, nil
	})
}

// transferLeader transfers a tablet's leadership. It sends the request to the target node.
func (e *Executor) transferLeader(ctx context.Context, tablet catalog.TabletID, to catalog.NodeID) error {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	node, ok := snap.Meta.Node(to)
	if !ok {
		return sqlstate.New(sqlstate.UndefinedObject, "node %d does not exist", to)
	}
	described, ok := snap.TabletByID(tablet)
	if !ok {
		return sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", tablet)
	}
	if !slices.ContainsFunc(described.Replicas, func(r catalog.Replica) bool { return r.Node == to }) {
		return sqlstate.New(sqlstate.UndefinedObject, "node %d has no replica of tablet %d", to, tablet)
	}
	var reply metastore.TableReply
	if err := e.cluster.MetaAt(ctx, []string{node.FlightAddress}, metastore.TransferLeader{Tablet: tablet, To: to}, &reply); err != nil {
		return err
	}
	e.cluster.Monitor.RequestStatus()
	return nil
}

// drainNode marks a node as draining, and waits until all its replicas have moved away.
func (e *Executor) drainNode(ctx context.Context, node catalog.NodeID) error {
	if err := e.setNodeState(ctx, node, metastore.NodeDraining); err != nil {
		return err
	}
	return e.awaitMeta(ctx, func(snap *metastore.MetaSnapshot) (bool, error) {
		n, _ := snap.Node(node)
		if n.Status() == metastore.NodeActive {
			return false, sqlstate.New(sqlstate.ObjectNotInState, "node %d was activated again before it was drained", node)
		}
		return snap.Holds(node) == 0, nil
	})
}

// removeNode first drains a node that has only replicas of retired tables, because removing it would lose their
// history.
func (e *Executor) removeNode(ctx context.Context, node catalog.NodeID) error {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	meta, others := snap.Meta, *snap.Meta
	others.Retired, others.Internal = nil, nil
	retired := metastore.MetaSnapshot{Retired: meta.Retired}
	remains := slices.ContainsFunc(meta.Nodes, func(n metastore.NodeInfo) bool { return n.ID != node && n.Status() == metastore.NodeActive })
	if remains && meta.Compatibility.Open(compat.KeptHistory) && retired.Holds(node) > 0 && others.Holds(node) == 0 {
		if err := e.drainNode(ctx, node); err != nil {
			return err
		}
	}
	if err := e.setNodeState(ctx, node, metastore.NodeRemoved); err != nil {
		return err
	}
	return e.awaitVote(ctx, node)
}

// awaitVote waits until the meta group does not need the vote of a removed node. The node may then be stopped.
func (e *Executor) awaitVote(ctx context.Context, node catalog.NodeID) error {
	waiting, cancel := context.WithTimeout(ctx, voteTimeout)
	defer cancel()
	err := e.awaitMeta(waiting, func(snap *metastore.MetaSnapshot) (bool, error) {
		n, _ := snap.Node(node)
		return !n.Voter || n.Lost, nil
	})
	if err != nil && ctx.Err() == nil && waiting.Err() != nil {
		return sqlstate.New(sqlstate.ObjectNotInState, "node %d is removed, but the meta group still needs its vote", node).
			WithHint("Keep it running. Start, activate or remove the other workers, and repeat the removal.")
	}
	return err
}

func (e *Executor) setNodeState(ctx context.Context, node catalog.NodeID, state metastore.NodeState) error {
	var reply metastore.TableReply
	return e.cluster.Meta(ctx, metastore.SetNodeState{Node: node, State: state}, &reply)
}

// awaitMeta waits until the metadata satisfies a condition.
func (e *Executor) awaitMeta(ctx context.Context, holds func(*metastore.MetaSnapshot) (bool, error)) error {
	for {
		if err := e.cluster.Refresh(ctx, false); err != nil {
			return err
		}
		known := e.cluster.Current().Meta
		if over, err := holds(known); over || err != nil {
			return err
		}
		var reply metastore.WatchReply
		err := e.cluster.Meta(ctx, metastore.WatchRequest{After: known.Version, WaitMillis: placementWait.Milliseconds()}, &reply)
		if ctx.Err() != nil {
			return retry.Cause(ctx, ctx.Err())
		}
		if err != nil {
			return fmt.Errorf("waiting for a change of placement: %w", err)
		}
	}
}
