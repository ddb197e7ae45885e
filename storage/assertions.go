package storage

import (
	"slices"

	"skein/internal/base/invariants"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// These assertions check the changes of a tablet. They do not check a state that was loaded from files or from a Raft
// snapshot, because damage must get an error.

// assertNextView checks a view that is about to replace the current one.
func assertNextView(t *Tablet, next *view) {
	if !invariants.Enabled {
		return
	}
	last := t.views.current()
	if last == nil {
		return
	}
	assertNotFallen(t, "horizon", last.horizon, next.horizon)
	if last.instance != next.instance {
		return
	}
	assertNotFallen(t, "applied index", last.applied, next.applied)
	gained := manifest.AssertChange(last.manifest, next.manifest, t.state.replicated.counters.nextRow)
	if counted := int(next.rows - last.rows); counted != gained {
		invariants.Violated("tablet %d: the row count changes by %d, and the segments' live rows by %d", t.id, counted, gained)
	}
}

func assertNotFallen(t *Tablet, what string, before, after uint64) {
	if after < before {
		invariants.Violated("tablet %d: the %s falls from %d to %d", t.id, what, before, after)
	}
}

// stepState is what assertStep compares before and after a command.
type stepState struct {
	counters     counters
	evictedStamp uint64

	// These describe the command's transaction.
	finished, prepared, secondary bool
	result                        command.Result // if finished
	floor                         uint64         // if prepared
}

// stateForAssertion returns the argument of assertStep.
func (a *applier) stateForAssertion(c command.Command) (s stepState) {
	if !invariants.Enabled {
		return s
	}
	s.counters, s.evictedStamp = a.replicated.counters, a.replicated.evictedStamp
	s.result, s.finished = a.replicated.resultOf(command.TxnOf(c))
	if tx := a.replicated.txns[command.TxnOf(c)]; tx != nil && tx.prepared {
		s.prepared, s.secondary, s.floor = true, tx.primary != a.t.id, tx.floor
	}
	return s
}

// assertStep checks what a command has done to the counters and to its transaction.
func (a *applier) assertStep(c command.Command, before stepState) {
	if !invariants.Enabled {
		return
	}
	t, txn, after := a.t, command.TxnOf(c), a.stateForAssertion(c)
	assertNotFallen(t, "next row id", before.counters.nextRow, after.counters.nextRow)
	assertNotFallen(t, "next segment id", before.counters.nextSegment, after.counters.nextSegment)
	assertNotFallen(t, "write epoch", before.counters.fence, after.counters.fence)
	assertNotFallen(t, "closed timestamp", before.counters.closed, after.counters.closed)
	assertNotFallen(t, "last commit timestamp", before.counters.lastTS, after.counters.lastTS)
	assertNotFallen(t, "stamp of evicted outcomes", before.evictedStamp, after.evictedStamp)
	if fault := stepFault(c, &before, &after); fault != "" {
		invariants.Violated("tablet %d: at a %T, transaction %s %s: from %+v to %+v", t.id, c, txn, fault, before, after)
	}
	if after.prepared && !before.prepared {
		a.assertDeletesAreFree(a.replicated.txns[txn])
	}
}

// stepFault says why a command must not change its transaction in this way. It returns "" for a valid step.
func stepFault(c command.Command, before, after *stepState) string {
	commit, commits := c.(command.Commit)
	switch {
	case before.finished:
		if after.result.Outcome != before.result.Outcome || after.result.Timestamp != before.result.Timestamp {
			return "changes its outcome"
		}
	case before.prepared && !after.prepared:
		return decisionFault(c, before, after)
	case after.prepared && !before.prepared:
		if after.floor < before.counters.closed {
			return "is prepared below the closed timestamp"
		}
	case commits && after.result.Outcome == command.Committed:
		if commit.Epoch < before.counters.fence {
			return "commits with a fenced epoch"
		}
		if earliest := before.counters.commitFloor(commit.Bounds) + 1; after.result.Timestamp < earliest {
			return "commits into a snapshot that may have been read"
		}
	}
	return ""
}

// decisionFault is stepFault for the end of a prepared transaction, which must follow its primary.
func decisionFault(c command.Command, before, after *stepState) string {
	decided := false
	switch c := c.(type) {
	case command.Commit:
		atSharedTimestamp := after.result.Timestamp == c.Timestamp && c.Timestamp > before.floor
		decided = after.result.Outcome == command.Committed && atSharedTimestamp
	case command.Abort:
		decided = after.result.Outcome == command.Aborted
	case command.Resolve:
		decided = after.result.Outcome == command.Aborted && !before.secondary
	}
	if !decided {
		return "was prepared, and does not end as its primary has decided"
	}
	return ""
}

// assertDeletesAreFree checks that no other transaction has deleted, or is prepared to delete, a row that tx deletes.
// That holds from the check of tx until its commit.
func (a *applier) assertDeletesAreFree(tx *transaction) {
	if !invariants.Enabled || tx.effect.rows.IsEmpty() {
		return
	}
	if gone, _ := anyDeleted(a.chunks(), a.local.manifest, &tx.effect.rows); gone { // Damage is no violation.
		invariants.Violated("tablet %d: transaction %s deletes a row that is already deleted", a.t.id, tx.id)
	}
	for _, other := range a.replicated.txns {
		if other != tx && other.prepared && other.effect.rows.Intersects(&tx.effect.rows) {
			invariants.Violated("tablet %d: transactions %s and %s delete the same row", a.t.id, tx.id, other.id)
		}
	}
}

// assertPrecheckComplete searches for the keys of a small prechecked segment again.
func assertPrecheckComplete(m *keyMatcher, set *stagedKeys, early []keyMatch) {
	const smallRows = 256
	if !invariants.Enabled || set.meta.Rows > smallRows {
		return
	}
	_ = m.searchCommitted(set, func(row int, id uint64) { // Damage is no violation.
		match := keyMatch{row, id}
		if !set.dead.Has(row) && !slices.Contains(early, match) && !slices.Contains(m.late[set.id], match) {
			invariants.Violated("the precheck of segment %d misses that its row %d has the key of row %d", set.id, row, id)
		}
	})
}
