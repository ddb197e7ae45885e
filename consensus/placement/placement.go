// Package placement plans replica moves and leadership transfers. It is a pure function without I/O, clocks or random
// numbers: the same description of a cluster always gives the same plan.
//
// It may import only catalog and covers. Package consensus gathers the description and executes the plan.
//
// # Rules
//
// Replicas leave nodes that may not keep them, and nodes that are low on space. The replicas of one tablet are on
// different nodes, and in as many zones as possible. Within those constraints, the plan balances each node's total cost
// of replicas, and its total cost of leaderships. A tablet's cost combines its bytes, its load and a constant.
//
// Every balancing move reduces the sum over the nodes of the squared replica cost, and every transfer does the same for
// the leadership cost. Successive plans therefore converge, and nothing moves back and forth. The same sums over the
// tablets of each set (Tablet.Set) take priority, that of the leaders first. A tablet with an Anchor is not balanced
// itself: it follows its anchor.
//
// A tablet should also have a replica in each cover. That ranks below the zones and the leaders of a set, and above the other sums.
package placement

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/covers"
)

// Node is a node that may hold replicas.
type Node struct {
	ID   catalog.NodeID
	Zone string // "" is a zone like any other
	// Takes says that the node may receive replicas and leaderships. Keeps says that its current ones may stay.
	Takes, Keeps bool
	// Capacity is what the node can store, in bytes, 0 for unknown.
	Capacity int64
	// Arriving is the number of moves to the node that are in progress.
	Arriving int
	// Unreachable says that the node has no recent heartbeat, or cannot be connected to.
	Unreachable bool
	// Low says that the node is low on disk space. It gets no replicas and no leaderships, and
	// its replicas leave where another node has room.
	Low bool
	// Room is how many more bytes may be placed on the node, if Measured is set.
	Room     int64
	Measured bool
	// InCovers says that the node is one of those that are divided into covers.
	InCovers bool
}

// Tablet is a tablet and where its replicas are.
type Tablet struct {
	ID       catalog.TabletID
	Replicas []catalog.NodeID
	Leader   catalog.NodeID // 0 for unknown
	Bytes    int64          // of one replica
	Load     int64          // statements per second
	Needs    int64          // the room that a new replica takes
	// Busy tablets are not changed, because another operation is running on them. Their replicas still count, including
	// those that are being moved.
	Busy bool
	// Want is how many replicas the tablet should have. 0 keeps the count.
	Want int
	// Set groups the tablets that queries scan together, and is the id of one of them. Their replicas and leaders are
	// balanced over the nodes. 0 means no set.
	Set catalog.TabletID
	// Weight is the tablet's part of its set, in any unit. In a set without weights, all tablets count equally, and no
	// replica is moved only to balance the leaders.
	Weight int64
	// Anchor is the tablet whose nodes and leader this one should have, or 0. An anchor has
	// no Anchor itself. It forms a unit with the tablets that name it.
	Anchor catalog.TabletID
	// Fixed tablets take only necessary steps, and are not balanced.
	Fixed bool
	// WholeTable says that its table has no other tablet. Each replica then covers the table, wherever it is.
	WholeTable bool
}

// Limits bounds a plan.
type Limits struct {
	Moves     int // at most
	PerNode   int // moves to any one node, at most
	Transfers int // at most
}

// Reason is the cause of a move or a transfer.
type Reason string

// The reasons, the most urgent first.
const (
	Evacuate Reason = "the node gives up its replicas"
	Relieve  Reason = "the node is low on disk space"
	Resize   Reason = "the table asks for another number of replicas"
	Spread   Reason = "its zone has another replica"
	Colocate Reason = "the tablets that it joins with are elsewhere"
	Cover    Reason = "a cover of workers lacks the tablet"
	Even     Reason = "the node carries more than others"
	Lead     Reason = "the node leads more than others"
)

// Optional reports whether a move for this reason can wait for writes and locks.
func (r Reason) Optional() bool { return r == Even || r == Colocate || r == Cover }

// Move says that the replica of a tablet on one node should be on another.
// For Resize, From is 0 to add a replica, and To is 0 to remove one.
type Move struct {
	Tablet   catalog.TabletID
	From, To catalog.NodeID
	Reason   Reason
}

// Plan lists the steps to take. Any subset of them may be executed, in any order, before the next plan is made.
type Plan struct {
	Moves     []Move
	Transfers []Move // of leaderships
	// Stuck lists the replicas that must leave a node but have no target.
	Stuck []Move
}

// costScale is the cluster's total in each of the three parts of a tablet's cost: bytes, load and the count of tablets.
const costScale = 1_000_000

// A step must gain more than the tablet's cost divided by minGainDivisor.
const minGainDivisor = 5

// A cluster with less than this per tablet is treated as having this much. Small values differ by chance, and must not
// cause moves.
const (
	minBytes = 16 << 20
	minLoad  = 100
)

// nodeState is a node with the effects of the steps planned so far.
type nodeState struct {
	Node
	bytes       int64
	replicaCost int64 // the total cost of its replicas
	leaderCost  int64 // the total cost of the tablets that it leads
}

// mayLead reports whether a node, which may be nil, could be given a leadership.
func (n *nodeState) mayLead() bool { return n != nil && n.Takes && n.Keeps && !n.Low }

type planner struct {
	limits  Limits
	nodes   []*nodeState // by id
	tablets []*Tablet    // by id, copies
	cost    map[catalog.TabletID]int64
	plan    Plan

	held, led setCounts
	sets      map[catalog.TabletID]*set
	units     map[*Tablet][]*Tablet // the other members, by anchor
	anchors   map[*Tablet]*Tablet   // by member
	covers    map[int]covers.Covers // by replica count
}

// Make returns the plan for a cluster. Nodes and tablets may come in any order.
func Make(nodes []Node, tablets []Tablet, limits Limits) Plan {
	p := newPlanner(nodes, tablets, limits)
	p.evacuate()
	p.relieve()
	p.resize()
	p.spread()
	p.followLeaders()
	p.follow(true)
	p.level()
	p.follow(false)
	p.cover()
	p.even()
	p.relayReplicas()
	p.lead()
	return p.plan
}

func newPlanner(nodes []Node, tablets []Tablet, limits Limits) *planner {
	p := &planner{
		limits: limits, cost: make(map[catalog.TabletID]int64, len(tablets)), held: setCounts{}, led: setCounts{},
		sets: map[catalog.TabletID]*set{}, units: map[*Tablet][]*Tablet{}, anchors: map[*Tablet]*Tablet{},
		covers: map[int]covers.Covers{},
	}
	for _, n := range nodes {
		p.nodes = append(p.nodes, &nodeState{Node: n})
	}
	slices.SortFunc(p.nodes, func(a, b *nodeState) int { return cmp.Compare(a.ID, b.ID) })
	var bytes, load int64
	for _, t := range tablets {
		t.Replicas = slices.Clone(t.Replicas)
		p.tablets = append(p.tablets, &t)
		bytes += max(t.Bytes, 0)
		load += max(t.Load, 0)
	}
	bytes, load = max(bytes, minBytes*int64(len(tablets))), max(load, minLoad*int64(len(tablets)))
	slices.SortFunc(p.tablets, func(a, b *Tablet) int { return cmp.Compare(a.ID, b.ID) })
	for _, t := range p.tablets {
		p.cost[t.ID] = costScale/int64(len(tablets)) + part(t.Bytes, bytes) + part(t.Load, load)
	}
	p.gatherUnits()
	p.gatherSets()
	for _, t := range p.tablets {
		cost := p.cost[t.ID]
		p.led.reassign(t, 0, t.Leader)
		for _, id := range t.Replicas {
			p.held.reassign(t, 0, id)
			if n := p.node(id); n != nil {
				n.replicaCost += cost
				n.bytes += max(t.Bytes, 0)
			}
		}
		if n := p.node(t.Leader); n != nil {
			n.leaderCost += p.leadCost(t)
		}
	}
	return p
}

// part returns one/all in units of costScale. It uses floating point, because the product could overflow.
func part(one, all int64) int64 {
	if all <= 0 || one <= 0 {
		return 0
	}
	return int64(float64(one) / float64(all) * costScale)
}

func (p *planner) node(id catalog.NodeID) *nodeState {
	at, ok := slices.BinarySearchFunc(p.nodes, id, func(n *nodeState, id catalog.NodeID) int { return cmp.Compare(n.ID, id) })
	if !ok {
		return nil
	}
	return p.nodes[at]
}

// zoneConflicts counts the pairs of a tablet's replicas that share a zone, as if the replica on from had moved to to.
// Either may be 0 for none.
func (p *planner) zoneConflicts(t *Tablet, from, to catalog.NodeID) int {
	zones := map[string]int{}
	for _, id := range t.Replicas {
		if id != from {
			p.addZone(zones, id)
		}
	}
	p.addZone(zones, to)
	pairs := 0
	for n := range maps.Values(zones) {
		pairs += n * (n - 1) / 2
	}
	return pairs
}

func (p *planner) addZone(zones map[string]int, id catalog.NodeID) {
	if n := p.node(id); n != nil {
		zones[n.Zone]++
	}
}

// target returns the best node for a replica that leaves from. It prefers, in order: the fewest zone conflicts, a node
// with the tablet's unit, the fewest missed covers, the least of its set, and the lowest cost. It returns nil if there is
// none, or if the node of the unit or the cover can accept the replica only later.
func (p *planner) target(t *Tablet, from catalog.NodeID) *nodeState {
	var best *nodeState
	fewest, source := 0, p.node(from)
	urgent := source == nil || source.Unreachable || source.Low
	for _, n := range p.nodes {
		worthWaiting := p.affinity(t, n.ID) > 0 || !urgent && p.missedCovers(t, from, n.ID) < p.missedCovers(t, from, 0)
		if !p.mayTakeLater(n, t) || !p.mayTake(n, t) && !worthWaiting {
			continue
		}
		pairs := p.zoneConflicts(t, from, n.ID)
		if best == nil || cmp.Or(pairs-fewest, p.affinity(t, best.ID)-p.affinity(t, n.ID),
			p.missedCovers(t, from, n.ID)-p.missedCovers(t, from, best.ID), cmp.Compare(p.held.excess(t, n.ID, best.ID), 0),
			cmp.Compare(n.replicaCost, best.replicaCost)) < 0 {
			best, fewest = n, pairs
		}
	}
	if best == nil || !p.mayTake(best, t) {
		return nil
	}
	return best
}

// mayTake reports whether a node could have a replica of a tablet.
func (p *planner) mayTake(n *nodeState, t *Tablet) bool {
	return n.Arriving < p.limits.PerNode && p.mayTakeLater(n, t)
}

// mayTakeLater is mayTake without the limit on concurrent moves to the node.
func (p *planner) mayTakeLater(n *nodeState, t *Tablet) bool {
	return n.Takes && n.Keeps && p.fits(n, t) && !slices.Contains(t.Replicas, n.ID)
}

// fits reports whether a node has room for a tablet, leaving a tenth.
func (p *planner) fits(n *nodeState, t *Tablet) bool {
	return n.hasRoom(t.Needs) && (n.Capacity <= 0 || n.bytes+t.Bytes <= n.Capacity/10*9)
}

// move adds a move to the plan and applies it to the planner's state. It reports whether the plan has room for more.
func (p *planner) move(t *Tablet, from, to *nodeState, id catalog.NodeID, why Reason) bool {
	p.plan.Moves = append(p.plan.Moves, Move{Tablet: t.ID, From: id, To: to.ID, Reason: why})
	if from != nil {
		from.replicaCost -= p.cost[t.ID]
		from.bytes -= t.Bytes
	}
	to.replicaCost += p.cost[t.ID]
	to.bytes += t.Bytes
	to.Room -= t.Needs
	to.Arriving++
	p.held.reassign(t, id, to.ID)
	for i := range t.Replicas {
		if t.Replicas[i] == id {
			t.Replicas[i] = to.ID
		}
	}
	if id != 0 && t.Leader == id {
		p.setLeader(t, to.ID)
	}
	t.Busy = true
	return !p.full()
}

// transfer adds a transfer to the plan and applies it to the planner's state.
func (p *planner) transfer(t *Tablet, to *nodeState) {
	p.plan.Transfers = append(p.plan.Transfers, Move{Tablet: t.ID, From: t.Leader, To: to.ID, Reason: Lead})
	p.setLeader(t, to.ID)
	t.Fixed = true
}

func (p *planner) setLeader(t *Tablet, id catalog.NodeID) {
	if from := p.node(t.Leader); from != nil {
		from.leaderCost -= p.leadCost(t)
	}
	p.node(id).leaderCost += p.leadCost(t)
	p.led.reassign(t, t.Leader, id)
	t.Leader = id
}

func (p *planner) full() bool { return len(p.plan.Moves) >= p.limits.Moves }

// evacuate moves replicas off the nodes that may not keep them.
func (p *planner) evacuate() {
	for _, t := range p.tablets {
		if t.Busy || (t.Want > 0 && len(t.Replicas) > t.Want) { // resize removes the replica
			continue
		}
		for _, id := range t.Replicas {
			from := p.node(id)
			if from != nil && from.Keeps {
				continue
			}
			to := p.target(t, id)
			if to == nil {
				if !p.hasTargetLater(t) {
					p.plan.Stuck = append(p.plan.Stuck, Move{Tablet: t.ID, From: id, Reason: Evacuate})
				}
				break
			}
			if p.full() {
				return
			}
			p.move(t, from, to, id, Evacuate)
			break // one replica of a tablet at a time
		}
	}
}

// hasTargetLater reports whether some node could accept a replica of the tablet once its current moves have ended.
func (p *planner) hasTargetLater(t *Tablet) bool {
	return slices.ContainsFunc(p.nodes, func(n *nodeState) bool { return p.mayTakeLater(n, t) })
}

// spread moves replicas to zones that have none of their tablet.
func (p *planner) spread() {
	for _, t := range p.tablets {
		if t.Busy || p.full() || p.anchors[t] != nil {
			continue
		}
		now := p.zoneConflicts(t, 0, 0)
		if now == 0 {
			continue
		}
		for _, id := range t.Replicas {
			if to := p.target(t, id); to != nil && to.CanSpare(t.Needs) && p.zoneConflicts(t, id, to.ID) < now {
				p.move(t, p.node(id), to, id, Spread)
				break
			}
		}
	}
}

// even moves replicas from nodes with a high cost to nodes with a low cost, as long as the tablet costs less than the
// difference. It greedily takes the move with the greatest gain.
func (p *planner) even() {
	slack := p.slack()
	for !p.full() {
		var best struct {
			gain     int64
			tablet   *Tablet
			from, to *nodeState
		}
		for _, t := range p.tablets {
			if !p.optional(t) {
				continue
			}
			for _, id := range t.Replicas {
				from := p.node(id)
				if from == nil {
					continue
				}
				for _, to := range p.nodes {
					gain := p.weigh(p.held, len(t.Replicas), from.replicaCost-to.replicaCost-p.cost[t.ID], t, id, to.ID)
					if gain <= max(best.gain, slack, p.cost[t.ID]/minGainDivisor) {
						continue
					}
					if p.mayTake(to, t) && p.roomForUnit(to, t) && !p.unbalancesLeaders(t, id, to.ID) && p.staysSpread(t, id, to.ID) {
						best.gain, best.tablet, best.from, best.to = gain, t, from, to
					}
				}
			}
		}
		if best.tablet == nil {
			return
		}
		p.move(best.tablet, best.from, best.to, best.from.ID, Even)
	}
}

// slack is the gain up to which a move is not worthwhile: a twentieth of the nodes' mean cost.
func (p *planner) slack() int64 {
	var all, keep int64
	for _, n := range p.nodes {
		all += n.replicaCost
		if n.Keeps {
			keep++
		}
	}
	return all / max(keep, 1) / 20
}

// Among more than manyTablets, the leadership of a table below smallTable bytes and without load costs nothing. Its
// tablet sleeps, and evening out thousands of those would keep an idle cluster busy for minutes.
const (
	manyTablets = 1024
	smallTable  = 1 << 20
)

// dormant reports whether a tablet is one of those.
func (p *planner) dormant(t *Tablet) bool {
	return len(p.tablets) > manyTablets && t.Load == 0 && t.Bytes < smallTable && t.Set == 0 && t.Anchor == 0
}

// leadCost is the cost of leading a tablet.
func (p *planner) leadCost(t *Tablet) int64 {
	if p.dormant(t) {
		return 0
	}
	return p.cost[t.ID]
}

// lead balances the cost of leaderships by transfers, with the same rule as even.
func (p *planner) lead() {
	var all int64
	for _, n := range p.nodes {
		all += n.leaderCost
	}
	slack := all / max(int64(len(p.nodes)), 1) / 20 // as in planner.slack
	for len(p.plan.Transfers) < p.limits.Transfers {
		var best struct {
			gain   int64
			tablet *Tablet
			to     *nodeState
		}
		for _, t := range p.tablets {
			if p.leadCost(t) == 0 {
				continue
			}
			from := p.node(t.Leader)
			if from == nil || !p.optional(t) || !slices.Contains(t.Replicas, t.Leader) {
				continue
			}
			for _, id := range t.Replicas {
				to := p.node(id)
				if !to.mayLead() || to == from {
					continue
				}
				if gain := p.weigh(p.led, 1, from.leaderCost-to.leaderCost-p.cost[t.ID], t, from.ID, id); gain > best.gain && gain > max(slack, p.cost[t.ID]/minGainDivisor) {
					best.gain, best.tablet, best.to = gain, t, to
				}
			}
		}
		if best.tablet == nil {
			return
		}
		p.transfer(best.tablet, best.to)
	}
}
