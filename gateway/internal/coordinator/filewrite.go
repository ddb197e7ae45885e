package coordinator

import (
	"context"
	"fmt"

	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/planner"
)

// WriteFiles runs a query whose rows go to files. The sink receives rows of
// planner.FileWriteSchema. WriteFiles never retries, because the sink may have some.
func (c *Coordinator) WriteFiles(ctx context.Context, id string, root planner.Node, target *planner.FileWrite, to Sink) error {
	to.resend = true
	err := c.attempt(ctx, id, &Job{Root: root, files: target}, to)
	if err != nil && retry.IsTransient(err) && c.altered(root) {
		err = retry.AsStale(err)
	}
	return retry.Cause(ctx, err)
}

func (c *Coordinator) fileWriteTemplate(ctx context.Context, j *Job, snap *cluster.Snapshot) (*Template, error) {
	d, _ := c.describe(j.Root, nil, snap)
	plan, err := planner.DistributeFileWrite(ctx, d, j.files, snap, snap)
	if err != nil {
		return nil, fmt.Errorf("distributing the plan: %w", err)
	}
	return &Template{plan: plan, cost: admission.CostOf(plan)}, nil
}
