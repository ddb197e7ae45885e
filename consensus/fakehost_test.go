package consensus

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
	"skein/internal/base/raftapi"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// fakeHost is the host of node 1 without a directory, a network or dragonboat. Its replicas do not run: a test sets
// their state. A replica's id is that of its node.
type fakeHost struct {
	*Host
	volume   *fakeVolume
	fakeRaft *fakeRaft
	metadata *metastore.MetaSnapshot
}

func newFakeHost(t *testing.T) *fakeHost {
	cfg := Config{Cluster: "test", NodeID: 1, RaftAddress: "127.0.0.1:1", Logger: slog.New(slog.DiscardHandler)}
	cfg.setDefaults()
	h := &fakeHost{
		Host: newHost(cfg, newLeaderEvents()), volume: &fakeVolume{free: plenty}, fakeRaft: &fakeRaft{},
		metadata: &metastore.MetaSnapshot{Space: map[catalog.NodeID]metastore.NodeSpace{}, Seen: map[catalog.NodeID]metastore.Heartbeat{}},
	}
	t.Cleanup(h.cancel)
	h.useRaft(h.fakeRaft, "")
	h.space.volume, h.space.metadata = h.volume, func() *metastore.MetaSnapshot { return h.metadata }
	h.space.measure()
	return h
}

// setFree changes and measures the free bytes of node 1.
func (h *fakeHost) setFree(bytes int64) {
	h.volume.free = bytes
	h.space.measure()
}

// addReplica adds an open replica of a tablet with so many members, all of them reachable. leader may be 0.
func (h *fakeHost) addReplica(id catalog.TabletID, members int, leader uint64) *replica {
	r := &replica{group: newGroup(h.Host, uint64(id), 1, h.log), tabletID: id}
	r.nodes = r.memberNodes
	h.registry.Track(r.id)
	tablet := &catalog.Tablet{ID: id}
	for node := catalog.NodeID(1); int(node) <= members; node++ {
		tablet.Replicas = append(tablet.Replicas, catalog.Replica{ID: uint64(node), Node: node})
		h.SetAddress(node, fmt.Sprint("127.0.0.1:", node))
		h.registry.Add(r.id, uint64(node), h.book.Target(node))
	}
	r.setMembers(tablet, tablet)
	r.singleReplica.Store(members == 1)
	r.leader.Store(&raftio.LeaderInfo{LeaderID: leader})
	r.open(nil, 0)
	h.replicas.add(r)
	return r
}

// stopWith puts a replica into the state that follows a failure.
func stopWith(r *replica, cause error) {
	err := fmt.Errorf("%w: %w", ErrReplicaFailed, cause)
	r.failure.Store(&err)
	_ = r.group.Close()
}

var errVolumeFull = sqlstate.New(sqlstate.DiskFull, "the volume is full")

// fakeVolume is a volume without a reserve.
type fakeVolume struct{ free int64 }

func (v *fakeVolume) Space() (storage.Space, bool) {
	return storage.Space{Free: v.free, Total: volumeBytes}, true
}

func (v *fakeVolume) Shortage(_, _ uint64) uint64 { return 0 }

func (v *fakeVolume) MayOverdraw(int64) bool { return false }

func (v *fakeVolume) CheckSpace() error { return v.CheckSpaceFor(0) }

func (v *fakeVolume) CheckSpaceFor(bytes int64) error {
	if v.free <= bytes {
		return errVolumeFull
	}
	return nil
}

// fakeRaft answers questions about logs and members. Its other methods panic.
type fakeRaft struct {
	raftapi.Host
	info dragonboat.NodeHostInfo
	log  logOf
}

func (f *fakeRaft) GetNodeHostInfo(dragonboat.NodeHostInfoOption) *dragonboat.NodeHostInfo {
	return &f.info
}

func (f *fakeRaft) GetLogReader(uint64) (dragonboat.ReadonlyLogReader, error) { return f.log, nil }
