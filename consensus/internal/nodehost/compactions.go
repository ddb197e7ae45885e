package nodehost

import (
	"maps"
	"sync"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/consensus/internal/syncutil"
)

// orderedCompactions is a log store that accepts requests for compactions in any order.
//
// dragonboat's store panics if a replica requests a compaction while one up to a higher index is still queued. Logs are
// truncated by size, by age and by count, and each of those chooses its own index, so that happens on a busy disk.
// A compaction only frees the space of entries that are already removed, so it is safe to raise its index.
type orderedCompactions struct {
	raftio.ILogDB

	mu      sync.Mutex
	pending map[raftio.NodeInfo]compaction
}

type compaction struct {
	index uint64
	done  <-chan struct{}
}

func orderCompactions(db raftio.ILogDB) *orderedCompactions {
	return &orderedCompactions{ILogDB: db, pending: map[raftio.NodeInfo]compaction{}}
}

// CompactEntriesTo implements raftio.ILogDB.
func (o *orderedCompactions) CompactEntriesTo(group, replica, index uint64) (<-chan struct{}, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.pending, func(_ raftio.NodeInfo, c compaction) bool { return syncutil.IsClosed(c.done) })
	log := raftio.GetNodeInfo(group, replica)
	index = max(index, o.pending[log].index)
	done, err := o.ILogDB.CompactEntriesTo(group, replica, index)
	if err == nil {
		o.pending[log] = compaction{index, done}
	}
	return done, err
}
