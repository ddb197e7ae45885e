package membership

import (
	"skein/catalog"
	"skein/sqlstate"
)

// ForkCluster turns the metadata of a copied cluster into that of a new cluster. It replaces the id and all addresses
// atomically, so that the copy never calls a worker of the original. It needs no gate, because no worker of release 0.4
// opens a fork's directory or talks to its workers.
type ForkCluster struct {
	RequestID string `json:"request_id"`
	ClusterID string `json:"cluster_id"`
	// Addresses must have every node that was not removed.
	Addresses map[catalog.NodeID]Addresses `json:"addresses"`
}

// Addresses say where a worker is reached.
type Addresses struct {
	Raft   string `json:"raft"`
	Flight string `json:"flight"`
}

// Fork applies a ForkCluster. Every worker of the copy sends one, and only the first counts.
func (s *Set) Fork(r *ForkCluster) *sqlstate.Error {
	if s.clusterID == r.ClusterID {
		return nil
	}
	nodes := s.List()
	for _, n := range nodes {
		if a := r.Addresses[n.ID]; n.State != NodeRemoved && (a.Raft == "" || a.Flight == "") {
			return sqlstate.New(sqlstate.InvalidParameter, "the fork has no address for node %d", n.ID).WithHint("List every worker of the copy in members.")
		}
	}
	s.clusterID = r.ClusterID
	s.journal.NewVersion()
	s.journal.Write(ClusterRecord, 0, s.clusterID)
	for _, n := range nodes {
		if a, ok := r.Addresses[n.ID]; ok {
			n.RaftAddress, n.FlightAddress = a.Raft, a.Flight
			s.put(n)
		}
	}
	return nil
}
