package planner

import (
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/physical"
)

// An exchange between two stages has a stream for each pair of fragments, and an empty stream costs as much as some
// thousand rows. Few rows are therefore cheaper to send through one fragment, which needs one stream for each fragment.

// relay gathers the rows of a stage in a new fragment on one of its workers. Successive relays take different workers.
func (g *graph) relay(s *stage) *stage {
	at := s.producers[g.inputs%len(s.producers)].Assignment
	b := g.newFragment(at, s.est.Rows, s.est.Bytes)
	b.relays = true
	g.wire(s, []*fragmentBuilder{b}, physical.MergeExchange, nil, false)
	return &stage{producers: []*fragmentBuilder{b}, schema: s.schema, est: s.est, places: []physical.Assignment{at}}
}

// relayedIfSmall returns the stage that should send the rows of s to some consumers: a relay, or else s. Each row goes to
// copies of them.
func (g *graph) relayedIfSmall(s *stage, consumers, copies int) *stage {
	senders := len(s.producers)
	saved := senders*consumers - senders - consumers
	if g.cluster == nil || !g.on(rules.RelayExchanges) || saved < threshold.RelayedStreams.Int() || s.est.Rows == 0 ||
		relayedCost(s.est)*float64(1+copies) > float64(saved)*streamCost/relayMargin {
		return s
	}
	return g.relay(s)
}

// relayedCost is transferCost through a relay. Text loses its dictionary on the way there, and stays without it.
func relayedCost(e cost.Estimate) float64 {
	return rowCost*float64(e.Rows) + byteCost*float64(e.DecodedBytes())
}

const (
	// streamCost is the cost of both ends of a stream without rows, in the units of transferCost.
	streamCost = 300_000.0
	// relayMargin is the factor by which the saved streams must outweigh the work of a relay, which one worker does alone.
	relayMargin = 4
)
