package coordinator

import (
	"context"
	"fmt"
	"strings"

	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/rules"
	"skein/planner"
)

// WriteFiles runs a query whose rows go to files. The sink receives rows of planner.FileWriteSchema. WriteFiles never
// retries, because the sink may already have received rows.
func (c *Coordinator) WriteFiles(ctx context.Context, env txn.Env, id string, root planner.Node, target *planner.FileWrite, to Sink) error {
	to.resend = true
	err := c.attempt(ctx, env, id, &Job{Root: root, files: target}, to)
	if err != nil && retry.IsTransient(err) && c.altered(root) {
		err = retry.AsStale(err)
	}
	return retry.Cause(ctx, err)
}

func (c *Coordinator) fileWriteTemplate(ctx context.Context, state stmtstate.State, j *Job, snap *cluster.Snapshot) (*Template, error) {
	d, _ := c.describe(j.Root, nil, snap)
	distribute := func(state stmtstate.State, d planner.Description) (*planner.Plan, error) {
		return planner.DistributeFileWrite(state.Context(ctx), d, j.files, j.locator(snap), snap)
	}
	if strings.HasSuffix(j.files.URL, "/") && isPlainScan(j.Root) { // Each tablet has its own files.
		plan, err := distribute(state.WithRules(state.Rules.Without(rules.WorkerFragments)), d)
		if err != nil {
			return nil, fmt.Errorf("distributing the plan: %w", err)
		}
		if cost := admission.CostOf(plan); c.cfg.Ledger.Allows(cost) {
			return &Template{plan: plan, cost: cost}, nil
		}
	}
	plan, err := c.withinLimits(state, d, distribute)
	if err != nil {
		return nil, err
	}
	return &Template{plan: plan, cost: admission.CostOf(plan)}, nil
}

// isPlainScan reports whether a tree only scans, filters and projects.
func isPlainScan(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Filter:
		return isPlainScan(n.Input)
	case *planner.Project:
		return isPlainScan(n.Input)
	}
	_, scans := n.(*planner.Scan)
	return scans
}
