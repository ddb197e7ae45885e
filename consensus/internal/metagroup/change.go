package metagroup

import (
	"maps"
	"slices"

	"github.com/lni/dragonboat/v4"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
)

// Action is a kind of change. The zero value changes nothing.
type Action string

// The actions, worded for the sentence "a node was ... the meta group".
const (
	Add      Action = "added to"
	Promote  Action = "given a vote in"
	Demote   Action = "demoted in"
	Remove   Action = "removed from"
	Transfer Action = "made the leader of"
)

// Change is one step toward the wanted membership.
type Change struct {
	Action  Action
	Replica uint64
}

// View is what the group's leader knows.
type View struct {
	Metadata *metastore.MetaSnapshot
	Members  *dragonboat.Membership
	Leader   catalog.NodeID
	// Alive nodes keep up with the log. Dead ones have been silent for repair_after. A node can be neither.
	Alive, Dead map[catalog.NodeID]bool
}

// Replica returns the id with which a node is a member, or would become one.
func Replica(members *dragonboat.Membership, node catalog.NodeID) uint64 {
	for id := uint64(node); ; id = NextID(id) {
		if _, removed := members.Removed[id]; !removed {
			return id
		}
	}
}

// Next chooses the next change. It depends only on the current state, so a change may be interrupted or repeated.
//
// A replacement is promoted before its voter leaves. A voter leaves only while a majority of the others is alive, because
// the removal itself could otherwise cost the group its quorum.
func (v View) Next() Change {
	var candidates []candidate
	var removed []uint64
	canDemote := v.Metadata.Compatibility.Open(compat.DemotedVoters)
	for _, n := range v.Metadata.Nodes {
		id := Replica(v.Members, n.ID)
		_, votes := v.Members.Nodes[id]
		_, learns := v.Members.NonVotings[id]
		eligible := v.Alive[n.ID] && n.Status() == metastore.NodeActive
		switch member := votes || learns; {
		case n.State == metastore.NodeRemoved:
			if member {
				removed = append(removed, id)
			}
		case !member:
			if id == uint64(n.ID) || id != 0 && canDemote {
				return Change{Add, id}
			}
		case votes || eligible:
			candidates = append(candidates, candidate{
				replica: id, zone: n.Zone, votes: votes, leads: n.ID == v.Leader,
				alive: v.Alive[n.ID], dead: v.Dead[n.ID] && !v.Alive[n.ID], draining: n.State == metastore.NodeDraining,
			})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(v.Members.Nodes)) {
		_, registered := v.Metadata.Node(Node(id))
		if !registered && v.Dead[Node(id)] { // a founder that has never started
			candidates = append(candidates, candidate{replica: id, votes: true, dead: true})
		}
		zoneAwaited := !registered && !v.Dead[Node(id)]
		canDemote = canDemote && !zoneAwaited && NextID(id) != 0
	}
	return v.toward(choose(candidates, v.Metadata, canDemote), candidates, removed)
}

// toward returns the first possible step to the wanted voters. removed are the members whose nodes have left the cluster.
func (v View) toward(wanted, candidates []candidate, removed []uint64) Change {
	surplus := countVoters(candidates) > len(wanted)
	for _, c := range wanted {
		if !c.votes && !surplus {
			return Change{Promote, c.replica}
		}
	}
	var leaving []Change
	for _, id := range removed {
		leaving = append(leaving, Change{Remove, id})
	}
	awaited := slices.ContainsFunc(wanted, func(c candidate) bool { return !c.alive && !c.dead })
	for _, alive := range []bool{false, true} {
		if alive && awaited { // The live voters stand in for it until it is back or dead.
			break
		}
		for _, c := range candidates {
			if unwanted := c.votes && !slices.Contains(wanted, c); unwanted && c.alive == alive {
				leaving = append(leaving, Change{Demote, c.replica})
			}
		}
	}
	successor := slices.IndexFunc(wanted, func(c candidate) bool { return c.votes && c.alive })
	for _, change := range leaving {
		switch {
		case v.needs(change.Replica):
		case Node(change.Replica) != v.Leader:
			return change
		case successor >= 0:
			return Change{Transfer, wanted[successor].replica}
		}
	}
	return Change{}
}

// needs reports whether the group would have no live majority without a member.
func (v View) needs(member uint64) bool {
	alive := 0
	for other := range v.Members.Nodes {
		if other != member && v.Alive[Node(other)] {
			alive++
		}
	}
	_, votes := v.Members.Nodes[member]
	return votes && alive <= (len(v.Members.Nodes)-1)/2
}
