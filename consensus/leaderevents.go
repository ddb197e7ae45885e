package consensus

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/consensus/internal/syncutil"
)

// leaderEvents passes dragonboat's leader changes to the local replicas.
type leaderEvents struct {
	mu        sync.Mutex
	groups    map[uint64]*group
	elections atomic.Uint64 // won by local replicas
}

func newLeaderEvents() *leaderEvents { return &leaderEvents{groups: map[uint64]*group{}} }

// LeaderUpdated implements raftio.IRaftEventListener.
func (l *leaderEvents) LeaderUpdated(info raftio.LeaderInfo) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g, ok := l.groups[info.ShardID]
	if !ok || g.replica != info.ReplicaID {
		return
	}
	former, presumed := g.leaderReplica(), g.sleeper.presumed.Load() != nil
	if former != 0 && info.LeaderID == 0 && !presumed {
		g.leaderless.Store(&leaderless{former, time.Now()})
	}
	// The election of a presumed leader changes nothing that a client can see, so it is not counted.
	if before := g.leader.Swap(&info); info.LeaderID == g.replica && !(presumed && former == g.replica) && (before == nil || *before != info) {
		l.elections.Add(1)
	}
	g.sleeper.elected()
	g.notify()
}

func (l *leaderEvents) add(g *group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups[g.id] = g
}

// get returns the local replica of a group, or nil.
func (l *leaderEvents) get(id uint64) *group {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.groups[id]
}

func (l *leaderEvents) remove(g *group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.groups[g.id] == g {
		delete(l.groups, g.id)
	}
}

// wasRemoved records that a group has removed its local replica.
func (l *leaderEvents) wasRemoved(shard uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g := l.groups[shard]; g != nil {
		g.removed.CompareAndSwap(0, syncutil.SteadyNanos())
	}
}
