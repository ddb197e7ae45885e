package dml

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/internal/base/writepath"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
)

// The paths that inserted rows take, as EXPLAIN shows them.
const (
	pathWorkers   = "worker to worker"
	pathConstants = "through the gateway (the rows are part of the statement)"
	pathReturning = "through the gateway (RETURNING)"
	pathPolicies  = "through the gateway (row-level security)"
	pathUpsert    = "through the gateway (ON CONFLICT DO UPDATE)"
	pathLookup    = "through the gateway (ON CONFLICT on a unique index or in a transaction)"
	pathPinned    = "through the gateway (the query has a recursion, a system table or a sequence)"
	pathGenerated = "through the gateway (a generated column chooses the tablet)"
	pathClock     = "through the gateway (a check reads the time of the statement)"
	pathTooLarge  = "through the gateway (the plan is too large for the workers)"
)

// insertPlan says how the rows of an INSERT reach its table. Root and expected are set
// only for pathWorkers.
type insertPlan struct {
	path     string
	root     planner.Node // optimized
	expected tablewrite.Expected
}

func (e *Executor) planInsert(ctx context.Context, env txn.Env, b *sql.Insert) (insertPlan, error) {
	t := b.Table
	switch {
	case !worthDelegating(b.Source):
		return insertPlan{path: pathConstants}, nil
	case b.Returning != nil:
		return insertPlan{path: pathReturning}, nil
	case b.Check != nil:
		return insertPlan{path: pathPolicies}, nil
	case b.Conflict != nil && b.Conflict.Set != nil:
		return insertPlan{path: pathUpsert}, nil
	case b.Conflict != nil && (!b.Conflict.OnPrimaryKey() || env.Tx != nil):
		return insertPlan{path: pathLookup}, nil
	case slices.ContainsFunc(t.Partitioning.Columns, func(at int) bool { return t.Columns[at].Generated != "" }):
		return insertPlan{path: pathGenerated}, nil
	}
	if reads, err := bind.ChecksReadClock(ctx, t); err != nil || reads {
		return insertPlan{path: pathClock}, err
	}
	root, err := e.compiler.Optimize(ctx, env.State, b.Source)
	if err != nil {
		return insertPlan{}, err
	}
	estimate, err := e.coordinator.EstimateWrite(ctx, env.State, root, len(t.Tablets))
	switch {
	case err != nil:
		return insertPlan{}, err
	case estimate.NeedsCoordinator:
		return insertPlan{path: pathPinned}, nil
	case !e.coordinator.AllowsFragments(estimate.Fragments + e.coordinator.Writers(env.State, len(t.Tablets))):
		return insertPlan{path: pathTooLarge}, nil
	}
	plan := insertPlan{pathWorkers, root, tablewrite.Expected{Rows: estimate.Rows, Bytes: estimate.Bytes, Read: planner.FileRows(root)}}
	for _, read := range coordinator.ScannedTables(root, nil) {
		plan.expected.Read += e.cluster.Current().TableSize(read.ID).Rows
	}
	return plan, nil
}

// worthDelegating reports whether the source of an INSERT may have enough rows to pay for a plan on the workers.
func worthDelegating(source planner.Node) bool {
	if writepath.AnyForced() {
		return writepath.BetweenWorkers.Forced()
	}
	return producesRows(source)
}

// producesRows reports whether a plan may yield more rows than it has as constants.
func producesRows(n planner.Node) bool {
	switch n.(type) {
	case *planner.Values, *planner.Project, *planner.Filter, *planner.Union:
		return slices.ContainsFunc(n.Inputs(), producesRows)
	}
	return true
}

// ExplainInsert returns the path of an INSERT's rows, and their target if workers write
// them. The table of the INSERT need not exist yet.
func (e *Executor) ExplainInsert(ctx context.Context, env txn.Env, b *sql.Insert) (string, *planner.WriteTarget, error) {
	plan, err := e.planInsert(ctx, env, b)
	if err != nil || plan.path != pathWorkers {
		return plan.path, nil, err
	}
	if len(b.Table.Tablets) == 0 {
		return plan.path, &planner.WriteTarget{Table: b.Table, Tablets: []catalog.Tablet{{ID: planner.NewTablet}}}, nil
	}
	w, err := e.writes.Begin(b.Table, tablewrite.Options{})
	if err != nil {
		return "", nil, err
	}
	defer w.Abort()
	target := w.Target(plan.expected)
	target.KeepsFirst = keepsFirst(b)
	return plan.path, target, nil
}

// keepsFirst reports whether a delegated INSERT stores only the first of the rows with one key.
func keepsFirst(b *sql.Insert) bool { return b.Conflict != nil && len(b.Table.PrimaryKey) > 0 }

// delegate runs an INSERT if its rows can go from worker to worker, and counts them.
func (c *change) delegate(ctx context.Context, b *sql.Insert) (rows int64, delegated bool, _ error) {
	defer c.releaseTable()
	plan, err := c.executor.planInsert(ctx, c.env, b)
	if err == nil && plan.path == pathWorkers {
		if err = c.stageOnWorkers(ctx, b, plan); errors.Is(err, coordinator.ErrWriteTooLarge) {
			plan.path, err = pathTooLarge, nil
		}
	}
	if c.analysis != nil {
		c.analysis.WritePath = plan.path
	}
	if err != nil || plan.path != pathWorkers {
		return 0, false, err
	}
	rows, err = c.w.Commit(ctx)
	if err == nil && c.w.OnConflict != pb.WriteHeader_ERROR {
		rows = c.w.Stored()
	}
	return rows, true, err
}

// stageOnWorkers leaves all rows staged in the transaction of c.w. After a lost worker or
// a split it starts again in a new transaction, so no row is staged twice.
func (c *change) stageOnWorkers(ctx context.Context, b *sql.Insert, plan insertPlan) error {
	e := c.executor
	return retry.Usual.Do(ctx, e.cluster.Pause(c.env.State, c.env.Tx), func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil && slices.ContainsFunc(coordinator.ScannedTables(plan.root, []*catalog.Table{b.Table}), e.altered) {
			return false, retry.AsStale(a.Cause)
		}
		c.w, err = c.begin(ctx, b.Table)
		if err != nil {
			return false, err
		}
		if keepsFirst(b) {
			c.w.OnConflict = pb.WriteHeader_IGNORE
		}
		if err = c.stageOnce(ctx, a.N, plan); err == nil {
			return false, nil
		}
		c.w.Abort()
		c.releaseTable()
		if errors.Is(err, tablewrite.ErrOutgrown) && !plan.expected.Outgrown {
			plan.expected.Outgrown = true
			return true, retry.AtOnce
		}
		if ctx.Err() != nil || a.Last || !retry.IsTransient(err) || errors.Is(err, coordinator.ErrRedefined) {
			return false, err
		}
		e.log.Info("a write between workers failed, trying again", "query_id", c.id, "attempt", a.N, "err", err)
		return true, err
	})
}

func (c *change) stageOnce(ctx context.Context, attempt int, plan insertPlan) error {
	if err := c.w.Spread(ctx, plan.expected); err != nil {
		return err
	}
	run := func(ctx context.Context) error { return c.runOnWorkers(ctx, attempt, plan) }
	if c.env.Tx != nil || c.fills {
		return run(ctx)
	}
	var err error
	c.unlock, err = c.executor.txns.Autocommit(ctx, c.env.State, c.w.ID(), c.w.Table(), run)
	return err
}

func (c *change) releaseTable() {
	if c.unlock != nil {
		c.unlock()
		c.unlock = nil
	}
}

func (c *change) runOnWorkers(ctx context.Context, attempt int, plan insertPlan) error {
	target := c.w.Target(plan.expected)
	target.KeepsFirst = c.w.OnConflict == pb.WriteHeader_IGNORE
	return c.w.Delegate(ctx, target, func(header *pb.WriteHeader, report func(*columnar.Batch) error) error {
		return c.executor.coordinator.Write(ctx, c.env, fmt.Sprintf("%s-w%d", c.id, attempt), plan.root, target, header, coordinator.Sink{
			Batch: report, Analysis: c.analysis, Verify: c.executor.compiler.Verifier(c.st), Retried: attempt > 1,
		})
	})
}

// altered reports whether a table was altered or dropped after it was bound.
func (e *Executor) altered(t *catalog.Table) bool {
	now, ok := e.cluster.Current().TableByID(t.ID)
	return t.AsOf == 0 && (!ok || now.Version != t.Version)
}
