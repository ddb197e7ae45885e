package viewdelta

import (
	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
)

// The costs of one row, in about a nanosecond of one core. `make bench-views` checks the choices that follow from them.
const (
	scanCost     = 2    // to read one of its columns
	changeCost   = 4    // to decode one column for the change feed
	probeCost    = 2    // to test it against the keys of a delta
	joinCost     = 3    // to join it
	groupCost    = 4    // to find its group, or to compare it with the first k
	distinctCost = 18   // to find it among the distinct values
	missCost     = 100  // to weigh it in a group among more than cachedGroups
	resultCost   = 30   // to make a group for it
	weighCost    = 50   // to add it to a group with its weight
	sortCost     = 300  // to compute a window
	netCost      = 400  // to net it
	rankCost     = 1800 // to net and rank it with the stored first rows
	writeCost    = 500  // to replace it in a full refresh
	updateCost   = 2200 // to find and delete it, or to store it, in the state or in an incremental refresh

	// cachedGroups fit the cache of a core.
	cachedGroups = 30_000
	// countCost is about what a further query takes for its planning.
	countCost = 3e6
	// negligibleCost is about what any refresh takes for its planning and its commit.
	negligibleCost = 15e6
	// deleteSpan is about the number of rows that the change feed decodes for a deleted one.
	deleteSpan = 400
	// blockRows is about the number of rows that a scan reads to find one.
	blockRows = 4096
)

// Sizes describes the tables of a refresh.
type Sizes struct {
	// Rows has about the number of each source's rows, and View that of the view's.
	Rows map[catalog.TableID]uint64
	View uint64
	// StaleState says that the stages are those of an earlier refresh than the last.
	StaleState bool
	// Count runs a query of one BIGINT.
	Count func(planner.Node) (uint64, error)
}

// Costs has the estimates for the ways to refresh a view. In the zero value, all are negligible.
type Costs struct {
	incremental float64
	query       float64 // of a full refresh without the state
	state       float64 // what computing and storing the stages adds to that
}

// FullIsCheaper reports whether applying the changes would take longer than a full refresh may.
func (c Costs) FullIsCheaper() bool { return c.incremental > c.budget() }

func (c Costs) budget() float64 { return max(c.query+min(c.state, c.stateAllowance()), negligibleCost) }

// stateAllowance is what keeping the state may add to the cost of the query.
func (c Costs) stateAllowance() float64 { return max(c.query/4, negligibleCost) }

// StateIsCostly reports whether a full refresh would take much longer with the state than without it.
func (c Costs) StateIsCostly() bool { return c.state > c.stateAllowance() }

// StateWouldPay reports whether changes like these are so few that a stale state is worth computing again.
func (c Costs) StateWouldPay() bool { return c.incremental <= max(c.query/2, negligibleCost) }

// Estimate first assumes the worst about the groups that the changes touch, and counts them only if that is too costly.
func (v *View) Estimate(in Inputs, sizes Sizes) (Costs, error) {
	e := &estimator{plan: newPlan(v, in), sizes: sizes, stored: map[*stage]float64{}, crossed: map[planner.Node]float64{}}
	e.plan.updateStages()
	if e.estimate(); e.FullIsCheaper() || sizes.StaleState && !e.StateWouldPay() {
		e.spare = e.budget() / 4
		e.estimate()
	}
	return e.Costs, e.err
}

// estimator adds up the costs of a refresh.
type estimator struct {
	plan    *plan
	sizes   Sizes
	stored  map[*stage]float64       // the counted rows of stages
	crossed map[planner.Node]float64 // the counted rows that cross the bounds of periods
	spare   float64                  // what may still be spent on counting parts of the incremental plan
	err     error                    // of the first count that has failed

	flows map[planner.Node]flow
	Costs
}

func (e *estimator) estimate() {
	e.flows, e.Costs = map[planner.Node]flow{}, Costs{}
	f, rows := e.flow(e.plan.view.root), float64(e.sizes.View)
	if e.plan.in.View.HasFrozenPeriods() { // No refresh writes their rows.
		rows = min(rows, f.rows)
	}
	e.query += f.cost + rows*writeCost
	e.incremental += f.mixed*netCost + rows*min(f.share(), 2)*updateCost
}

// flow describes the output of a node.
type flow struct {
	rows, changed float64 // the sizes of the output and of its delta
	cost          float64 // of computing all rows from the sources and the stored stages
	mixed         float64 // the changes of tables that are netted, unless the reader takes a grossDelta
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
			f = flow{f.rows + in.rows, f.changed + in.changed, f.cost + in.cost, f.mixed + in.mixed}
		}
	}
	if !passesChanges(n) {
		e.incremental, f.mixed = e.incremental+f.mixed*netCost, 0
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
		f.mixed = f.changed
	}
	return f
}

// join assumes that a changed row has as many partners as any other.
func (e *estimator) join(n *planner.Join) flow {
	left, right := e.flow(n.Left), e.flow(n.Right)
	rows := max(left.rows, right.rows)
	f := flow{rows: rows, changed: rows * (left.share() + right.share()), cost: left.cost + right.cost + (left.rows+right.rows)*joinCost}
	f.mixed = left.mixed + right.mixed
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
		return flow{f.rows, f.changed + 2*f.rows, f.cost, f.mixed}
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
	rows := e.storedRows(s)
	plain, whole := computeCost(s, in, s.node), computeCost(s, in, s.stored)
	e.query += plain + rows*resultCost
	e.state += whole - plain + rows*updateCost
	if s.grouping != nil && rows > cachedGroups {
		e.incremental += in.changed * missCost
	}
	out := flow{rows: rows, cost: rows * float64(width(s.node)) * scanCost}
	if c == nil {
		return out
	}
	e.incremental += deltaCost(s, c, in)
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
	if c.rescanned != nil && !e.sizes.StaleState {
		lost := touched
		if e.worthCounting(lost * reread) {
			lost = min(e.count(c.rescanned)/groups, 1)
		}
		e.incremental += lost*reread + min(lost*blockRows, 1)*in.cost/2 // A few groups have rows in most blocks.
	}
	out.changed = 2 * rows * touched
	return out
}

// deltaCost is the cost of turning the delta of a stage's input into changes of its groups.
func deltaCost(s *stage, c *stageChange, in flow) float64 {
	cost := in.changed * weighCost
	if !s.takesGrossDelta() {
		cost += in.mixed * netCost
	}
	if s.top != nil && !c.grows {
		cost += in.changed * rankCost
	}
	return cost
}

// worthCounting reports whether to replace an assumed cost by a count, which repeats the work of the plan so far.
func (e *estimator) worthCounting(assumed float64) bool {
	if e.incremental+countCost >= min(e.spare, assumed) || assumed < negligibleCost/10 {
		return false
	}
	e.spare -= e.incremental + countCost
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

// computeCost is the cost of computing all rows of the node or the stored node of a stage, with its input.
func computeCost(s *stage, in flow, node planner.Node) float64 {
	switch n, aggregates := node.(*planner.Aggregate); {
	case aggregates:
		return aggregateCost(n, s.node.(*planner.Aggregate), in)
	case s.top == nil:
		return in.cost + in.rows*sortCost
	case len(s.keys) == 0 && readsOneTable(s.input()): // The scan reads the other columns late.
		return min(in.cost, in.rows*scanCost)
	}
	return in.cost + in.rows*groupCost
}

// aggregateCost is computeCost for n, which is an aggregate of the query or its stored form.
func aggregateCost(n, written *planner.Aggregate, in flow) float64 {
	var perRow float64
	switch {
	case readsMetadata(n):
		return in.cost / 4
	case len(written.Calls) == 0:
		perRow = distinctCost
	case len(n.GroupBy) > 0:
		perRow = groupCost
	}
	for _, c := range n.Calls {
		perRow += callCost(c)
	}
	return in.cost + in.rows*perRow
}

// callCost is the cost of passing one row to a call.
func callCost(c planner.AggCall) float64 {
	switch f := whole(c.Func); {
	case !c.Decomposable():
		return distinctCost
	case finishers[c.Func] != "":
		return 0.7
	case f == aggregate.MinTies || f == aggregate.MaxTies: // Two calls share the work.
		return 1.8
	case byKey[f] != "" || choosesByOrder(c):
		return 9
	}
	return 3
}
