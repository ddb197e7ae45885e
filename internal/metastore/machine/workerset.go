package machine

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/metastore/definitions"
	"skein/sqlstate"
)

// Both commands are local, because their proposer must check the gate compat.ManagedWorkers.
func init() {
	register(local, enrollNode)
	register(local, scaleSet)
}

// enrollNode leaves the replicas of a replaced node in their tablets. The balancer rebuilds them, as after a recovery.
func enrollNode(s *State, r *metastore.EnrollNode) metastore.Answer {
	moves, replaced := &metastore.MetaSnapshot{Moves: s.jobs.Moves()}, false
	movesAndRepairs := &metastore.MetaSnapshot{Moves: moves.Moves, Repairs: s.jobs.Repairs()}
	node, err := s.nodes.Enroll(r, func(former catalog.NodeID) *sqlstate.Error {
		gone := func(id catalog.NodeID) bool {
			return id == former || s.nodes.Removed(id) || slices.Contains(r.Absent, id)
		}
		for _, t := range s.tables.ActiveList() {
			if tablet, left := withoutMajority(movesAndRepairs, t, former, gone); tablet != nil {
				return sqlstate.New(sqlstate.ObjectNotInState, "node %d cannot be replaced: without it, tablet %d of table %s has no majority (%d of %d replicas answer)",
					former, tablet.ID, t.QualifiedName(), left, len(tablet.Replicas)).
					WithHint("Start the other workers, or bring the node's volume back. If the replicas are lost, drop the table or run skein admin recover.")
			}
		}
		replaced = true
		return nil
	})
	if err != nil {
		return metastore.Reject(err)
	}
	var notices []string
	if replaced {
		for _, retired := range s.tables.Retired() {
			if tablet, _ := withoutMajority(moves, retired.Table, r.Replaces, s.nodes.Removed); tablet != nil {
				s.defs.History().Discard(s.tables.Stored(retired.Table.ID))
				notices = definitions.NoteEnd(notices, retired.Table, retired.Retired.At, fmt.Sprintf("node %d has lost its volume", r.Replaces))
			}
		}
		s.jobs.AbortPromotions([]catalog.NodeID{r.Replaces}, "a worker was lost", hlc.TimeOf(s.Now).UnixMilli())
	}
	answer := s.Accepted(nil)
	answer.Node, answer.Ended = node, withNotices(answer.Ended, notices)
	return answer
}

// withoutMajority finds a tablet in which a node may vote, and whose voters are mostly gone or
// under repair. It also returns the number of the others.
func withoutMajority(jobs *metastore.MetaSnapshot, t *catalog.Table, node catalog.NodeID, gone func(catalog.NodeID) bool) (*catalog.Tablet, int) {
	for i := range t.Tablets {
		tablet := &t.Tablets[i]
		groups := [][]catalog.Replica{tablet.Replicas}
		if move, ok := jobs.Move(tablet.ID); ok && move.Phase != metastore.MoveJoining && move.Phase != metastore.MoveAborting {
			groups = append(groups, metastore.Involved(jobs, tablet)) // Both ends of the move may vote.
		}
		repair, _ := jobs.Repair(tablet.ID)
		for _, voters := range groups {
			left := slices.DeleteFunc(slices.Clone(voters), func(r catalog.Replica) bool { return gone(r.Node) || r.Node == repair.Node })
			if len(left) <= len(voters)/2 && slices.ContainsFunc(voters, func(r catalog.Replica) bool { return r.Node == node }) {
				return tablet, len(left)
			}
		}
	}
	return nil, 0
}

func scaleSet(s *State, r *metastore.ScaleSet) metastore.Answer {
	voters := (&metastore.MetaSnapshot{Settings: s.settings}).SettingInt(metastore.SettingMetaVoters)
	changes, err := s.nodes.Scale(r, s.tables.ActiveList(), int(voters))
	if err != nil {
		return metastore.Reject(err)
	}
	var notices []string
	for i := range changes {
		answer := s.setNodeState(&changes[i])
		if answer.Rejected != nil {
			return answer
		}
		notices = append(notices, answer.Ended.All()...)
	}
	answer := s.Accepted(nil)
	answer.Ended = withNotices(answer.Ended, notices)
	return answer
}
