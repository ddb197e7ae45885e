package sleep

import (
	"cmp"
	"slices"

	"skein/catalog"
)

// Belief is what a sleeping replica knows about its group. It is not safe for concurrent use.
type Belief struct {
	Position
	group, own uint64
	members    []member // by replica id
	stale      bool
}

type member struct {
	id   uint64
	node catalog.NodeID
	up   bool
	// agrees says that the member was last seen at the same position, and has been up since.
	agrees bool
	// answered says that the member has told its position since the last change of the nodes that are up.
	answered bool
}

// NewBelief returns the belief of the replica own. agreed says that the members that are up are known to be at the same
// position. That is not so after a restart, because the group may have moved on.
func NewBelief(group, own uint64, at Position, nodes map[uint64]catalog.NodeID, up func(catalog.NodeID) bool, agreed bool) *Belief {
	b := &Belief{Position: at, group: group, own: own, members: make([]member, 0, len(nodes))}
	for id, node := range nodes {
		m := member{id: id, node: node, up: id == own || up(node)}
		m.agrees = id == own || m.up && agreed
		m.answered = m.agrees
		b.members = append(b.members, m)
	}
	slices.SortFunc(b.members, func(x, y member) int { return cmp.Compare(x.id, y.id) })
	return b
}

// NodeChanged records that a node has gone down or come up. If it has a member, all members are asked again, because the
// node may have missed entries, or may have been the one that knew who has.
func (b *Belief) NodeChanged(node catalog.NodeID, up bool) {
	at := slices.IndexFunc(b.members, func(m member) bool { return m.node == node && m.id != b.own })
	if at < 0 {
		return
	}
	b.members[at].up, b.members[at].agrees = up, up && b.members[at].agrees
	for i := range b.members {
		b.members[i].answered = b.members[i].id == b.own
	}
}

// Observe records the position of another member.
func (b *Belief) Observe(id uint64, theirs Position) {
	at := slices.IndexFunc(b.members, func(m member) bool { return m.id == id })
	if at < 0 || id == b.own {
		return
	}
	order := b.Compare(theirs)
	if order == 0 {
		b.Leader = cmp.Or(b.Leader, theirs.Leader)
	}
	// Members that name different leaders had split their votes. Another election settles that.
	b.stale = b.stale || order < 0 || order == 0 && theirs.Leader != 0 && theirs.Leader != b.Leader
	b.members[at].agrees, b.members[at].answered = order == 0, true
}

// Stale reports whether the replica must wake to catch up with its group.
func (b *Belief) Stale() bool { return b.stale }

// QuorumUp reports whether the nodes of a majority are up.
func (b *Belief) QuorumUp() bool { return b.choose(isUp) != 0 }

// Probes calls send for each member that is up and has yet to tell its position. It returns their number.
func (b *Belief) Probes(send func(catalog.NodeID, Notice)) (sent int) {
	for _, m := range b.members {
		if m.up && !m.answered {
			send(m.node, Notice{Kind: Probe, Group: b.group, From: b.own, To: m.id, Position: b.Position})
			sent++
		}
	}
	return sent
}

// TimeOut stops counting on the members that have not answered the last probes. Their replicas may have failed.
func (b *Belief) TimeOut() {
	for i := range b.members {
		b.members[i].agrees = b.members[i].agrees && b.members[i].answered
	}
}

// Presumed returns the presumed leader. It returns 0 unless a majority is up and at the replica's position. That
// majority also proves that the replica has every committed entry.
func (b *Belief) Presumed() uint64 {
	if b.stale {
		return 0
	}
	return b.choose(func(m member) bool { return m.up && m.agrees })
}

// Candidate returns the member that should lead when the replica wakes the group, or 0 if the replica cannot tell. It
// names a successor only if a majority is known to sleep, because a campaign would depose a leader that is awake.
func (b *Belief) Candidate() uint64 {
	if leader := b.Presumed(); leader != 0 || b.stale || b.choose(isUp) != b.Leader {
		return leader
	}
	return b.Leader
}

func isUp(m member) bool { return m.up }

// choose returns the last leader if it is eligible, and otherwise a successor that all members choose alike. The group's
// id spreads the successors over the nodes. It returns 0 unless a majority is eligible.
func (b *Belief) choose(eligible func(member) bool) uint64 {
	ids := make([]uint64, 0, 8)
	for _, m := range b.members {
		if eligible(m) {
			ids = append(ids, m.id)
		}
	}
	switch {
	case 2*len(ids) <= len(b.members):
		return 0
	case slices.Contains(ids, b.Leader):
		return b.Leader
	}
	return ids[b.group%uint64(len(ids))]
}
