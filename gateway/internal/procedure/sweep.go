package procedure

import (
	"context"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/sweepstate"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// callSweep runs the procedures of the bucket's sweep on a worker, because gateways have no access to the bucket.
func (e *Executor) callSweep(ctx context.Context, c *sql.Call) (int64, error) {
	if err := e.cluster.RequireGate(compat.ColdRows, string(c.Procedure)); err != nil {
		return 0, err
	}
	var request metastore.Request = sweepstate.Resume{}
	if c.Procedure != bind.ResumeSweep {
		name, ok := c.Args[0].(*planner.Literal).Value.(string)
		if !ok {
			return 0, sqlstate.New(sqlstate.InvalidParameter, "the name given to %s is NULL", c.Procedure)
		}
		if request = (sweepstate.Pin{Name: name}); c.Procedure == bind.UnpinObjects {
			request = sweepstate.Unpin{Name: name}
		}
	}
	var done sweepstate.Done
	if err := e.cluster.Meta(ctx, request, &done); err != nil {
		return 0, err
	}
	return done.Count, e.cluster.SyncCommitted(ctx, done.Version)
}
