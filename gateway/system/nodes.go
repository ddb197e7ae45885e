package system

import (
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
)

// fillNodes has a row per current or removed worker. The columns that come from the worker's own status are NULL
// while it is unreachable.
func fillNodes(s *State, r *rows) {
	placed := make(map[catalog.NodeID]int)
	for _, t := range withStateTables(s) {
		for i := range t.Tablets {
			for _, replica := range t.Tablets[i].Replicas {
				placed[replica.Node]++
			}
		}
	}
	var furthest uint64
	for _, w := range s.Status {
		furthest = max(furthest, w.MetaApplied)
	}
	for _, n := range s.Meta.Nodes {
		w := s.worker(n.ID)
		r.row().set("node_id", n.ID).set("state", string(n.Status())).set("zone", unlessZero(n.Zone)).set("version", unlessZero(n.Version)).
			set("flight_address", n.FlightAddress).set("raft_address", n.RaftAddress).set("reachable", w != nil).set("last_seen", s.lastSeen(n.ID)).
			set("tablets", placed[n.ID]).set("capacity_bytes", unlessZero(n.Capacity)).set("meta_role", metaRole(s, n))
		if w == nil {
			continue
		}
		leaders, stopped, bytes := s.replicaTotals(w)
		r.set("leaders", leaders).set("stopped_replicas", stopped).set("bytes", bytes).set("low_disk", w.LowDisk).
			set("metadata_version", w.MetadataVersion).set("meta_applied", w.MetaApplied).set("meta_lag", furthest-w.MetaApplied).
			set("fragments", w.Fragments).set("queries", w.Queries).set("write_streams", w.Writes).set("memory_bytes", w.MemoryBytes)
		setBucketUse(r, w)
		if w.VolumeBytes > 0 {
			r.set("free_bytes", w.FreeBytes)
		}
	}
}

// replicaTotals counts the tablets that a worker leads, its stopped replicas, and the bytes of its replicas. Internal
// tables count only among the stopped replicas. Like the column tablets, leaders omits dropped tables.
func (s *State) replicaTotals(w *flightproto.WorkerStatus) (leaders, stopped int, bytes uint64) {
	for _, t := range w.Tablets {
		if t.Failure != "" {
			stopped++
		}
		if metastore.IsInternal(t.Table) {
			continue
		}
		_, dropped := s.Meta.RetiredByID(t.Table)
		if bytes += t.Bytes; t.Leader == w.Node && !dropped {
			leaders++
		}
	}
	return leaders, stopped, bytes
}

// lastSeen returns the newest heartbeat of a node that any worker has recorded, or nil.
func (s *State) lastSeen(id catalog.NodeID) any {
	newest := s.Meta.Seen[id].UnixMS
	for _, w := range s.Status {
		newest = max(newest, w.Seen[id])
	}
	if newest == 0 {
		return nil
	}
	return time.UnixMilli(newest)
}

// metaRole returns a node's role in the meta group.
func metaRole(s *State, n metastore.NodeInfo) any {
	w := s.worker(n.ID)
	switch {
	case n.State == metastore.NodeRemoved:
		return nil
	case w != nil && w.MetaLeader == n.ID && (healthChecker{s}).metaGroup().leader == n.ID:
		return "leader"
	case n.Voter:
		return "voter"
	}
	return "follower"
}

// fillRanges has a row per tablet, with its range of keys or buckets and the nodes of its replicas.
func fillRanges(s *State, r *rows) {
	for _, t := range withFaultyStates(s) {
		for i := range t.Tablets {
			tablet := &t.Tablets[i]
			low, high := bound(t, tablet.KeyLow), bound(t, tablet.KeyHigh)
			if t.Partitioning.Buckets > 0 {
				low, high = fmt.Sprint(tablet.BucketLow), fmt.Sprint(tablet.BucketHigh)
			}
			nodes := make([]catalog.NodeID, len(tablet.Replicas))
			for i, replica := range tablet.Replicas {
				nodes[i] = replica.Node
			}
			g := s.tabletGroup(t, tablet)
			missing := slices.Concat(g.unreachable, g.absent)
			slices.Sort(missing)
			r.row().setTable(t).set("tablet_id", tablet.ID).set("partitioning", string(t.Partitioning.Kind)).set("range_low", low).set("range_high", high).
				set("leader_node", unlessZero(g.leader)).set("replica_nodes", nodeList(nodes)).set("health", string(g.condition())).
				set("stopped_nodes", unlessZero(nodeList(g.stopped))).set("missing_nodes", unlessZero(nodeList(missing)))
			if best := s.furthest(tablet); best != nil {
				r.set("applied_index", best.Applied).set("lag", greatestLag(s, tablet, best.Applied)).setSize(s, t, best.Rows, best.Bytes)
			}
		}
	}
}

// greatestLag returns by how many log entries the slowest replica is behind, among those that have reported a status.
func greatestLag(s *State, t *catalog.Tablet, furthest uint64) uint64 {
	var lag uint64
	for _, replica := range t.Replicas {
		if status := s.replica(replica.Node, t.ID); status != nil {
			lag = max(lag, furthest-min(furthest, status.Applied))
		}
	}
	return lag
}

// fillClusterSettings has a row per cluster setting.
func fillClusterSettings(s *State, r *rows) {
	for _, known := range metastore.Settings() {
		_, set := s.Meta.Settings[known.Name]
		r.row().set("name", known.Name).set("value", s.Meta.Setting(known.Name)).set("default_value", known.Default).set("is_set", set).
			set("description", known.Description)
	}
}
