package system

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
)

// maxListedLosses bounds the losses that a summary names.
const maxListedLosses = 6

// failureDomain is a worker or, if node is 0, a zone.
type failureDomain struct {
	node catalog.NodeID
	zone string
}

func (d failureDomain) String() string {
	switch {
	case d.node != 0:
		return fmt.Sprint("node ", d.node)
	case d.zone == "":
		return "the workers without a zone"
	}
	return "zone " + d.zone
}

// outage counts the Raft groups that would lose their quorum.
type outage struct {
	meta    bool
	tablets int
}

func (o outage) String() string {
	var parts []string
	if o.meta {
		parts = append(parts, "the meta group")
	}
	if o.tablets > 0 {
		parts = append(parts, counted(o.tablets, "tablet", "tablets"))
	}
	return strings.Join(parts, " and ")
}

// singleLosses finds the failure domains without which a group has no quorum.
type singleLosses struct {
	zones     map[catalog.NodeID]string // nil if all workers share one zone
	withdrawn []catalog.NodeID
	outages   map[failureDomain]outage
	down      bool // A group has no quorum already.
}

func (l *singleLosses) add(g group, meta bool) {
	faulty := slices.Concat(g.unreachable, g.stopped, g.absent, l.withdrawn)
	up := slices.DeleteFunc(g.nodes, func(n catalog.NodeID) bool { return slices.Contains(faulty, n) })
	spare := len(up) - (g.members/2 + 1)
	if spare < 0 {
		l.down = true
		return
	}
	members := map[failureDomain]int{}
	for _, node := range up {
		members[failureDomain{node: node}]++
		if l.zones != nil {
			members[failureDomain{zone: l.zones[node]}]++
		}
	}
	for domain, n := range members {
		if n <= spare {
			continue
		}
		o := l.outages[domain]
		o.meta = o.meta || meta
		if !meta {
			o.tablets++
		}
		l.outages[domain] = o
	}
}

// summary names the zones first, and joins the losses that have the same effect.
func (l *singleLosses) summary() string {
	domains := slices.SortedFunc(maps.Keys(l.outages), func(a, b failureDomain) int {
		return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.zone, b.zone))
	})
	var order []outage
	causes := map[outage][]string{}
	for _, domain := range domains[:min(len(domains), maxListedLosses)] {
		o := l.outages[domain]
		causes[o] = append(causes[o], domain.String())
		if len(causes[o]) == 1 {
			order = append(order, o)
		}
	}
	var sentences []string
	for _, o := range order {
		sentences = append(sentences, fmt.Sprintf("The loss of %s would stop %s.", strings.Join(causes[o], " or "), o))
	}
	if more := len(domains) - maxListedLosses; more > 0 {
		sentences = append(sentences, fmt.Sprintf("Not listed: %d more.", more))
	}
	return strings.Join(sentences, " ")
}

// checkFaultTolerance names each worker and zone whose loss would now cost the meta group or a tablet its quorum.
func checkFaultTolerance(s healthChecker) finding {
	nodes := s.Meta.InUse()
	if len(nodes) == 1 {
		return finding{statusOK, 1, "The cluster has one worker, and stops without it.", ""}
	}
	losses, zones := singleLosses{zones: map[catalog.NodeID]string{}, outages: map[failureDomain]outage{}}, map[string]bool{}
	for _, n := range nodes {
		losses.zones[n.ID], zones[n.Zone] = n.Zone, true
	}
	for _, r := range s.Vitals {
		if r.Withdrawn {
			losses.withdrawn = append(losses.withdrawn, r.Node)
		}
	}
	survived := "The cluster survives the loss of any one worker or zone."
	if len(zones) == 1 {
		losses.zones, survived = nil, "The cluster survives the loss of any one worker. All workers are in one zone."
	}
	losses.add(s.metaGroup(), true)
	unreplicated := false
	for _, t := range withStateTables(s.State) {
		unreplicated = unreplicated || t.Replicas < 3
		for i := range t.Tablets {
			losses.add(s.tabletGroup(t, withAllVoters(s, &t.Tablets[i])), false)
		}
	}
	switch {
	case len(losses.outages) > 0:
		return finding{statusWarning, len(losses.outages), losses.summary(), toleranceHint(s, len(zones), unreplicated)}
	case losses.down:
		return finding{statusUnknown, nil, "The meta group or a tablet has no quorum now.", ""}
	}
	return finding{statusOK, 0, survived, ""}
}

// withAllVoters adds the other end of a move to a tablet while both ends may vote. The quorum is larger then.
func withAllVoters(s healthChecker, tablet *catalog.Tablet) *catalog.Tablet {
	if move, ok := s.Meta.Move(tablet.ID); ok && move.Phase != metastore.MoveJoining {
		return s.Meta.Running(tablet)
	}
	return tablet
}

func toleranceHint(s healthChecker, zones int, unreplicated bool) string {
	switch {
	case s.checkWorkers().status != statusOK:
		return "Bring back the faulty workers. After repair_after, spare workers take over their replicas and votes."
	case len(s.Meta.InUse()) < 3:
		return "Add a third worker."
	case zones == 2:
		return "Add a worker in a third zone."
	case unreplicated:
		return "Give each table at least 3 replicas."
	case s.checkUpgrade().status == statusWarning:
		return "Votes move only after skein admin upgrade finalize."
	}
	return "Replicas and votes move by themselves. If this lasts, check rebalance and meta_voters, and add workers to the smaller zones."
}
