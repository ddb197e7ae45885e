package planner

import (
	"skein/catalog"
	"skein/planner/internal/physical"
)

// Cluster reports where tablets can be read now. With a Cluster, a stage has one fragment for each worker, and plans
// may have shared scans, exchanges to several ranges and nearest joins. Its answers affect plans, never results.
type Cluster interface {
	Tablet(id catalog.TabletID) TabletState
}

// TabletState is what a Cluster knows of a tablet. It is zero for an unknown one.
type TabletState struct {
	// Live are the responsive workers with a replica. The first is the leader, if that is known.
	Live []catalog.NodeID
	// CaughtUp are the Live workers that can serve a read without a long wait. Live[0] is among them.
	CaughtUp []catalog.NodeID
	Rows     uint64
	// FirstRow and EndRow bound the ids of the rows, or are 0.
	FirstRow, EndRow uint64
	// Cold says that some rows are in the bucket.
	Cold bool
}

// readers returns the workers among which the tablet's scans may be spread. Those of cold rows stay with one, because
// each further worker would fetch and cache the same pages.
func (s *TabletState) readers() []catalog.NodeID {
	if s.Cold && len(s.Live) > 0 {
		return s.Live[:1:1]
	}
	return s.CaughtUp
}

// leader returns the worker that reads the tablet by default, or 0.
func (s *TabletState) leader() catalog.NodeID {
	if len(s.Live) == 0 {
		return 0
	}
	return s.Live[0]
}

// The vocabulary of fragments that work on several tablets.
type (
	// TabletRange is a range of the row ids of a tablet.
	TabletRange = physical.TabletRange
	// ScanPeer is a scan on another worker from which a scan may take rows.
	ScanPeer = physical.ScanPeer
	// BucketRange is a range of the buckets of a table.
	BucketRange = physical.BucketRange
	// WriteGroup is the tablets among which a TabletWrite divides its rows.
	WriteGroup = physical.WriteGroup
)

// Replicated is the strategy of a join whose workers each read one side from their own replicas.
const Replicated = physical.Replicated

// FindTablets returns the descriptor of each id, or nil for one that the table lacks.
func FindTablets(table *catalog.Table, ids []catalog.TabletID) []*catalog.Tablet {
	return physical.FindTablets(table, ids)
}

// states asks the cluster about tablets. Without a cluster, all are unknown.
func (p *scanPlanner) states(tablets []catalog.Tablet) []TabletState {
	states := make([]TabletState, len(tablets))
	for i := 0; p.cluster != nil && i < len(tablets); i++ {
		states[i] = p.cluster.Tablet(tablets[i].ID)
	}
	if p.workers != nil {
		for i, kept := range keepTo(states, p.workers) {
			if len(kept.Live) > 0 { // Otherwise a worker has failed since it was chosen.
				states[i] = kept
			}
		}
	}
	return states
}

// groupByNode groups the items 0 to n-1 by worker, in order of first appearance. An item without a worker forms its own
// group, so a plan without a Cluster gets one fragment per tablet.
func groupByNode(n int, nodeOf func(i int) catalog.NodeID) (groups [][]int) {
	index := make(map[catalog.NodeID]int)
	for i := range n {
		node := nodeOf(i)
		at, known := index[node]
		if !known || node == 0 {
			at = len(groups)
			index[node], groups = at, append(groups, nil)
		}
		groups[at] = append(groups[at], i)
	}
	return groups
}
