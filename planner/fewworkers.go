package planner

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// The streams of a plan grow with the square of its workers. If they would cost more than the plan's operators, fewer
// workers finish about as soon, and leave the others free. They read the remaining tablets from their follower replicas.

// streamFactor scales the cost of the streams to that of all that comes with them: fragments, buffers and copies of build sides.
const streamFactor = 3

// The work for one row, in the units of streamCost.
const (
	scannedRowCost  = 2.0
	producedRowCost = 4.0   // by an operator other than a scan, a projection or an exchange
	textCallCost    = 20.0  // for each call or cast of text, JSON or a nested value
	resultRowCost   = 100.0 // to send a row to the client, or to write it to a file
)

// expressionCost is the work of some expressions for one row. Equalities, and calls of fixed-width values, count nothing.
func expressionCost(exprs []logical.Expr) (work float64) {
	variable := func(e logical.Expr) bool { return coltype.Of(catalog.PhysicalType(e.Type())).Width == 0 }
	for _, e := range exprs {
		logical.Walk(e, func(e logical.Expr) {
			switch e := e.(type) {
			case *logical.Call:
				if e.Func != "=" && e.Func != "<>" && (variable(e) || slices.ContainsFunc(e.Args, variable)) {
					work += textCallCost
				}
			case *logical.Cast:
				if variable(e) || variable(e.Arg) {
					work += textCallCost
				}
			}
		})
	}
	return work
}

// choosesWorkers reports whether the planner may leave out some leaders.
func (p *distributor) choosesWorkers() bool {
	return p.cluster != nil && !p.routed && !p.readsFiles && p.on(rules.FewWorkers) && p.on(rules.ShareScans)
}

// lastStepsOf returns the nodes from the root down to the first aggregate, as long as they keep one stream in order. If one
// worker runs them, the coordinator only forwards the result.
func lastStepsOf(n logical.Node) []logical.Node {
	switch n.(type) {
	case *logical.Project, *logical.Filter, *logical.Limit, *logical.Sort:
		if _, window := n.Inputs()[0].(*logical.Window); window { // A filter is planned together with its window.
			return nil
		}
		return append(lastStepsOf(n.Inputs()[0]), n)
	case *logical.Aggregate:
		return []logical.Node{n}
	}
	return nil
}

// fewerWorkers returns the workers to which a second pass should keep, or nil if all are worth their streams. result
// is the estimated rows of the plan.
func (p *distributor) fewerWorkers(result uint64) []catalog.NodeID {
	if !p.choosesWorkers() || p.keepsWorkers {
		return nil
	}
	work, streams, used := p.weigh()
	if streams == 0 || work == 0 {
		return nil
	}
	work += resultRowCost * float64(result)
	most := used * 3 / 4 // A smaller step would not pay for the followers' read barriers.
	wanted := int(math.Ceil(float64(used) * math.Sqrt(work/(streamFactor*streamCost*float64(streams)))))
	var chosen []catalog.NodeID
	for wanted <= most && len(chosen) < most {
		next := p.bestReader(chosen)
		if next == 0 {
			break
		}
		chosen = append(chosen, next)
		if len(chosen) >= wanted && !slices.ContainsFunc(p.tableScans, func(t *tableScan) bool { return !t.dividesAmong(chosen) }) {
			return chosen
		}
	}
	return nil
}

// weigh returns the estimated work of the plan so far, its streams between workers, and the number of those workers.
func (p *distributor) weigh() (work float64, streams, workers int) {
	for _, scan := range p.tableScans {
		work += (scannedRowCost + expressionCost(logical.Optional(scan.ops[0].Filter))) * float64(scan.rows)
		if r := scan.ranges; r != nil && scan.placementUsed && !r.local {
			streams += 2 * (len(r.nodes) - 1)
		}
	}
	nodes := map[catalog.NodeID]bool{}
	for _, b := range p.graph.fragments {
		if b.fused || b.onCoordinator() {
			continue
		}
		nodes[b.Assignment.Node] = true
		b.recordEstimate()
		for i, rows := range b.OperatorRows {
			switch op := b.Operators[i].(type) {
			case *physical.TabletScan, *physical.ExchangeSource, *physical.ExchangeSink:
			case *physical.ProjectOp:
				work += expressionCost(op.Exprs) * float64(rows)
			default:
				work += producedRowCost * float64(rows)
			}
		}
	}
	for _, e := range p.graph.edges {
		if !e.consumer.onCoordinator() && e.producer.Assignment.Node != e.consumer.Assignment.Node {
			streams++
		}
	}
	return work, streams, len(nodes)
}

// bestReader returns the further worker that can read the most of the tablets that the chosen ones lack, or else of those
// that few of them have. It returns 0 if there is none. The first worker follows the plan's size instead, so that different
// queries do not all take the same workers.
func (p *distributor) bestReader(chosen []catalog.NodeID) catalog.NodeID {
	gains := map[catalog.NodeID]float64{}
	for _, scan := range p.tableScans {
		for _, state := range scan.states {
			gain := math.Pow(8, -float64(len(logical.IntersectNodes(state.readers(), chosen))))
			for _, node := range state.readers() {
				if !slices.Contains(chosen, node) {
					gains[node] += gain
				}
			}
		}
	}
	nodes := slices.Sorted(maps.Keys(gains))
	switch {
	case len(nodes) == 0:
		return 0
	case len(chosen) == 0:
		return nodes[len(p.graph.fragments)%len(nodes)]
	}
	return slices.MaxFunc(nodes, func(a, b catalog.NodeID) int { return cmp.Compare(gains[a], gains[b]) })
}

// dividesAmong reports whether some workers can read all tablets of a scan, in about equal shares.
func (t *tableScan) dividesAmong(workers []catalog.NodeID) bool {
	loads := loadsOf(keepTo(t.states, workers))
	_, unread := loads[0]
	return !unread && even(busiest(loads), t.rows/uint64(min(len(workers), len(t.states))))
}

// loadsOf returns the rows that each worker reads by default.
func loadsOf(states []TabletState) map[catalog.NodeID]uint64 {
	loads := map[catalog.NodeID]uint64{}
	for _, state := range states {
		loads[state.leader()] += state.Rows
	}
	return loads
}

func busiest(loads map[catalog.NodeID]uint64) (most uint64) {
	for _, rows := range loads {
		most = max(most, rows)
	}
	return most
}

// keepTo returns the states of tablets as if only some workers were live. The worker with the fewest rows so far comes
// first in each, and the leader wins a tie. Tablets with few choices are assigned first.
func keepTo(states []TabletState, workers []catalog.NodeID) []TabletState {
	states = slices.Clone(states)
	order := make([]*TabletState, len(states))
	for i := range states {
		order[i], states[i].CaughtUp = &states[i], logical.IntersectNodes(states[i].readers(), workers)
	}
	slices.SortStableFunc(order, func(a, b *TabletState) int { return cmp.Compare(len(a.CaughtUp), len(b.CaughtUp)) })
	loads := map[catalog.NodeID]uint64{}
	for _, s := range order {
		slices.SortStableFunc(s.CaughtUp, func(a, b catalog.NodeID) int { return cmp.Compare(loads[a], loads[b]) })
		s.Live = s.CaughtUp
		loads[s.leader()] += s.Rows
	}
	return states
}
