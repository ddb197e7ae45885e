package txn

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// waitGraph is the wait-for graph: for each waiting transaction, the transactions that block it.
//
// # Deadlock detection
//
// There is no central detector. In each heartbeat round, a gateway merges the edges that all workers report, and
// cancels only its own transactions. The victim of a cycle is its youngest member. Ids give all gateways the same
// order, so they agree on the victim without coordination. A choice that differed between gateways could cancel several
// members, or none. The id of an autocommit write has no start time, so its place in that order is arbitrary.
//
// The graph is not a consistent snapshot. An unreachable worker's edges are missing, which delays detection. And workers
// answer at different times, so the graph can have a cycle that never existed (a phantom deadlock):
//
//  1. Worker 1 reports that A waits for B.
//  2. B releases its locks to run its statement again. A continues, and takes a lock on worker 2.
//  3. Worker 2 answers late, and reports that B waits for A.
//
// A real deadlock lasts. So a statement is cancelled only when a second graph makes it a victim, and the gateway asks for
// that graph at once. Any later graph counts too, because a wait for staged keys polls, and its edge has gaps.
//
// A needless 40P01 remains possible, but never a wrong result. One statement may meet two phantoms. And workers repeat
// another gateway's wait for a table lock until that gateway's next heartbeat, so both graphs may have that stale edge.
type waitGraph map[string][]string

// isVictim reports whether a transaction is the youngest in a cycle. The spared transactions count as older than all
// others.
func (g waitGraph) isVictim(id string, spared []string) bool {
	older := func(other string) bool {
		if is := slices.Contains(spared, other); is != slices.Contains(spared, id) {
			return is
		}
		return other < id
	}
	seen := map[string]bool{}
	for queue := slices.Clone(g[id]); len(queue) > 0; queue = queue[1:] {
		switch next := queue[0]; {
		case next == id:
			return true
		case older(next) && !seen[next]:
			seen[next], queue = true, append(queue, g[next]...)
		}
	}
	return false
}

// writeLockHolders returns the transactions that hold the write lock of a table.
func (m *Manager) writeLockHolders() (ids []string) {
	for _, table := range metastore.TablesWith(m.cluster.Current().Meta, metastore.IsLocked) {
		ids = append(ids, table.Lock.Holder)
	}
	return ids
}

// WaitsFor implements cluster.LockWaiter. T may be nil.
func (t *Transaction) WaitsFor(table catalog.TableID, holder string) {
	if t != nil {
		t.mu.do(func() {
			t.Locks.waitsFor, t.Locks.shown.table = holder, table
			t.abortIfDoomed()
		})
	}
}
