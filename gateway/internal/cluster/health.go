package cluster

import (
	"slices"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
	"skein/internal/proto/consistency"
)

// Health is the state of replication, as the workers have last reported it. A replica counts only
// if its worker responds.
type Health struct {
	Tablets int // of visible tables
	// Leaderless tablets have no replica that says it leads.
	Leaderless int
	// UnderReplicated tablets have fewer running replicas with a leader than their table requires.
	UnderReplicated int
	// Lag has, for each worker that responds, the most log entries that one of its replicas is behind.
	Lag map[catalog.NodeID]uint64
}

// Health summarizes the reports.
func (s *Snapshot) Health() Health {
	h := Health{Lag: map[catalog.NodeID]uint64{}}
	workers := s.Summaries()
	for _, w := range workers {
		h.Lag[w.Node] = 0
	}
	replicas := map[catalog.NodeID]*flightproto.TabletStatus{}
	for _, t := range append(slices.Clip(s.Tables()), metastore.StateTables(s.Meta)...) {
		for i := range t.Tablets {
			clear(replicas)
			for _, w := range workers {
				if replica := s.byNode[w.Node].replicas.find(t.Tablets[i].ID); replica != nil {
					replicas[w.Node] = replica
				}
			}
			var led bool
			var furthest uint64
			for node, replica := range replicas {
				led, furthest = led || replica.Leader == node, max(furthest, replica.Applied)
			}
			working := 0
			for _, member := range t.Tablets[i].Replicas {
				if replica := replicas[member.Node]; replica != nil {
					h.Lag[member.Node] = max(h.Lag[member.Node], furthest-replica.Applied)
					if replica.Leader != 0 && replica.Failure == "" {
						working++
					}
				}
			}
			h.Tablets++
			if !led {
				h.Leaderless++
			}
			if working < t.Replicas {
				h.UnderReplicated++
			}
		}
	}
	return h
}

// Findings counts the damaged replicas, and the Raft groups whose replicas differ or that have a partial commit. It omits dropped tables.
func Findings(s *Snapshot) (damaged, inconsistent int) {
	conflicts, ignored := map[catalog.TabletID]bool{}, consistency.IgnoredUntil(s.Meta)
	count := func(group catalog.TabletID, f consistency.Findings) {
		if f.Damage != "" {
			damaged++
		}
		if f.Conflict != "" || f.PartialCommit > ignored {
			conflicts[group] = true
		}
	}
	for _, w := range s.Summaries() {
		count(catalog.MetaGroupID, w.MetaFindings)
		for _, r := range s.byNode[w.Node].replicas {
			if _, live := s.TableByID(r.Table); live {
				count(r.Tablet, r.Findings)
			}
		}
	}
	return damaged, len(conflicts)
}
