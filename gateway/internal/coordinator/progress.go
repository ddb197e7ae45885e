package coordinator

import (
	"context"
	"time"

	"skein/flightproto"
	"skein/planner"
)

const (
	// progressTimeout bounds the requests for a query's progress.
	progressTimeout = time.Second
	// maxProgress is the highest progress that is reported for a running query.
	maxProgress = 0.99
)

// Progress returns the fraction of its scans that a statement has completed, or nil if that is unknown.
func (c *Coordinator) Progress(ctx context.Context, id string) *float64 {
	r := c.cfg.Registry.attempt(id)
	if r == nil {
		return nil
	}
	scans := 0
	for _, f := range r.plan.Fragments {
		for _, op := range f.Operators {
			_, files := op.(*planner.FileScan)
			if scan, ok := op.(*planner.TabletScan); files || ok && !scan.Table.System {
				scans++
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	var sum flightproto.ScanProgress
	for _, addr := range r.placed.workers {
		conn, err := c.cluster.Workers().Conn(addr)
		if err != nil {
			return nil
		}
		one, err := conn.Progress(ctx, r.id, r.authorization)
		if err != nil {
			c.log.Debug("a worker did not tell how far a query is", "query_id", r.id, "worker", addr, "err", err)
			return nil
		}
		sum.Scans, sum.Blocks, sum.Done = sum.Scans+one.Scans, sum.Blocks+one.Blocks, sum.Done+one.Done
	}
	if scans == 0 || sum.Scans == 0 {
		return nil
	}
	part := float64(min(sum.Scans, uint64(scans))) / float64(scans)
	if sum.Blocks > 0 {
		part *= float64(sum.Done) / float64(sum.Blocks)
	}
	part = min(part, maxProgress)
	return &part
}
