package metastore

import (
	"skein/catalog"
	"skein/internal/metastore/membership"
)

// The requests of these commands, and what they record.
type (
	RegisterNode  = membership.RegisterNode
	SetNodeState  = membership.SetNodeState
	SetSeat       = membership.SetSeat
	Heartbeat     = membership.Heartbeat
	ReportTablets = membership.ReportTablets
	ReportSpace   = membership.ReportSpace
	NodeSpace     = membership.NodeSpace
	AddToken      = membership.AddToken
	RedeemToken   = membership.RedeemToken
	EnrollNode    = membership.EnrollNode
	ScaleSet      = membership.ScaleSet
	NodeInfo      = membership.NodeInfo
	NodeState     = membership.NodeState
	TabletReport  = membership.TabletReport
	JoinToken     = membership.JoinToken

	AnnounceGateway = membership.AnnounceGateway
	FinalizeUpgrade = membership.FinalizeUpgrade
	GatewayInfo     = membership.GatewayInfo
)

// The states of a node.
const (
	NodeJoining  = membership.NodeJoining
	NodeActive   = membership.NodeActive
	NodeDraining = membership.NodeDraining
	NodeRemoved  = membership.NodeRemoved
)

// The timing of heartbeats and announcements, and the bounds of a join token.
const (
	HeartbeatInterval = membership.HeartbeatInterval
	LivenessTimeout   = membership.LivenessTimeout
	GatewayLife       = membership.GatewayLife
	MaxTokenLife      = membership.MaxTokenLife
	MaxTokenUses      = membership.MaxTokenUses
)

// SelfReported returns n without the fields that the meta group assigns.
func SelfReported(n NodeInfo) NodeInfo { return membership.SelfReported(n) }

// HasReplica reports whether a tablet has a replica on a node.
func HasReplica(tablet *catalog.Tablet, node catalog.NodeID) bool {
	return membership.HasReplica(tablet, node)
}

// ReplicaOn returns a tablet's replica on a node, or the zero Replica.
func ReplicaOn(tablet *catalog.Tablet, node catalog.NodeID) catalog.Replica {
	return membership.ReplicaOn(tablet, node)
}

// NodeAt is the node that has registered a Flight address, 0 for none.
func (s *MetaSnapshot) NodeAt(address string) catalog.NodeID {
	for _, n := range s.InUse() {
		if n.FlightAddress == address {
			return n.ID
		}
	}
	return 0
}

// ConfiguredIDAt is NodeAt for the check of a certificate. See NodeInfo.ConfiguredID.
func ConfiguredIDAt(s *MetaSnapshot, address string) catalog.NodeID {
	n, _ := s.Node(s.NodeAt(address))
	return n.ConfiguredID()
}

// InUse lists the nodes that were not removed.
func (s *MetaSnapshot) InUse() []NodeInfo {
	list := make([]NodeInfo, 0, len(s.Nodes))
	for _, n := range s.Nodes {
		if n.State != NodeRemoved {
			list = append(list, n)
		}
	}
	return list
}

// AwaitedByUpgrade lists the workers that the finalization of an upgrade waits for.
func (s *MetaSnapshot) AwaitedByUpgrade() []NodeInfo {
	return membership.Awaited(s.Nodes, s.Compatibility)
}
