package txn

import (
	"skein/catalog"
	"skein/internal/base/invariants"
)

// assertNotBefore checks that a new snapshot does not precede the transaction's former one. A statement would otherwise miss
// rows that an earlier one has read. The caller holds mu.
func (s *Snapshot) assertNotBefore(former uint64) {
	if invariants.Enabled && s.at < former {
		invariants.Violated("a snapshot goes back from %d to %d", former, s.at)
	}
}

// assertStacked checks the last layer of a table. Its level must exist, and must be above that of the layer before. A
// rollback would otherwise keep or drop the wrong writes.
func (s *WriteSet) assertStacked(id catalog.TableID) {
	if !invariants.Enabled {
		return
	}
	stack := s.layers[id]
	last := stack[len(stack)-1]
	if last.level >= len(s.levels) || len(stack) > 1 && stack[len(stack)-2].level >= last.level {
		invariants.Violated("transaction %s: the layer of table %d at level %d is out of order", s.id, id, last.level)
	}
}

// assertCanAdd checks later writes before a layer takes them over. The layer would forget their unchecked foreign keys, and
// a key that both have buffered would fail the commit.
func (w *tableWrites) assertCanAdd(later *tableWrites) {
	if !invariants.Enabled {
		return
	}
	if !later.unchecked.Empty() {
		invariants.Violated("writes to table %d are merged before their foreign keys are checked", w.table.ID)
	}
	for key := range later.keys {
		if _, twice := w.keys[key]; twice {
			invariants.Violated("the key %x of table %d is buffered twice", key, w.table.ID)
		}
	}
}

// assertCommittable checks that the commit holds the statement lock, and finds all writes in one level. It would silently
// leave out those of any other.
func (t *Transaction) assertCommittable() {
	if !invariants.Enabled {
		return
	}
	if len(t.statementLock) == 0 {
		invariants.Violated("transaction %s commits without the statement lock", t.id)
	}
	if len(t.levels) != 1 || len(t.Writes.levels) != 1 {
		invariants.Violated("transaction %s commits with %d levels", t.id, max(len(t.levels), len(t.Writes.levels)))
	}
	for id := range t.Writes.layers {
		if _, listed := t.Writes.levels[0][id]; !listed || len(t.Writes.layers[id]) != 1 {
			invariants.Violated("transaction %s would commit without some of its writes to table %d", t.id, id)
		}
	}
}
