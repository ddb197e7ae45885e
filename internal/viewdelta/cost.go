package viewdelta

import (
	"math"

	"skein/catalog"
	"skein/planner"
)

// The costs of one row, in about a nanosecond of one core. `make bench-views` checks the choices that follow from them.
const (
	scanCost   = 2   // to read one of its columns
	changeCost = 12  // to read one column of a change
	probeCost  = 4   // to test it against the keys of a delta
	joinCost   = 10  // to join it
	groupCost  = 4   // to add it to a group, or to compare it with the first k
	weighCost  = 25  // to add it to a group with its weight
	sortCost   = 150 // to compute a window
	netCost    = 150 // to net it
	writeCost  = 200 // to store it in a full refresh
	changedRow = 700 // to find and delete it, or to store it, in an incremental refresh

	// negligibleCost is what any refresh takes for its planning and its commit.
	negligibleCost = 10e6
	// blockRows is about the number of rows that a scan reads to find one.
	blockRows = 4096
)

// Sizes describes the tables of a refresh.
type Sizes struct {
	// Rows has about the number of each source's rows, and View that of the view's.
	Rows map[catalog.TableID]uint64
	View uint64
	// Count runs a query of one BIGINT.
	Count func(planner.Node) (uint64, error)
}

// FullIsCheaper estimates whether Incremental would take longer than computing the view and its state anew.
// It counts the groups that must be read again only if the answer depends on them.
func (v *View) FullIsCheaper(in Inputs, sizes Sizes) (bool, error) {
	e := &estimator{plan: newPlan(v, in), sizes: sizes, flows: map[planner.Node]flow{}}
	e.plan.updateStages()
	e.store(e.flow(v.root), float64(sizes.View))
	budget, unknown := max(e.full, negligibleCost), 0.0
	for _, r := range e.rescans {
		unknown += r.cost * r.most
	}
	for _, r := range e.rescans {
		if e.incremental > budget || e.incremental+unknown <= budget {
			break
		}
		e.incremental += r.cost * e.rescannedShare(r)
		unknown -= r.cost * r.most
	}
	return e.incremental > budget, e.err
}

// estimator adds up the costs of both kinds of refresh.
type estimator struct {
	plan              *plan
	sizes             Sizes
	flows             map[planner.Node]flow
	full, incremental float64 // the latter without rescans
	rescans           []rescan
	err               error // of the first count that has failed
}

// flow describes the output of a node.
type flow struct {
	rows, changed float64 // the sizes of the output and of its delta
	cost          float64 // of computing all rows from the sources and the stored stages
}

func (f flow) share() float64 { return f.changed / max(f.rows, 1) }

// rescan describes a stage that may read some of its groups again.
type rescan struct {
	stage  *stage
	groups float64
	cost   float64 // for all of them
	most   float64 // the greatest share of them
}

func (e *estimator) count(n planner.Node) float64 {
	var rows uint64
	if e.err == nil {
		rows, e.err = e.sizes.Count(e.plan.finish(counts(n, -1)))
	}
	return float64(rows)
}

func (e *estimator) flow(n planner.Node) (f flow) {
	if known, ok := e.flows[n]; ok {
		return known
	}
	switch n := n.(type) {
	case *planner.Values:
		f.rows = float64(len(n.Rows))
	case *planner.Scan:
		f = e.scan(n)
	case *planner.Join:
		f = e.join(n)
	case *planner.Aggregate, *planner.Window:
		f = e.stage(e.plan.view.stageOf[n])
	default:
		for _, input := range n.Inputs() {
			in := e.flow(input)
			f = flow{f.rows + in.rows, f.changed + in.changed, f.cost + in.cost}
		}
	}
	if crossing := e.plan.crossing(n); crossing != nil {
		f.changed += e.crossing(n, crossing, f)
	}
	e.flows[n] = f
	return f
}

func (e *estimator) scan(n *planner.Scan) flow {
	changes, columns := e.plan.in.Changes[n.Table.ID], float64(len(n.Projection))
	f := flow{rows: float64(e.sizes.Rows[n.Table.ID]), changed: float64(changes.Total())}
	f.cost = f.rows * columns * scanCost
	e.incremental += f.changed * columns * changeCost
	if changes.mixed() {
		e.incremental += f.changed * netCost
	}
	return f
}

// join assumes that a changed row has as many partners as any other.
func (e *estimator) join(n *planner.Join) flow {
	left, right := e.flow(n.Left), e.flow(n.Right)
	rows := max(left.rows, right.rows)
	f := flow{rows: rows, changed: rows * (left.share() + right.share()), cost: left.cost + right.cost + (left.rows+right.rows)*joinCost}
	e.incremental += f.changed*joinCost + partnersCost(left, right, rows) + partnersCost(right, left, rows)
	if !isInner(n) {
		e.incremental += rows * right.share() * netCost
	}
	return f
}

// partnersCost is the cost of finding the rows that match the delta of one side of a join.
func partnersCost(changed, other flow, joined float64) float64 {
	return min(other.rows, joined*changed.share()*blockRows)*probeCost + other.cost*min(changed.share(), 1)
}

// crossing adds the cost of the clockDelta of n, and returns its size.
func (e *estimator) crossing(n planner.Node, condition planner.Expr, f flow) float64 {
	_, joins := n.(*planner.Join)
	var rows float64
	switch {
	case joins || condition == everyRow:
		rows = 2 * f.rows
		e.incremental += 2 * f.cost
	case f.rows*netCost > negligibleCost:
		rows = e.count(union(e.plan.crossingRows(n, before, condition), e.plan.crossingRows(n, after, condition)))
	}
	e.incremental += rows * netCost
	return rows
}

func (e *estimator) stage(s *stage) flow {
	in, c := e.flow(s.input()), e.plan.changed[s]
	rows, groups, perRow := e.shape(s)
	whole := in.cost + in.rows*perRow
	e.full += whole + rows*writeCost
	out := flow{rows: rows, cost: rows * float64(width(s.node)) * scanCost}
	if c == nil {
		return out
	}
	touched := min(in.changed/groups, 1)
	again := rescan{stage: s, groups: groups, cost: whole + in.rows*joinCost, most: touched}
	e.incremental += in.changed * weighCost
	if _, window := s.node.(*planner.Window); window && s.top == nil && len(s.keys) > 0 {
		again.cost += 2 * rows * changedRow
		out.changed = in.changed
	} else {
		out.changed = 2 * rows * touched
		e.incremental += out.changed * changedRow
	}
	switch {
	case c.rescanned != nil:
		e.rescans = append(e.rescans, again)
		if s.choosesRows() {
			e.incremental += in.changed * sortCost
		}
	case s.grouping == nil && s.top == nil:
		e.incremental += whole
	}
	return out
}

// shape returns the numbers of a stage's rows and groups, and its cost for each input row.
func (e *estimator) shape(s *stage) (rows, groups, perRow float64) {
	rows = max(e.count(e.plan.storedRows(s)), 1)
	if n, ok := s.stored.(*planner.Aggregate); ok {
		return rows, rows, groupCost * math.Sqrt(float64(len(n.Calls)))
	}
	if s.top != nil {
		return rows, max(rows/float64(s.top.k), 1), 2 * groupCost
	}
	return rows, 1, sortCost
}

// rescannedShare counts the share of a stage's input that is read again.
func (e *estimator) rescannedShare(r rescan) float64 {
	c := e.plan.changed[r.stage]
	if _, window := r.stage.node.(*planner.Window); window && r.stage.top == nil {
		return e.count(c.removed) / e.flows[r.stage.node].rows
	}
	return min(e.count(c.rescanned)/r.groups, 1)
}

// store adds the costs of the view's own rows.
func (e *estimator) store(f flow, rows float64) {
	e.full += f.cost + rows*writeCost
	e.incremental += rows * min(f.share(), 2) * changedRow
}
