package planner

import (
	"hash/maphash"
	"reflect"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// Demand is what one execution of a query asks of the workers, however it is distributed.
type Demand struct {
	// Tablets are those that remain after pruning. There are none if the caller cannot choose the workers: the query reads
	// files or history, or no rows are known.
	Tablets []catalog.TabletID
	// Work estimates the CPU time, from the rows that remain after skipping.
	Work time.Duration
	// Scans counts the scans of stored tables. Shared says that one of them is large enough for replicas to share it.
	Scans  int
	Shared bool
	// Shape is a hash of the tree without its constants. Key is a hash of the constants by which the scans skip.
	Shape, Key uint64
	// Varies says that other values of the parameters may give another Demand.
	Varies bool
}

// EstimateDemand estimates the Demand of an optimized tree. bind is nil if the tree has no parameters.
func EstimateDemand(root Node, bind Binder, locator Locator, metadata Metadata) (Demand, error) {
	if !readsOnlyPresentTables(root) {
		return Demand{}, nil
	}
	e := &demandEstimator{bind: bind, locator: locator, rows: map[logical.Node]uint64{}, scans: map[*logical.Scan]scanDemand{}}
	estimator := cost.NewEstimator(metadata)
	estimator.Scan, estimator.Rows = e.scan, e.rows
	result, err := estimator.Estimate(root)
	if err != nil || !e.hasRows {
		return Demand{}, err
	}
	e.Work = time.Duration(min(e.work(root, 1)+resultRowCost*float64(result.Rows), float64(24*time.Hour)))
	return e.Demand, nil
}

// EstimateRows estimates the number of rows that an optimized tree returns.
func EstimateRows(root Node, metadata Metadata) (uint64, error) {
	result, err := cost.NewEstimator(metadata).Estimate(root)
	return result.Rows, err
}

// readsOnlyPresentTables reports whether a tree reads no files and no history, of which a follower may retain less. It also
// refuses a recursion, whose work is unknown.
func readsOnlyPresentTables(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Scan:
		return n.Files == nil && n.Table.AsOf == 0 && n.Table.ChangesAfter == 0
	case *logical.Recursive:
		return false
	}
	return !slices.ContainsFunc(n.Inputs(), func(in logical.Node) bool { return !readsOnlyPresentTables(in) })
}

type demandEstimator struct {
	Demand
	bind    physical.Binder
	locator logical.Locator
	rows    map[logical.Node]uint64
	scans   map[*logical.Scan]scanDemand
	hasRows bool
}

type scanDemand struct {
	cost.Skipping
	read float64 // rows
}

// scan estimates the output of a scan with the values of its parameters, and records what it reads.
func (e *demandEstimator) scan(n *logical.Scan, stats logical.TableStats) (_ cost.Estimate, err error) {
	all, bound := cost.Scan(n.Table, n.Projection, stats), *n
	if n.Table.System {
		return all.Filter(n.Filter), nil
	}
	e.Varies = e.Varies || physical.HasParams(n.Filter)
	bound.Filter, err = boundFilter(n, e.bind)
	if err != nil {
		return all, err
	}
	tablets, _, err := physical.ScanTablets(&bound, nil, e.locator)
	if err != nil {
		return all, err
	}
	for i := range tablets {
		e.Tablets = append(e.Tablets, tablets[i].ID)
	}
	skipping, form := cost.Skipping{Scan: n, Stats: stats, Columns: all.Columns}, logical.SkipForm(bound.Filter)
	share := skipping.Share(form)
	if share < 1 {
		logical.Walk(form, e.hashConstant)
	}
	kept := all.Filter(bound.Filter)
	read := max(min(share, float64(len(tablets))/float64(max(len(n.Table.Tablets), 1)))*float64(stats.Rows), float64(kept.Rows))
	e.scans[n], e.Scans, e.hasRows = scanDemand{skipping, read}, e.Scans+1, e.hasRows || stats.Rows > 0
	e.Shared = e.Shared || stats.Rows >= 2*threshold.ScannedRowsPerWorker.Uint()
	mix(&e.Shape, n.Table.ID)
	return kept, nil
}

// boundFilter returns a scan's filter with the values of its parameters. bind may be nil.
func boundFilter(n *logical.Scan, bind physical.Binder) (logical.Expr, error) {
	if bind == nil || !physical.HasParams(n.Filter) {
		return n.Filter, nil
	}
	return bind(n.Filter)
}

// work returns the cost of a subtree of whose rows only some share is read.
func (e *demandEstimator) work(n logical.Node, share float64) (work float64) {
	exprs := logical.NodeExprs(n)
	mix(&e.Shape, reflect.TypeOf(n))
	for _, x := range exprs {
		logical.Walk(x, e.hashShape)
	}
	perRow := expressionCost(exprs)
	switch n := n.(type) {
	case *logical.Scan:
		return (scannedRowCost + perRow) * e.scans[n].read * share
	case *logical.Project, *logical.Filter, *logical.Barrier, *logical.Union:
	case *logical.Limit:
		if reach := logical.AddLimit(n.Limit, n.Offset); reach >= 0 && !filters(n.Input) {
			share = min(1, float64(reach)/float64(max(e.rows[n.Input], 1)))
		}
	default:
		share, perRow, work = 1, perRow+producedRowCost, producedRowCost*float64(e.rows[n])
	}
	for i, in := range n.Inputs() {
		if join, ok := n.(*logical.Join); ok {
			share = e.soughtShare(join, i == 1)
		}
		work += e.work(in, share) + perRow*float64(e.rows[in])*share
	}
	return work
}

// filters reports whether a tree has a condition. A limit above it may have to read all rows.
func filters(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Scan:
		return n.Filter != nil
	case *logical.Filter:
		return true
	}
	return slices.ContainsFunc(n.Inputs(), filters)
}

// soughtShare returns the share of one input of a join that is read, if its scan skips by the keys of the other input.
func (e *demandEstimator) soughtShare(n *logical.Join, right bool) float64 {
	in, other, dropsUnmatched := n.Left, n.Right, n.Kind == logical.InnerJoin || n.Kind == logical.SemiJoin
	if right {
		in, other, dropsUnmatched = other, in, dropsUnmatched || n.Kind == logical.LeftJoin
	}
	scan, _ := in.(*logical.Scan)
	stored, ok := e.scans[scan]
	if !ok || !dropsUnmatched {
		return 1
	}
	share := 1.0
	for _, k := range n.On {
		column := k.Left
		if right {
			column = k.Right
		}
		share = min(share, stored.ShareOfValue(column)*float64(e.rows[other]))
	}
	return share
}

func (e *demandEstimator) hashShape(x logical.Expr) {
	switch x := x.(type) {
	case *logical.Call:
		mix(&e.Shape, x.Func)
	case *logical.Column:
		mix(&e.Shape, x.Name)
	}
}

func (e *demandEstimator) hashConstant(x logical.Expr) {
	if l, ok := x.(*logical.Literal); ok {
		switch v := l.Value.(type) {
		case int64, string:
			mix(&e.Key, v)
		case []byte:
			mix(&e.Key, string(v))
		}
	}
}

var demandSeed = maphash.MakeSeed()

func mix[T comparable](hash *uint64, v T) { *hash = *hash*31 + maphash.Comparable(demandSeed, v) }
