package txn

import "slices"

// waitGraph has the transactions that each one waits for.
type waitGraph map[string][]string

// isVictim reports whether a transaction is the youngest in a cycle. Spared ones count as older than
// all others. Every gateway picks the same one.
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

// migrations returns the transactions that hold the write lock of a table.
func (m *Manager) migrations() (ids []string) {
	for _, table := range m.cluster.Current().Tables() {
		if table.Lock != nil {
			ids = append(ids, table.Lock.Holder)
		}
	}
	return ids
}

// WaitsFor implements cluster.LockWaiter. T may be nil.
func (t *Transaction) WaitsFor(holder string) {
	if t != nil {
		t.mu.do(func() {
			t.Locks.waitsFor = holder
			t.abortIfDoomed()
		})
	}
}
