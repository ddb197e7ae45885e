package consensus

import (
	"slices"
	"sync/atomic"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/sqlstate"
)

// replica is a tablet replica on this host.
type replica struct {
	*group
	tabletID catalog.TabletID
	table    catalog.TableID
	members  atomic.Pointer[members]
	sm       *tabletSM
	reads    *readTracker
	damage   atomic.Pointer[error] // why the replica must be rebuilt

	pace syncutil.Pacer // of writes, while a new replica cannot keep up

	uses      atomic.Int64 // reads and writes so far
	proposals atomic.Int64 // of this node, under way
	proposed  atomic.Int64 // when the last one ended, in Unix nanoseconds

	halting       atomic.Bool  // a bulk load that does not fit is stopping it
	received      atomic.Int64 // bytes of the snapshot that is arriving
	snapshotSpace atomic.Int64 // what a snapshot needs that was refused for lack of space

	described catalog.Tablet // as it was started with: its bounds never change
}

// members are those of a tablet's group as the metadata knows them.
type members struct {
	nodes map[uint64]catalog.NodeID // by Raft replica id
	// unreplicated says that the tablet is to have one replica. While that moves there are
	// two.
	unreplicated bool
	// listed says that the tablet's description has the local replica.
	listed bool
}

// memberNodes are the group's members by Raft replica id. Do not modify it.
func (r *replica) memberNodes() map[uint64]catalog.NodeID { return r.members.Load().nodes }

// unreplicated reports whether the tablet is to have one replica.
func (r *replica) unreplicated() bool { return r.members.Load().unreplicated }

func (r *replica) setMembers(running, described *catalog.Tablet) {
	m := &members{nodes: make(map[uint64]catalog.NodeID, len(running.Replicas)), unreplicated: len(described.Replicas) == 1}
	for _, member := range running.Replicas {
		m.nodes[member.ID] = member.Node
	}
	m.listed = slices.ContainsFunc(described.Replicas, func(member catalog.Replica) bool { return member.ID == r.replica })
	r.members.Store(m)
}

// health is why a replica serves nothing, nil if it does.
func (r *replica) health() error {
	if err := r.err(); err != nil {
		return err
	}
	if cause := r.damage.Load(); cause != nil && !r.unreplicated() {
		return *cause
	}
	return nil
}

// outOfSpace reports whether the replica has stopped for lack of disk space.
func (r *replica) outOfSpace() bool {
	err := r.err()
	return err != nil && sqlstate.CodeOf(err) == sqlstate.DiskFull
}
