package consensus

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// fullQuorum is the number of voters from which the meta group survives the loss of one.
const fullQuorum = 3

// EnrollRequest is the body of the command membership.CmdEnrollNode, which returns a JoinReply.
type EnrollRequest struct {
	Cluster string `json:"cluster,omitempty"` // the name that the worker expects, "" for any
	metastore.EnrollNode
}

// CheckSetGate refuses the commands of a set of workers while the gate compat.ManagedWorkers is closed.
func CheckSetGate(cluster compat.Cluster) error {
	if cluster.Open(compat.ManagedWorkers) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "workers cannot join or leave by their ordinal until the upgrade to release 0.4 is finalized").
		WithHint("Run skein admin upgrade finalize.")
}

// enroll admits a worker in place of the node that had its slot or, outside a set, its addresses.
func (m *Meta) enroll(ctx context.Context, r EnrollRequest) (JoinReply, error) {
	snapshot, err := m.Snapshot(ctx)
	if err != nil {
		return JoinReply{}, err
	}
	if m.founding.Standalone || r.Cluster != "" && r.Cluster != m.host.cfg.Cluster {
		return JoinReply{}, sqlstate.New(sqlstate.ObjectNotInState, "this worker belongs to another cluster, %q", m.host.cfg.Cluster)
	}
	if err := CheckSetGate(snapshot.Compatibility); err != nil {
		return JoinReply{}, err
	}
	r.Absent = nil
	if r.Replaces != 0 {
		r.Absent = m.host.transport.Absent(ctx, snapshot.InUse())
		if former, _ := snapshot.Node(r.Replaces); former.State != metastore.NodeRemoved && former.Incarnation != r.Node.Incarnation && !slices.Contains(r.Absent, r.Replaces) {
			if r.Node.Slot == 0 {
				return JoinReply{}, sqlstate.New(sqlstate.ObjectInUse, "node %d still runs at %s", r.Replaces, former.RaftAddress)
			}
			return JoinReply{}, sqlstate.New(sqlstate.ObjectInUse, "node %d has ordinal %d, and still runs at %s", r.Replaces, r.Node.Slot-1, former.RaftAddress).
				WithHint("Give each worker its own ordinal.")
		}
	}
	reply, err := m.command(ctx, r.EnrollNode)
	if err != nil {
		return JoinReply{}, err
	}
	if notices := reply.Ended.All(); len(notices) > 0 {
		m.host.log.Warn("history has ended early", "notices", notices)
	}
	return m.joinReply(*reply.Node), nil
}

// scale replicates a ScaleSet, if the cluster's version supports it.
func (m *Meta) scale(ctx context.Context, r metastore.ScaleSet) (metastore.TableReply, error) {
	snapshot, err := m.Snapshot(ctx)
	if err == nil {
		err = CheckSetGate(snapshot.Compatibility)
	}
	if err != nil {
		return metastore.TableReply{}, err
	}
	return m.command(ctx, r)
}

// forming blocks the use of a new worker set until its first workers have joined. A table created earlier would get one
// replica, and a write would depend on one volume.
type forming struct {
	workers atomic.Int64 // the expected number, 0 once the cluster has formed
}

// awaited returns the number of the first workers, or 0 if the cluster is known to have formed.
func (f *forming) awaited(s *metastore.MetaSnapshot) int {
	want := min(int(f.workers.Load()), fullQuorum)
	if s.SetSize != 0 {
		want = min(want, s.SetSize)
	}
	return want
}

// check returns ErrNotReady while the cluster is forming.
func (f *forming) check(s *metastore.MetaSnapshot) error {
	want := f.awaited(s)
	if want == 0 {
		return nil
	}
	joined := len(slices.DeleteFunc(s.InUse(), func(n metastore.NodeInfo) bool { return n.State == metastore.NodeJoining }))
	if joined >= want && CheckVoters(s) == nil || len(s.Tables)+len(s.Users) > 0 {
		f.workers.Store(0)
		return nil
	}
	return fmt.Errorf("%w: the cluster is forming; %d of its first %d workers have joined, and %d vote", ErrNotReady, joined, want, countVoters(s))
}

// admit applies check to a command. Reads and membership changes are always admitted.
func (f *forming) admit(s *metastore.MetaSnapshot, command string) error {
	switch command {
	case metastore.CallSnapshot, metastore.CallVersion, metastore.CallWatch, MetaJoin, MetaNewToken,
		membership.CmdRegisterNode, membership.CmdSetNodeState, membership.CmdEnrollNode, membership.CmdScaleSet:
		return nil
	}
	return f.check(s)
}

// slot returns the slot to register, which is 0 while the cluster's version does not support worker sets.
func (n *Node) slot() int {
	if !n.noted.Load().Open(compat.ManagedWorkers) {
		return 0
	}
	return n.cfg.Slot
}

// workerPosition is what a worker keeps when it gets a new node: its slot in a set, or else its alias. Either may be 0.
type workerPosition struct {
	slot  int
	alias catalog.NodeID
}

func positionOf(n *Node) workerPosition { return workerPosition{n.cfg.Slot, n.identity.Own().Alias} }

// joinsItself reports whether the worker belongs to a set, or has replaced a damaged node.
func (p workerPosition) joinsItself() bool { return p != workerPosition{} }

// replaces reports whether a node is a former one of this worker.
func (p workerPosition) replaces(former metastore.NodeInfo) bool {
	sameSlot := p.slot != 0 && former.Slot == p.slot
	return former.Lost && (sameSlot || former.ConfiguredID() == p.alias)
}

// Settled returns nil once a worker that joins by itself is fully in service: the cluster has formed, has its voters, and no
// longer depends on the nodes that the worker replaces.
func (n *Node) Settled() error {
	snapshot := n.meta.Local()
	if err := n.meta.forming.check(snapshot); err != nil || !positionOf(n).joinsItself() {
		return err
	}
	if own, _ := snapshot.Node(n.identity.Node); own.State == metastore.NodeRemoved {
		return fmt.Errorf("node %d was removed from the cluster", own.ID)
	}
	if n.settled.Load() {
		return nil
	}
	for _, former := range snapshot.Nodes {
		if !positionOf(n).replaces(former) {
			continue
		}
		if left, _ := toRebuild(snapshot, former.ID); left > 0 {
			return fmt.Errorf("this worker replaces node %d; replicas that are not rebuilt yet: %d", former.ID, left)
		}
		if former.Voter {
			return fmt.Errorf("this worker replaces node %d, whose vote in the meta group has not moved yet", former.ID)
		}
	}
	err := CheckVoters(snapshot)
	if err == nil {
		n.settled.Store(true)
	}
	return err
}

// CheckVoters fails while the meta group has fewer than fullQuorum voters although enough nodes are active to promote.
func CheckVoters(s *metastore.MetaSnapshot) error {
	active, voters := 0, 0
	for _, n := range s.InUse() {
		if n.Status() == metastore.NodeActive {
			active++
		}
		if n.Voter {
			voters++
		}
	}
	if voters < fullQuorum && min(active, int(s.SettingInt(metastore.SettingMetaVoters))) >= fullQuorum {
		return fmt.Errorf("the meta group has only %d of %d voters yet", voters, fullQuorum)
	}
	return nil
}

// toRebuild counts the replicas of a lost node. Unlike all, count leaves out those that only a recovery can rebuild.
func toRebuild(s *metastore.MetaSnapshot, node catalog.NodeID) (count, all int) {
	removed := func(r catalog.Replica) bool {
		n, _ := s.Node(r.Node)
		return n.State == metastore.NodeRemoved
	}
	metastore.EachTable(s, func(t *catalog.Table) {
		for i := range t.Tablets {
			tablet := &t.Tablets[i]
			if !metastore.HasReplica(s.Running(tablet), node) {
				continue
			}
			all++
			if len(slices.DeleteFunc(slices.Clone(tablet.Replicas), removed)) > len(tablet.Replicas)/2 {
				count++
			}
		}
	})
	return count, all
}
