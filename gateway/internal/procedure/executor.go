package procedure

import (
	"context"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Executor runs procedures. It is safe for concurrent use.
type Executor struct {
	cluster     *cluster.Client
	coordinator *coordinator.Coordinator
	txns        *txn.Manager
}

// New returns an Executor.
func New(client *cluster.Client, c *coordinator.Coordinator, txns *txn.Manager) *Executor {
	return &Executor{cluster: client, coordinator: c, txns: txns}
}

// Call runs a procedure and returns how many objects it affected. The arguments
// must be literals.
func (e *Executor) Call(ctx context.Context, state stmtstate.State, c *sql.Call) (int64, error) {
	switch c.Procedure {
	case sql.CancelQuery:
		return e.callCancel(ctx, c)
	case sql.RotateKey:
		return 1, e.cluster.RotateKey(ctx)
	case bind.RecordBackup:
		return e.callRecordBackup(ctx, c)
	case bind.EndArchive:
		return e.callEndArchive(ctx, c)
	case bind.FinalizeUpgrade:
		return e.callFinalizeUpgrade(ctx)
	case bind.ResetStatementTotals:
		return 1, e.cluster.Apply(ctx, metastore.ResetTotals{UnixMicro: walltime.Now().UnixMicro()})
	case bind.ResumeSweep, bind.PinObjects, bind.UnpinObjects:
		return e.callSweep(ctx, c)
	case sql.SetSetting:
		return e.callSetSetting(ctx, c)
	case sql.MoveReplica, sql.AbortMove, sql.TransferLeader, sql.DrainNode, sql.ActivateNode, sql.RemoveNode, sql.CancelJob:
		return e.callPlacement(ctx, c)
	case sql.SplitTablet, sql.MergeTablets:
		return e.callSplitOrMerge(ctx, state, c)
	}
	return 0, sqlstate.New(sqlstate.InternalError, "no way to run procedure %s", c.Procedure)
}

func (e *Executor) callCancel(ctx context.Context, c *sql.Call) (int64, error) {
	id, ok := c.Args[0].(*planner.Literal).Value.(string)
	if !ok {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "the query id given to %s is NULL", c.Procedure)
	}
	ctx = cluster.WithCaller(ctx, sessionctx.Acting(ctx, e.cluster))
	cancelled, err := e.txns.Cancel(ctx, id)
	if err == nil && !cancelled {
		cancelled, err = e.coordinator.Cancel(ctx, id)
	}
	if err != nil || !cancelled {
		return 0, err
	}
	return 1, nil
}

func (e *Executor) callEndArchive(ctx context.Context, c *sql.Call) (int64, error) {
	chain, ok := c.Args[0].(*planner.Literal).Value.(string)
	if !ok {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "the chain given to %s is NULL", c.Procedure)
	}
	return 1, e.cluster.Apply(ctx, metastore.EndChain{ID: chain})
}

// callRecordBackup takes an age and not a time, so that the client's clock does not matter.
func (e *Executor) callRecordBackup(ctx context.Context, c *sql.Call) (int64, error) {
	now := walltime.Now()
	age, ok := c.Args[0].(*planner.Literal).Value.(int64)
	if !ok || age < 0 || age > now.Unix() {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "%s takes the seconds since the backup began", c.Procedure)
	}
	return 1, e.cluster.Apply(ctx, metastore.RecordBackup{UnixMS: now.UnixMilli() - 1000*age})
}
