package system

import (
	"fmt"
	"strings"

	"skein/catalog"
)

// condition is the health of a Raft group, as skein.ranges names it.
type condition string

const (
	healthy  condition = "healthy"
	degraded condition = "degraded"  // It serves, but a replica is missing, stopped or far behind.
	noLeader condition = "no leader" // A majority could elect one.
	noQuorum condition = "no quorum"

	corrupt      condition = "corrupt"      // All its replicas are damaged.
	inconsistent condition = "inconsistent" // Its replicas differ, and no majority agrees.
)

// maxLag is how many log entries a healthy replica may have yet to apply. The alert rules use the same bound.
const maxLag = 5000

// group is the state of a Raft group, according to the reachable workers.
type group struct {
	members, wanted int
	nodes           []catalog.NodeID // of the members
	leader          catalog.NodeID   // 0 for none
	// Each member is in at most one list. A member is absent if its worker is reachable, but the member is not running
	// there or has no leader.
	unreachable, absent, stopped, behind []catalog.NodeID

	damaged  int
	conflict bool
}

func (g *group) condition() condition {
	switch available := g.availability(); {
	case g.damaged > 0 && g.damaged == g.members:
		return corrupt
	case g.conflict && (available == healthy || available == degraded):
		return inconsistent
	default:
		return available
	}
}

// availability is the condition without regard to the replicas' contents.
func (g *group) availability() condition {
	switch {
	case 2*(len(g.unreachable)+len(g.stopped)) >= g.members: // A leader steps down only after a timeout.
		return noQuorum
	case g.leader == 0:
		return noLeader
	case g.missing()+len(g.stopped)+len(g.behind) > 0:
		return degraded
	}
	return healthy
}

// missing counts the members that are unreachable or absent, and those that have no node yet.
func (g *group) missing() int { return len(g.unreachable) + len(g.absent) + max(g.wanted-g.members, 0) }

// tabletGroup classifies the replicas of a tablet.
func (s *State) tabletGroup(t *catalog.Table, tablet *catalog.Tablet) group {
	g := group{members: len(tablet.Replicas), wanted: t.Replicas, leader: s.leader(s.Meta.Running(tablet))}
	furthest := s.furthest(tablet)
	for _, replica := range tablet.Replicas {
		g.nodes = append(g.nodes, replica.Node)
		status := s.replica(replica.Node, tablet.ID)
		if status != nil && status.Findings.Damage != "" {
			g.damaged++
		}
		g.conflict = g.conflict || status != nil && status.Findings.Conflict != ""
		switch {
		case s.worker(replica.Node) == nil:
			g.unreachable = append(g.unreachable, replica.Node)
		case status != nil && status.Failure != "":
			g.stopped = append(g.stopped, replica.Node)
		case status == nil || status.Leader == 0 && g.leader != 0:
			g.absent = append(g.absent, replica.Node)
		case furthest.Applied-status.Applied > maxLag:
			g.behind = append(g.behind, replica.Node)
		}
	}
	return g
}

// metaGroup classifies the voters of the meta group.
func (s healthChecker) metaGroup() (g group) {
	for _, w := range s.Status {
		if w.MetaLeader == w.Node {
			g.leader = likelierLeader(s.State, g.leader, w.Node)
		}
	}
	nodes := s.Meta.InUse()
	for _, n := range nodes {
		if !n.Voter && len(nodes) > 1 { // The worker of skein dev does not record its vote.
			continue
		}
		g.members, g.nodes = g.members+1, append(g.nodes, n.ID)
		if w := s.worker(n.ID); w == nil {
			g.unreachable = append(g.unreachable, n.ID)
		} else if w.MetaLeader == 0 && g.leader != 0 {
			g.absent = append(g.absent, n.ID)
		}
	}
	return g
}

// nodeList is a list such as "1, 3".
func nodeList(nodes []catalog.NodeID) string {
	texts := make([]string, len(nodes))
	for i, n := range nodes {
		texts[i] = fmt.Sprint(uint64(n))
	}
	return strings.Join(texts, ", ")
}
