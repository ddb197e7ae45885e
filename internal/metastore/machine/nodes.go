package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/metastore/definitions"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

func init() {
	registerTimed(remote|periodic, (*membership.Set).Announce)
	registerTimed(remote, (*membership.Set).Finalize)
	registerMembership(remote, (*membership.Set).Register)
	registerMembership(local, (*membership.Set).SetVoter)
	registerMembership(local|periodic, (*membership.Set).Heartbeat)
	registerMembership(local|periodic, (*membership.Set).Report)
	registerMembership(local|periodic, (*membership.Set).ReportSpace)
	registerMembership(local, (*membership.Set).AddToken)
	register(remote, (*State).setNodeState)
	register(local, (*State).redeemToken)
}

// registerMembership is register for a command that needs nothing but the membership.
func registerMembership[R metastore.Request](flags commandFlags, apply func(*membership.Set, *R) *sqlstate.Error) {
	registerTimed(flags, func(s *membership.Set, r *R, _ time.Time) *sqlstate.Error { return apply(s, r) })
}

// registerTimed is registerMembership for a command that also needs the time of its log entry.
func registerTimed[R metastore.Request](flags commandFlags, apply func(*membership.Set, *R, time.Time) *sqlstate.Error) {
	register(flags, func(s *State, r *R) metastore.Answer {
		if err := apply(s.nodes, r, hlc.TimeOf(s.Now)); err != nil {
			return metastore.Reject(err)
		}
		return s.Accepted(nil)
	})
}

func (s *State) setNodeState(r *metastore.SetNodeState) metastore.Answer {
	tables, moves := s.tables.ActiveList(), 0
	for _, m := range s.jobs.Moves() {
		if of, _ := s.tables.FindTablet(m.Tablet); (of == nil || s.tables.Active(of.Table.ID) != nil) && (m.New.Node == r.Node || m.Old.Node == r.Node) {
			moves++
		}
	}
	if err := s.nodes.SetState(r, tables, moves); err != nil {
		return metastore.Reject(err)
	}
	notices := s.releaseNode(r)
	answer := s.Accepted(nil)
	answer.Ended = withNotices(answer.Ended, notices)
	return answer
}

func (s *State) redeemToken(r *metastore.RedeemToken) metastore.Answer {
	node, err := s.nodes.RedeemToken(r)
	if err != nil {
		return metastore.Reject(err)
	}
	answer := s.Accepted(nil)
	answer.Node = node
	return answer
}

// nodeJournal is the journal as package membership sees it.
type nodeJournal struct{ *journal.Journal }

func (j nodeJournal) NextNodeID() catalog.NodeID { return j.Counters.NextNode }

func (j nodeJournal) Beats() uint64 { return j.Counters.Beats }

func (j nodeJournal) UseNodeID(id catalog.NodeID) {
	j.Counters.NextNode = max(j.Counters.NextNode, id+1)
}

// CountBeat stores the counters itself, because Apply does not for a periodic command.
func (j nodeJournal) CountBeat() uint64 {
	j.Counters.Beats++
	j.Write(recordCounters, 0, j.Counters)
	return j.Counters.Beats
}

// withNotices returns e with further notices. It stays nil if there are none.
func withNotices(e *metastore.EndedHistory, notices []string) *metastore.EndedHistory {
	if len(notices) == 0 {
		return e
	}
	return &metastore.EndedHistory{Notices: slices.Concat(e.All(), notices)}
}

// releaseNode keeps retired tables from blocking the drain or removal of a node. A drain lowers their replica counts to
// the number of remaining nodes. It returns notices of the tables that it had to discard.
func (s *State) releaseNode(r *metastore.SetNodeState) (notices []string) {
	placed, remaining := metastore.MetaSnapshot{Moves: s.jobs.Moves()}, 0
	for _, n := range s.nodes.List() {
		if n.Status() == metastore.NodeActive {
			remaining++
		}
	}
	for _, retired := range s.tables.Retired() {
		t := retired.Table
		holds := slices.ContainsFunc(t.Tablets, func(tablet catalog.Tablet) bool { return metastore.HasReplica(placed.Running(&tablet), r.Node) })
		switch {
		case r.State == metastore.NodeDraining && remaining > 0 && s.defs.History().Kept():
			if t.Replicas > remaining {
				s.Counters.Version++
				s.tables.Amend(retired, func(e *tableset.Record) {
					e.Retired.Replicas, e.Table.Replicas = cmp.Or(e.Retired.Replicas, t.Replicas), remaining
				})
			}
		case holds && (r.State == metastore.NodeRemoved || r.State == metastore.NodeDraining && !s.nodes.CanDrain(r.Node, t)):
			s.Counters.Version++
			if s.defs.History().Discard(s.tables.Stored(t.ID)); s.defs.History().Kept() {
				notices = definitions.NoteEnd(notices, t, retired.Retired.At, fmt.Sprintf("it had a replica on node %d", r.Node))
			}
		}
	}
	return notices
}
