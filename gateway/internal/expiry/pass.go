package expiry

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/rollup"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// stepRows bounds the rows of one transaction. It is the size of a full segment.
	stepRows = 128 << 10
	// passRows bounds the row ids that a pass holds, at about two bytes each.
	passRows = 32 * stepRows
	// reportTimeout bounds a report. It is short because readers of a prepared tablet wait for the report that precedes
	// a commit.
	reportTimeout = 2 * time.Second
)

// errRefused says that the meta group has refused a report. That is no failure of the job.
var errRefused = errors.New("the pass does not have the expiry job of this table")

// errEnough ends a query early. A limit in the plan would separate the scan from its
// projection, and so make workers decode every segment.
var errEnough = errors.New("the pass has enough rows")

// errNeeded ends a pass early. That is no failure of the job.
var errNeeded = errors.New("a rollup may now need rows that the pass has found")

// pass removes the rows of one version of a table that have expired by its start.
type pass struct {
	*Driver
	id    string
	table *catalog.Table

	boundaries map[catalog.TableID]time.Time // from before the search

	found    int
	quiet    bool // No stored row expires within quietTime.
	scanTime time.Duration
	removed  atomic.Int64
}

// report sends a report of the pass. The caller sets what depends on the step.
func (p *pass) report(ctx context.Context, r jobs.ReportExpiry) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	r.Table, r.TableVersion, r.Pass, r.Rows, r.AtUnixMS = p.table.ID, p.table.Version, p.id, p.removed.Load(), max(r.AtUnixMS, p.now().UnixMilli())
	err := p.Cluster.Meta(ctx, r, &metastore.TableReply{})
	if sqlstate.CodeOf(err) == sqlstate.ObjectInUse {
		return errRefused
	}
	return err
}

func (p *pass) renew(ctx context.Context) error {
	return p.report(ctx, jobs.ReportExpiry{Step: jobs.ExpiryGoesOn})
}

// checkRollups fails if a rollup has appeared, or may have reopened periods, since the search. Neither changes the table's version.
func (p *pass) checkRollups(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	present, err := p.Boundaries(ctx, p.table)
	for view, boundary := range present {
		if former, known := p.boundaries[view]; !known || boundary.Before(former) {
			return errNeeded
		}
	}
	return err
}

func (p *pass) mayCommit(ctx context.Context) error {
	if err := p.renew(ctx); err != nil {
		return err
	}
	return p.checkRollups(ctx)
}

// run does the work of a pass that has begun. It stops when the pass loses its job.
func (p *pass) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var renewing sync.WaitGroup
	defer renewing.Wait()
	defer cancel(nil)
	renewing.Go(func() {
		for retry.Sleep(ctx, jobs.ExpiryLease/4); ctx.Err() == nil; retry.Sleep(ctx, jobs.ExpiryLease/4) {
			if err := p.renew(ctx); errors.Is(err, errRefused) {
				cancel(err)
			}
		}
	})
	steps, err := p.find(ctx)
	for i := 0; i < len(steps) && err == nil; i++ {
		began := time.Now()
		var n int64
		n, err = p.Transactions.DeleteAvailable(ctx, p.table, steps[i], p.mayCommit)
		p.removed.Add(n)
		if !metastore.IsInternal(p.table.ID) {
			p.Rows.Add(float64(n))
		}
		if err == nil && i+1 < len(steps) { // Other writers get at least half of the time.
			retry.Sleep(ctx, time.Since(began))
		}
	}
	if errors.Is(err, errNeeded) {
		return nil
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// find returns the expired rows, divided into transactions.
func (p *pass) find(ctx context.Context) (steps []txn.RowSet, err error) {
	if p.table.TTL == nil {
		return nil, nil
	}
	p.boundaries, err = p.Boundaries(ctx, p.table)
	if err != nil {
		return nil, err
	}
	needed, err := p.Needed(ctx, p.table)
	if allNeeded := slices.ContainsFunc(slices.Collect(maps.Values(p.boundaries)), time.Time.IsZero); err != nil || allNeeded {
		return nil, err
	}
	query, err := expiredRows(p.table, p.now(), needed...)
	if err != nil {
		return nil, err
	}
	defer func(began time.Time) { p.scanTime = time.Since(began) }(time.Now())
	err = p.Query(ctx, query, constraint.Read{}, func(b *columnar.Batch) error {
		tablets, err := b.Cols[0].Flatten()
		if err != nil {
			return err
		}
		rows, err := b.Cols[1].Flatten()
		if err != nil {
			return err
		}
		of, ids := columnar.Values[int64](tablets), columnar.Values[uint64](rows)
		return batchutil.EachRow(b, func(at int) error {
			if p.found == passRows {
				return errEnough
			}
			if p.found%stepRows == 0 {
				steps = append(steps, txn.RowSet{})
			}
			p.found++
			steps[len(steps)-1].Add(txn.Row{Tablet: catalog.TabletID(of[at]), ID: ids[at]})
			return nil
		})
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}
	if p.found == 0 {
		return nil, p.lookAhead(ctx)
	}
	for _, step := range steps {
		for id := range step {
			if _, ok := p.table.Tablet(id); !ok {
				return nil, cluster.TabletsChanged(p.table)
			}
		}
	}
	return steps, nil
}

// lookAhead sets quiet.
func (p *pass) lookAhead(ctx context.Context) error {
	query, err := expiredRows(p.table, p.now().Add(quietTime))
	if err == nil {
		err = p.Query(ctx, query, constraint.Read{}, func(*columnar.Batch) error { return errEnough })
	}
	p.quiet = err == nil
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// expiredRows returns the query for the tablets and ids of expired rows. It leaves out the needed ones. It selects no stored
// column, so without those, workers do not decode a segment that has expired as a whole.
func expiredRows(t *catalog.Table, now time.Time, needed ...planner.Expr) (planner.Node, error) {
	at := t.ColumnByID(t.TTL.Column)
	limit, err := cutoff(t.TTL, t.Columns[at].Type, now)
	if err != nil {
		return nil, err
	}
	scan := rollup.Scan(t, planner.TabletColumn, planner.RowIDColumn)
	column := func(i int) planner.Expr { return planner.ColumnOf(scan.Schema(), i) }
	expired := &planner.Call{Func: "<", Args: []planner.Expr{column(at), &planner.Literal{Value: limit, DataType: t.Columns[at].Type}}, DataType: catalog.Boolean}
	rows := &planner.Filter{Input: scan, Predicate: expired}
	for _, condition := range needed {
		rows = &planner.Filter{Input: rows, Predicate: &planner.Call{Func: "not", Args: []planner.Expr{condition}, DataType: catalog.Boolean}}
	}
	return &planner.Project{Input: rows, Exprs: []planner.Expr{column(len(t.Columns)), column(len(t.Columns) + 1)}, Names: []string{"tablet", "row_id"}}, nil
}
