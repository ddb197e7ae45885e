package placement

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/covers"
)

// missedCovers counts the covers that have no replica of a tablet, as if the one on from had moved to to. Either may be 0 for none.
func (p *planner) missedCovers(t *Tablet, from, to catalog.NodeID) int {
	return p.coversOf(t).Missed(t.Replicas, from, to)
}

func (p *planner) coversOf(t *Tablet) covers.Covers {
	replicas := cmp.Or(t.Want, len(t.Replicas))
	all, known := p.covers[replicas]
	if !known {
		var workers []covers.Worker
		for _, n := range p.nodes {
			if n.InCovers {
				workers = append(workers, covers.Worker{ID: n.ID, Zone: n.Zone, Unfit: !n.Keeps || n.Low})
			}
		}
		all = covers.Of(workers, replicas)
		p.covers[replicas] = all
	}
	return all
}

// staysSpread reports whether a tablet is spread over the zones and the covers at least as well after a move.
func (p *planner) staysSpread(t *Tablet, from, to catalog.NodeID) bool {
	return p.missedCovers(t, from, to) <= p.missedCovers(t, 0, 0) && p.zoneConflicts(t, from, to) <= p.zoneConflicts(t, 0, 0)
}

// cover moves followers into the covers that lack their tablet. Leaders stay, so it never undoes a step of level.
func (p *planner) cover() {
	for _, t := range p.tablets {
		if p.full() {
			return
		}
		mayMove := p.optional(t) && !p.dormant(t)
		if !mayMove || t.WholeTable || p.missedCovers(t, 0, 0) == 0 {
			continue
		}
		if from, to := p.coveringMove(t); to != nil && p.mayTake(to, t) {
			p.move(t, from, to, from.ID, Cover)
		}
	}
}

// coveringMove returns the move into a missed cover that leaves the nodes most even, or nil.
func (p *planner) coveringMove(t *Tablet) (bestFrom, bestTo *nodeState) {
	missed := p.missedCovers(t, 0, 0)
	for _, id := range t.Replicas {
		from := p.node(id)
		if from == nil || id == t.Leader {
			continue
		}
		for _, to := range p.nodes {
			helps := p.missedCovers(t, id, to.ID) < missed && p.staysSpread(t, id, to.ID)
			if !helps || !p.mayTakeLater(to, t) || !p.roomForUnit(to, t) {
				continue
			}
			if bestTo == nil || cmp.Or(p.held.excess(t, id, to.ID)-p.held.excess(t, bestFrom.ID, bestTo.ID),
				(from.replicaCost-to.replicaCost)-(bestFrom.replicaCost-bestTo.replicaCost)) > 0 {
				bestFrom, bestTo = from, to
			}
		}
	}
	return bestFrom, bestTo
}

// relayReplicas evens out the sets in which the covers forbid every single move that would help.
func (p *planner) relayReplicas() {
	for _, t := range p.tablets {
		s := p.sets[t.Set]
		if s == nil || s.tablets[0] != t || len(p.coversOf(t)) == 0 || len(p.plan.Moves)+2 > p.limits.Moves {
			continue
		}
		if !slices.ContainsFunc(s.tablets, func(t *Tablet) bool { return !p.optional(t) }) {
			p.relayOnce(s)
		}
	}
}

// relayOnce plans two moves: from the node with the most of a set to another, and from there to the node with the least.
func (p *planner) relayOnce(s *set) {
	sample := s.tablets[0]
	nodes := slices.DeleteFunc(slices.Clone(p.nodes), func(n *nodeState) bool { return !n.mayLead() })
	if len(nodes) < 3 {
		return
	}
	slices.SortStableFunc(nodes, func(a, b *nodeState) int { return cmp.Compare(p.held.excess(sample, a.ID, b.ID), 0) })
	least, most, slack := nodes[0], nodes[len(nodes)-1], s.slack*int64(len(sample.Replicas))
	follower := func(from, to *nodeState) *Tablet {
		for _, t := range s.tablets {
			follows := t.Leader != from.ID && slices.Contains(t.Replicas, from.ID)
			helps := follows && s.matters(t) && p.held.gain(t, most.ID, least.ID) > slack
			if helps && p.mayTake(to, t) && p.roomForUnit(to, t) && p.staysSpread(t, from.ID, to.ID) {
				return t
			}
		}
		return nil
	}
	for _, via := range nodes[1 : len(nodes)-1] {
		in, out := follower(most, via), follower(via, least)
		if in == nil || out == nil {
			continue
		}
		worth := float64(p.held.gain(in, most.ID, via.ID))*float64(in.Weight) +
			float64(p.held.gain(out, via.ID, least.ID)+in.Weight)*float64(out.Weight) // as in leveling.worth
		if worth > float64(slack)*float64(max(in.Weight, out.Weight)) {
			p.move(in, most, via, most.ID, Even)
			p.move(out, via, least, via.ID, Even)
			return
		}
	}
}
