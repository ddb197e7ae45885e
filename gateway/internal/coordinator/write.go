package coordinator

import (
	"context"
	"errors"

	"skein/flightproto/pb"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/planner"
)

// ErrWriteTooLarge says that the plan of a write exceeds an admission limit, or does not fit
// into a message. The gateway can still run the query and write its rows.
var ErrWriteTooLarge = errors.New("the plan of the write is too large for the workers")

// EstimateWrite estimates the query of a write to a table with the given number of tablets.
func (c *Coordinator) EstimateWrite(ctx context.Context, state stmtstate.State, root planner.Node, tablets int) (planner.WriteEstimate, error) {
	snap := c.cluster.Current()
	d, _ := c.describe(root, nil, snap)
	return planner.EstimateWrite(state.Context(ctx), d, tablets, cluster.Bounded{Snapshot: snap}, snap)
}

// AllowsFragments reports whether one plan may have n worker fragments.
func (c *Coordinator) AllowsFragments(n int) bool {
	return c.cfg.Ledger.Allows(admission.Cost{Fragments: n})
}

// Write runs a query whose rows the workers stage in the transaction of header. The sink
// receives rows of planner.WriteSchema. Write never retries, because a second attempt
// needs a new transaction.
func (c *Coordinator) Write(ctx context.Context, env txn.Env, id string, root planner.Node, target *planner.WriteTarget, header *pb.WriteHeader, to Sink) error {
	err := c.attempt(ctx, env, id, &Job{Root: root, target: target, write: header}, to)
	return retry.Cause(ctx, c.cluster.ReportHistoryGone(ctx, err, ScannedTables(root, nil)))
}

// distribute plans a job without parameters, for a quiet cluster.
func (c *Coordinator) distribute(ctx context.Context, state stmtstate.State, j *Job, snap *cluster.Snapshot) (*planner.Plan, error) {
	d, _ := c.describe(j.Root, nil, snap)
	if j.target == nil && !j.ForChange {
		d.Workers = c.quietVariant(j.templatesFor(state, snap, nil), j, snap).cover
	}
	return c.withinLimits(state, d, func(state stmtstate.State, d planner.Description) (*planner.Plan, error) {
		if j.target == nil {
			return planner.DistributeContext(state.Context(ctx), d, j.locator(snap), snap)
		}
		return planner.DistributeWrite(state.Context(ctx), d, j.target, j.locator(snap), snap)
	})
}

func (c *Coordinator) writeTemplate(ctx context.Context, state stmtstate.State, j *Job, snap *cluster.Snapshot) (*Template, error) {
	plan, err := c.distribute(ctx, state, j, snap)
	if err != nil {
		return nil, err
	}
	cost := admission.CostOf(plan)
	if !c.cfg.Ledger.Allows(cost) {
		return nil, ErrWriteTooLarge
	}
	return &Template{plan: plan, cost: cost}, nil
}
