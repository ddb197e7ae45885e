package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// NodeState is a node's lifecycle state. Records of earlier releases have none, which means NodeActive.
type NodeState string

// A node joins, becomes active when it registers itself, may be drained and
// activated again, and is removed for good.
const (
	NodeJoining  NodeState = "joining"
	NodeActive   NodeState = "active"
	NodeDraining NodeState = "draining"
	NodeRemoved  NodeState = "removed"
)

// NodeInfo is the cluster's record of a worker. The record of a removed worker stays, so that its id is never reused.
type NodeInfo struct {
	ID            catalog.NodeID `json:"id"`
	RaftAddress   string         `json:"raft_address"`
	FlightAddress string         `json:"flight_address"`
	Zone          string         `json:"zone,omitempty"`
	Capacity      int64          `json:"capacity,omitempty"` // bytes of the data directory's volume, 0 for unknown
	Version       string         `json:"version,omitempty"`  // of its build
	// Incarnation distinguishes the node's data directory from another that was provisioned for the same id. It is
	// generated at provisioning.
	Incarnation string `json:"incarnation,omitempty"`
	// Compatibility is the compatibility version of its build, 0 for unknown. Required is the
	// oldest version under which its directory opens.
	Compatibility int `json:"compatibility,omitempty"`
	Required      int `json:"required,omitempty"`
	// Slot is the worker's ordinal in its set plus one, and 0 outside a set. It needs the gate compat.ManagedWorkers.
	Slot int `json:"slot,omitempty"`
	// Bucket is the location of its bucket of cold rows, or "". It has no credentials, and needs the gate compat.ColdRows.
	Bucket string `json:"bucket,omitempty"`
	// The meta group sets the following fields, and ignores them in a registration.
	State NodeState `json:"state,omitempty"`
	// Voter is set for a voter of the meta group. The other nodes are learners.
	Voter bool `json:"voter,omitempty"`
	// Lost says that a recovery or a replacement has removed the node. Its logs may contradict the cluster's.
	Lost bool `json:"lost,omitempty"`
	// Alias is the first node id of a worker outside a set that has replaced its damaged node. The workers' settings and its
	// certificate still name that id. It needs the gate compat.NodeAliases.
	Alias catalog.NodeID `json:"alias,omitempty"`
}

// ConfiguredID is the id by which settings and certificates name the node.
func (n NodeInfo) ConfiguredID() catalog.NodeID {
	if n.Alias != 0 {
		return n.Alias
	}
	return n.ID
}

// Status is the node's state, NodeActive where the record has none.
func (n NodeInfo) Status() NodeState {
	if n.State == "" {
		return NodeActive
	}
	return n.State
}

// SelfReported returns n without the fields that the meta group assigns.
func SelfReported(n NodeInfo) NodeInfo {
	n.State, n.Voter, n.Lost, n.Alias = "", false, false, 0
	return n
}

// RegisterNode announces a worker, or what has changed about it.
type RegisterNode struct {
	RequestID string   `json:"request_id"`
	Node      NodeInfo `json:"node"`
	// ClusterID is the id in the node's directory, "" for one that was provisioned
	// by a release that had none. The first registration with one sets it.
	ClusterID string `json:"cluster_id,omitempty"`
}

// SetNodeState moves a node between NodeActive and NodeDraining, or removes it.
type SetNodeState struct {
	RequestID string         `json:"request_id"`
	Node      catalog.NodeID `json:"node"`
	State     NodeState      `json:"state"`
}

// SetSeat records whether a node votes in the meta group, after its Raft group
// has decided so.
type SetSeat struct {
	RequestID string         `json:"request_id"`
	Node      catalog.NodeID `json:"node"`
	Voter     bool           `json:"voter"`
}

// Heartbeat reports that a node was alive at a time on its own clock. It changes no version and is idempotent, so it
// has no request id.
type Heartbeat struct {
	Node    catalog.NodeID `json:"node"`
	UnixMS  int64          `json:"unix_ms"`
	Applied uint64         `json:"applied"` // by its replica of the meta group
	// Congested says that the node's Raft commits have been slow lately. It needs the gate compat.PacedJobs.
	Congested bool `json:"congested,omitempty"`
	// Order is the heartbeat's number among those of all nodes. The meta group sets it.
	Order uint64 `json:"order,omitempty"`
}

// List returns all nodes by id, including the removed ones.
func (s *Set) List() []NodeInfo {
	list := make([]NodeInfo, 0, len(s.byID))
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		list = append(list, s.byID[id])
	}
	return list
}

// Register records a worker, or what has changed about it.
func (s *Set) Register(r *RegisterNode) *sqlstate.Error {
	n := SelfReported(r.Node)
	if n.ID == 0 || n.RaftAddress == "" {
		return sqlstate.New(sqlstate.InvalidParameter, "a node needs an id and a Raft address")
	}
	known, old := s.byID[n.ID]
	switch {
	case r.ClusterID != "" && s.clusterID != "" && r.ClusterID != s.clusterID:
		return sqlstate.New(sqlstate.ObjectNotInState, "node %d belongs to cluster %s, this is %s", n.ID, r.ClusterID, s.clusterID).
			WithHint("Start it with its own cluster's addresses.")
	case old && known.State == NodeRemoved:
		return nodeRemoved(n.ID)
	case old && known.Incarnation != "" && known.Incarnation != n.Incarnation:
		return sqlstate.New(sqlstate.ObjectNotInState,
			"node %d is known with another data directory than the one it was started with", n.ID).
			WithHint("If that directory is lost, remove the node and join a new one under another id.")
	}
	if taken, by := s.addressOwner(n); taken != "" {
		return sqlstate.New(sqlstate.ObjectNotInState, "node %d has the address %s, which is that of node %d", n.ID, taken, by).
			WithHint("Move node %d to a free address first.", by)
	}
	if err := s.checkOrdinal(n); err != nil {
		return err
	}
	if err := s.admit(fmt.Sprintf("worker %d", n.ID), n); err != nil {
		return err
	}
	n.State, n.Voter, n.Alias = NodeActive, known.Voter, known.Alias
	n.Required = max(n.Required, known.Required) // An earlier registration may arrive late.
	if known.State == NodeDraining {
		n.State = NodeDraining
	}
	if r.ClusterID != "" && s.clusterID == "" {
		s.clusterID = r.ClusterID
		s.journal.NewVersion()
		s.journal.Write(ClusterRecord, 0, s.clusterID)
	}
	if known != n {
		s.journal.NewVersion()
		s.put(n)
	}
	return nil
}

// addressOwner finds a node in use that has one of another's addresses.
func (s *Set) addressOwner(n NodeInfo) (address string, owner catalog.NodeID) {
	for _, other := range s.List() {
		switch {
		case other.ID == n.ID || other.State == NodeRemoved:
		case other.RaftAddress == n.RaftAddress:
			return n.RaftAddress, other.ID
		case other.FlightAddress == n.FlightAddress && n.FlightAddress != "":
			return n.FlightAddress, other.ID
		}
	}
	return "", 0
}

func nodeRemoved(id catalog.NodeID) *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInState, "node %d was removed from the cluster", id).
		WithHint("Its id is not given out again. Join its machine as a new node, with an empty data directory.")
}

func (s *Set) put(n NodeInfo) {
	s.byID[n.ID] = n
	s.journal.UseNodeID(n.ID)
	s.journal.Write(NodeRecord, uint64(n.ID), n)
	s.activate(n)
}

// get returns the record of a node that was not removed.
func (s *Set) get(id catalog.NodeID) (NodeInfo, *sqlstate.Error) {
	n, ok := s.byID[id]
	switch {
	case !ok:
		return n, sqlstate.New(sqlstate.UndefinedObject, "node %d does not exist", id)
	case n.State == NodeRemoved:
		return n, nodeRemoved(id)
	}
	return n, nil
}

// SetState drains, activates or removes a node. moves is the number of replica moves to or
// from it.
func (s *Set) SetState(r *SetNodeState, tables []*catalog.Table, moves int) *sqlstate.Error {
	n, err := s.get(r.Node)
	if err != nil {
		if r.State == NodeRemoved && n.State == NodeRemoved {
			return nil // already in that state
		}
		return err
	}
	from := n.Status()
	switch {
	case r.State == from:
		return nil
	case r.State == NodeRemoved:
		if err := s.removable(n, tables, moves); err != nil {
			return err
		}
		s.dropStatus(n.ID)
	case r.State == NodeDraining && from != NodeJoining:
		if err := s.drainable(n, tables); err != nil {
			return err
		}
	case r.State == NodeActive && from != NodeJoining:
	default:
		return sqlstate.New(sqlstate.ObjectNotInState, "node %d is %s and cannot become %q", n.ID, from, string(r.State))
	}
	n.State = r.State
	s.journal.NewVersion()
	s.put(n)
	return nil
}

// removable refuses the removal of a node that the cluster cannot do without.
func (s *Set) removable(n NodeInfo, tables []*catalog.Table, moves int) *sqlstate.Error {
	held := moves
	for _, t := range tables {
		for i := range t.Tablets {
			if HasReplica(&t.Tablets[i], n.ID) {
				held++
			}
		}
	}
	if held > 0 {
		return sqlstate.New(sqlstate.ObjectInUse, "node %d still has replicas of %d tablets", n.ID, held).
			WithHint("Drain it first.")
	}
	for _, other := range s.byID {
		if other.ID != n.ID && (other.Status() == NodeActive || other.State == NodeDraining) {
			return nil
		}
	}
	return sqlstate.New(sqlstate.ObjectInUse, "node %d is the cluster's only one", n.ID)
}

// SetVoter records whether a node votes in the meta group.
func (s *Set) SetVoter(r *SetSeat) *sqlstate.Error {
	n, ok := s.byID[r.Node]
	if !ok {
		return sqlstate.New(sqlstate.UndefinedObject, "node %d does not exist", r.Node)
	}
	if n.Voter != r.Voter {
		n.Voter = r.Voter
		s.journal.NewVersion()
		s.put(n)
	}
	return nil
}

// WasSetBack reports whether a heartbeat is earlier than the last by more than a delay explains, and therefore replaces it.
func WasSetBack(version compat.Cluster, lastUnixMS, unixMS int64) bool {
	return version.Open(compat.ClockReports) && lastUnixMS-unixMS > LivenessTimeout.Milliseconds()
}

// Heartbeat records that a node is alive.
func (s *Set) Heartbeat(r *Heartbeat) *sqlstate.Error {
	if _, err := s.get(r.Node); err != nil {
		return err
	}
	if last := s.seen[r.Node]; r.UnixMS < last.UnixMS && !WasSetBack(s.version, last.UnixMS, r.UnixMS) { // The heartbeat was delayed.
		r = &last
	}
	r.Order = s.journal.CountBeat()
	s.seen[r.Node] = *r
	s.journal.Write(HeartbeatRecord, uint64(r.Node), r)
	return nil
}

const (
	// HeartbeatInterval is the mean time between two heartbeats of a node.
	HeartbeatInterval = 5 * time.Second
	// LivenessTimeout is the time without a heartbeat after which a node gets no new
	// replicas.
	LivenessTimeout = 30 * time.Second
)

// unreachableBeats is how many heartbeats each other node sends before a node that sends none is considered
// unreachable. That takes about LivenessTimeout.
const unreachableBeats = uint64(LivenessTimeout / HeartbeatInterval)

// unreachable reports whether a node has stopped sending heartbeats. It measures time in the other nodes' heartbeats,
// so the result is the same on all replicas and depends on no wall clock.
func (s *Set) unreachable(node catalog.NodeID) bool {
	last, ok := s.seen[node]
	if !ok {
		return false
	}
	reachable := uint64(0) // nodes with a later heartbeat
	for _, other := range s.seen {
		if other.Order > last.Order {
			reachable++
		}
	}
	return reachable > 0 && s.journal.Beats()-last.Order >= unreachableBeats*reachable
}

// placeable are the nodes that new replicas may be placed on.
func (s *Set) placeable() []NodeInfo {
	var list []NodeInfo
	for _, n := range s.List() {
		if n.Status() == NodeActive {
			list = append(list, n)
		}
	}
	return list
}

// dropStatus deletes the last heartbeat and reports of a node.
func (s *Set) dropStatus(id catalog.NodeID) {
	delete(s.seen, id)
	s.journal.Erase(HeartbeatRecord, uint64(id))
	delete(s.reports, id)
	s.journal.Erase(ReportRecord, uint64(id))
	delete(s.space, id)
	s.journal.Erase(SpaceRecord, uint64(id))
}

// MayHost says why a node may not be given a replica of a tablet.
func (s *Set) MayHost(node catalog.NodeID, tablet catalog.TabletID) *sqlstate.Error {
	n, err := s.get(node)
	if err == nil && n.Status() != NodeActive {
		err = sqlstate.New(sqlstate.ObjectNotInState, "node %d is %s and takes no replicas", node, n.Status())
	}
	return cmp.Or(err, s.MayCopy(node, tablet))
}

// drainable refuses to drain a node whose replicas have nowhere to go.
func (s *Set) drainable(n NodeInfo, tables []*catalog.Table) *sqlstate.Error {
	others := len(slices.DeleteFunc(s.placeable(), func(other NodeInfo) bool { return other.ID == n.ID }))
	for _, t := range tables {
		for i := range t.Tablets {
			if tablet := &t.Tablets[i]; HasReplica(tablet, n.ID) && workersNeeded(t, len(tablet.Replicas)) > others {
				return sqlstate.New(sqlstate.ObjectNotInState, "node %d cannot be drained: tablets of table %s have %d replicas and %d other nodes take any",
					n.ID, t.QualifiedName(), len(tablet.Replicas), others).WithHint("Add a node first.")
			}
		}
	}
	return nil
}

// CanDrain reports whether enough other nodes take the replicas that a table has on a node.
func (s *Set) CanDrain(id catalog.NodeID, t *catalog.Table) bool {
	return s.drainable(s.byID[id], []*catalog.Table{t}) == nil
}

// MarkLost removes a node that a recovery or a replacement has declared lost, even if it still has replicas.
func (s *Set) MarkLost(id catalog.NodeID) {
	n := s.byID[id]
	n.ID, n.State, n.Lost = id, NodeRemoved, true
	s.put(n)
	s.dropStatus(id)
}

// Removed reports whether a node was removed from the cluster.
func (s *Set) Removed(id catalog.NodeID) bool { return s.byID[id].State == NodeRemoved }
