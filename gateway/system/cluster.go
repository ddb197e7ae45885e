package system

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
)

func (s *State) worker(id catalog.NodeID) *flightproto.WorkerStatus {
	for _, w := range s.Status {
		if w.Node == id {
			return w
		}
	}
	return nil
}

// jobStates are the states of tablets that have a job; others are active.
var jobStates = map[metastore.JobKind]string{metastore.JobSplit: "splitting", metastore.JobMerge: "merging", metastore.JobMove: "moving"}

// fillTablets has a row per tablet. The size is that of the replica with the highest applied index.
func fillTablets(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for i := range t.Tablets {
			tablet := &t.Tablets[i]
			r.row().setTable(t).set("tablet_id", tablet.ID).set("generation", tablet.Generation).
				set("key_low", bound(t, tablet.KeyLow)).set("key_high", bound(t, tablet.KeyHigh)).
				set("leader_node", unlessZero(s.leader(tablet))).set("replicas", len(tablet.Replicas))
			if t.Partitioning.Buckets > 0 {
				r.set("bucket_low", tablet.BucketLow).set("bucket_high", tablet.BucketHigh)
			}
			if best := s.furthest(tablet); best != nil {
				r.setSize(s, t, best.Rows, best.Bytes)
				setStoredBytes(s, r, t, t.Tablets[i:i+1])
			}
			if job, ok := s.Meta.JobOf(tablet.ID); ok {
				r.set("state", jobStates[job.Kind])
			}
		}
	}
}

// fillReplicas has a row per replica of a tablet, including those that are being added or removed.
// A replica's lag is the number of Raft log entries that the leader has applied and the replica has not.
func fillReplicas(s *State, r *rows) {
	for _, t := range withFaultyStates(s) {
		for i := range t.Tablets {
			tablet := s.Meta.Running(&t.Tablets[i])
			leader := s.leader(tablet)
			var ahead *flightproto.TabletStatus
			if leader != 0 {
				ahead = s.replica(leader, tablet.ID)
			}
			for _, replica := range tablet.Replicas {
				r.row().set("tablet_id", tablet.ID).set("replica_id", replica.ID).set("node_id", replica.Node)
				status := s.replica(replica.Node, tablet.ID)
				if status == nil {
					continue
				}
				r.set("applied_index", status.Applied).set("damage", unlessZero(cmp.Or(status.Findings.Damage, status.Findings.Conflict))).
					set("last_scrubbed", checkTime(status.Findings.Scrubbed)).set("last_compared", checkTime(status.Findings.Compared))
				if ahead != nil {
					r.set("lag", max(ahead.Applied, status.Applied)-status.Applied)
				}
				if status.Failure != "" {
					r.set("role", "stopped").set("failure", status.Failure)
				} else {
					r.set("role", s.role(tablet.ID, replica, leader)).setSize(s, t, status.Rows, status.Bytes)
				}
			}
		}
	}
}

// role returns a replica's role in its Raft group.
func (s *State) role(tablet catalog.TabletID, replica catalog.Replica, leader catalog.NodeID) string {
	move, moving := s.Meta.Move(tablet)
	switch {
	case replica.Node == leader:
		return "leader"
	case moving && move.New.ID == replica.ID && (move.Phase == metastore.MoveJoining || move.Phase == metastore.MovePromoting):
		return "learner"
	}
	return "follower"
}

// replica returns the status that a worker has reported for its replica of a tablet, or nil.
func (s *State) replica(node catalog.NodeID, tablet catalog.TabletID) *flightproto.TabletStatus {
	if s.reported == nil {
		s.reported = map[replicaKey]*flightproto.TabletStatus{}
		for _, w := range s.Status {
			for i := range w.Tablets {
				s.reported[replicaKey{w.Node, w.Tablets[i].Tablet}] = &w.Tablets[i]
			}
		}
	}
	return s.reported[replicaKey{node, tablet}]
}

type replicaKey struct {
	node   catalog.NodeID
	tablet catalog.TabletID
}

// furthest returns the status of the running replica with the highest applied index, or nil.
func (s *State) furthest(t *catalog.Tablet) *flightproto.TabletStatus {
	var best *flightproto.TabletStatus
	for _, replica := range t.Replicas {
		if status := s.replica(replica.Node, t.ID); status != nil && status.Failure == "" && (best == nil || status.Applied > best.Applied) {
			best = status
		}
	}
	return best
}

// leader returns the node that reports itself as a tablet's leader, or 0.
func (s *State) leader(t *catalog.Tablet) (leader catalog.NodeID) {
	for _, replica := range t.Replicas {
		if status := s.replica(replica.Node, t.ID); status != nil && status.Leader == replica.Node {
			leader = likelierLeader(s, leader, replica.Node)
		}
	}
	return leader
}

// bound is a bound of a tablet's keys as text, nil for unbounded.
func bound(t *catalog.Table, key []byte) any {
	if len(key) == 0 {
		return nil
	}
	types := make([]arrow.DataType, 0, len(t.Partitioning.Columns))
	for _, c := range t.Partitioning.Columns {
		types = append(types, t.Columns[c].Type)
	}
	values, err := catalog.KeyText(types, key)
	if err != nil {
		return fmt.Sprintf("%x", key) // a split point may be a partial key
	}
	return strings.Join(values, ", ")
}

// fillCluster lets a client tell a restored cluster from its original, whose tables can have the same ids.
func fillCluster(s *State, r *rows) { r.row().set("cluster_id", s.Meta.ClusterID) }
