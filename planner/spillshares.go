package planner

import (
	"math"

	"skein/planner/internal/cost"
	"skein/planner/internal/physical"
)

// shareSpill sets SpillShares of each worker fragment that does the work of several tablets. It may then
// spill as much as the fragments that it replaces in a plan without a Cluster.
func shareSpill(plan *physical.Plan) {
	work := tabletWork{plan, make([]uint64, len(plan.Fragments))}
	for _, f := range plan.Fragments {
		if n := work.of(f); n > 1 {
			f.SpillShares = uint32(min(n, math.MaxUint32))
		}
	}
}

// tabletWork counts the tablets whose rows each fragment of a plan works on.
type tabletWork struct {
	plan   *physical.Plan
	counts []uint64 // by fragment, 0 if not known yet
}

// of returns the count of a fragment's widest input, or the sum over the inputs of a union. It is at least 1.
func (w tabletWork) of(f *physical.Fragment) uint64 {
	if f.Assignment != physical.Coordinator && w.counts[f.ID] == 0 {
		inputs, united := w.inputs(f)
		var count uint64
		for _, n := range inputs {
			if united {
				n = cost.SaturatingAdd(count, n)
			}
			count = max(count, n)
		}
		w.counts[f.ID] = max(count, 1)
	}
	return max(w.counts[f.ID], 1)
}

// inputs returns a count for each scan and each exchange input of a fragment. A merge and a
// broadcast bring a fragment the same rows in any plan, and count as 1.
func (w tabletWork) inputs(f *physical.Fragment) (counts []uint64, united bool) {
	var sent uint64 // by the producers of the current input
	for i, op := range f.Operators {
		switch op := op.(type) {
		case *physical.UnionAll:
			united = true
		case *physical.TabletScan:
			counts = append(counts, uint64(len(op.Reads())))
		case *physical.ExchangeSource:
			x := w.plan.Exchanges[op.Exchange]
			if !physical.ContinuesInput(f.Operators, i) {
				counts, sent = append(counts, 1), 0
			}
			if x.Kind == physical.HashRepartitionExchange || x.Kind == physical.SharedExchange {
				sent = cost.SaturatingAdd(sent, w.of(w.plan.Fragments[x.Producer]))
				counts[len(counts)-1] = cost.CeilDiv(sent, uint64(x.Partitions))
			}
		}
	}
	return counts, united
}
