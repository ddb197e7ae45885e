package viewdelta

import (
	"math"

	"skein/catalog"
	"skein/planner"
)

// The costs of one row, in about a nanosecond of one core. `make bench-views` checks the choices that follow from them.
const (
	scanCost   = 2    // to read one of its columns
	changeCost = 8    // to read one column from the change feed, which has no cache
	probeCost  = 2    // to test it against the keys of a delta
	joinCost   = 5    // to join it
	groupCost  = 4    // to add it to a group, or to compare it with the first k
	weighCost  = 40   // to add it to a group with its weight
	sortCost   = 300  // to compute a window
	netCost    = 400  // to net it
	writeCost  = 700  // to replace it in a full refresh
	updateCost = 1500 // to find and delete it, or to store it, in an incremental refresh

	// negligibleCost is about what any refresh takes for its planning and its commit.
	negligibleCost = 15e6
	// deleteSpan is about the number of rows that the change feed decodes for a deleted one.
	deleteSpan = 100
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
// It first assumes the worst about the groups that the changes touch, and counts them only if that is too costly.
func (v *View) FullIsCheaper(in Inputs, sizes Sizes) (bool, error) {
	e := &estimator{plan: newPlan(v, in), sizes: sizes, stored: map[*stage]float64{}, crossed: map[planner.Node]float64{}}
	e.plan.updateStages()
	e.estimate()
	budget := max(e.full, negligibleCost)
	if e.incremental > budget {
		e.spare = budget / 3
		e.estimate()
	}
	return e.incremental > budget, e.err
}

// estimator adds up the costs of both kinds of refresh.
type estimator struct {
	plan    *plan
	sizes   Sizes
	stored  map[*stage]float64       // the counted rows of stages
	crossed map[planner.Node]float64 // the counted rows that cross the bounds of periods
	spare   float64                  // what may still be spent on counting parts of the incremental plan
	err     error                    // of the first count that has failed

	flows             map[planner.Node]flow
	full, incremental float64
}

func (e *estimator) estimate() {
	e.flows, e.full, e.incremental = map[planner.Node]flow{}, 0, 0
	f, rows := e.flow(e.plan.view.root), float64(e.sizes.View)
	e.full += f.cost + rows*writeCost
	e.incremental += rows * min(f.share(), 2) * updateCost
}

// flow describes the output of a node.
type flow struct {
	rows, changed float64 // the sizes of the output and of its delta
	cost          float64 // of computing all rows from the sources and the stored stages
}

func (f flow) share() float64 { return f.changed / max(f.rows, 1) }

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
		f = e.aged(n, crossing, f)
	}
	e.flows[n] = f
	return f
}

func (e *estimator) scan(n *planner.Scan) flow {
	changes, columns := e.plan.in.Changes[n.Table.ID], float64(len(n.Projection))
	f := flow{rows: float64(e.sizes.Rows[n.Table.ID]), changed: float64(changes.Total())}
	f.cost = f.rows * columns * scanCost
	e.incremental += (f.changed + min(float64(changes.Deletes)*deleteSpan, f.rows)) * columns * changeCost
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

// aged adds the clockDelta of n to its flow.
func (e *estimator) aged(n planner.Node, crossing planner.Expr, f flow) flow {
	if _, joins := n.(*planner.Join); joins || crossing == everyRow {
		e.incremental += 2 * (f.cost + f.rows*netCost)
		return flow{f.rows, f.changed + 2*f.rows, f.cost}
	}
	if _, known := e.crossed[n]; !known && f.rows*netCost > negligibleCost {
		e.crossed[n] = e.count(union(e.plan.crossingRows(n, before, crossing), e.plan.crossingRows(n, after, crossing)))
	}
	f.changed += e.crossed[n]
	if !onlyFilters(n) {
		e.incremental += e.crossed[n] * netCost
	} else if readsOneTable(n) && f.changed*weighCost > negligibleCost { // The period may have fewer rows than its changes.
		rows := e.count(e.plan.rows(n, after, restriction{}))
		f.rows, f.cost = rows, f.cost*rows/max(f.rows, 1)
	}
	return f
}

func (e *estimator) stage(s *stage) flow {
	in, c := e.flow(s.input()), e.plan.changed[s]
	rows, whole := e.storedRows(s), computeCost(s, in)
	e.full += whole + rows*writeCost
	out := flow{rows: rows, cost: rows * float64(width(s.node)) * scanCost}
	if c == nil {
		return out
	}
	e.incremental += in.changed * weighCost
	groups, reread := rows, whole+in.rows*joinCost
	if s.top != nil {
		groups = max(rows/float64(s.top.k), 1)
	} else if _, window := s.node.(*planner.Window); window {
		groups = 1 // Any partition may have most rows.
	}
	touched, perShare := min(in.changed/groups, 1), 2*rows*updateCost
	if s.grouping == nil && s.top == nil {
		perShare += reread
	}
	if len(s.keys) == 0 {
		touched = 1
	} else if e.worthCounting(touched * perShare) {
		touched = e.count(c.removed) / rows // New groups cost about the same in both modes.
	}
	e.incremental += touched * perShare
	if c.rescanned != nil {
		e.incremental += in.changed * sortCost
		lost := touched
		if e.worthCounting(lost * reread) {
			lost = min(e.count(c.rescanned)/groups, 1)
		}
		e.incremental += lost * reread
	}
	out.changed = 2 * rows * touched
	return out
}

// worthCounting reports whether to replace an assumed cost by a count, which repeats the work of the plan so far.
func (e *estimator) worthCounting(assumed float64) bool {
	if e.incremental >= min(e.spare, assumed) || assumed < negligibleCost/10 {
		return false
	}
	e.spare -= e.incremental
	return true
}

// storedRows returns the number of a stage's rows, and at least 1.
func (e *estimator) storedRows(s *stage) float64 {
	if n, ok := s.node.(*planner.Aggregate); ok && len(n.GroupBy) == 0 {
		return 1
	}
	if e.stored[s] == 0 {
		e.stored[s] = max(e.count(e.plan.storedRows(s)), 1)
	}
	return e.stored[s]
}

// computeCost is the cost of computing a whole stage, with its input.
func computeCost(s *stage, in flow) float64 {
	switch n, aggregates := s.stored.(*planner.Aggregate); {
	case aggregates:
		return in.cost + in.rows*groupCost*math.Sqrt(float64(len(n.Calls)))
	case s.top == nil:
		return in.cost + in.rows*sortCost
	case len(s.keys) == 0 && readsOneTable(s.input()): // The scan reads the other columns late.
		return min(in.cost, in.rows*scanCost)
	}
	return in.cost + in.rows*groupCost
}
