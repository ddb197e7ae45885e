package machine

import (
	"reflect"

	"skein/catalog"
	"skein/internal/base/invariants"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/tableset"
)

// These assertions check what a command changes, also when the log of an earlier release is replayed. They do not check a
// state that was loaded from records, because damage must get an error.

// countersForAssertion returns the argument of assertCommand.
func countersForAssertion(s *State) (before journal.Counters) {
	if !invariants.Enabled {
		return before
	}
	s.tables.Advance(&s.asserted) // It skips the tables that were loaded.
	return s.Counters
}

// assertCommand checks what a command has done to the counters and to the tables.
func assertCommand(s *State, command string, before journal.Counters) {
	if !invariants.Enabled {
		return
	}
	assertCounters(command, before, s.Counters)
	assertTimestamp(command, before, s.Counters, s.Now)
	for _, change := range s.tables.Advance(&s.asserted) {
		if change.Now != nil {
			assertTable(s, command, before, change.Was, change.Now.Table)
		}
	}
}

// assertCounters checks that no number falls. An id is the value of a counter, so this keeps ids from being given twice.
func assertCounters(command string, before, after journal.Counters) {
	if before == after {
		return
	}
	first, second := reflect.ValueOf(before), reflect.ValueOf(after)
	for i := range first.NumField() {
		was, now := first.Field(i), second.Field(i)
		if was.CanUint() && now.Uint() < was.Uint() || was.CanInt() && now.Int() < was.Int() {
			invariants.Violated("meta command %s: the counter %s falls from %v to %v", command, first.Type().Field(i).Name, was, now)
		}
	}
}

// assertTimestamp checks the commit timestamp of a version. now is 0 for an entry without a clock, which leaves it as it is.
func assertTimestamp(command string, before, after journal.Counters, now uint64) {
	switch dated := after.Version != before.Version && now != 0; {
	case !dated && after.Timestamp != before.Timestamp:
		invariants.Violated("meta command %s: the timestamp of version %d changes from %d to %d", command, before.Version, before.Timestamp, after.Timestamp)
	case dated && after.Timestamp <= max(before.Timestamp, before.Closed):
		invariants.Violated("meta command %s: version %d commits at %d, after a commit at %d and with %d closed",
			command, after.Version, after.Timestamp, before.Timestamp, before.Closed)
	}
}

// assertTable checks a table that a command has stored. was is nil for a new one.
func assertTable(s *State, command string, before journal.Counters, was *tableset.Record, t *catalog.Table) {
	fault := ""
	switch {
	case was == nil && !metastore.IsInternal(t.ID) && (t.ID < before.NextTable || t.ID >= s.Counters.NextTable):
		fault = "has an id that is not new"
	case t.Version > s.Counters.Version:
		fault = "has a version that does not exist yet"
	case was != nil && t.Version < was.Table.Version:
		fault = "goes back to an earlier version"
	case was != nil && t.WriteEpoch < was.Table.WriteEpoch:
		fault = "goes back to an earlier write epoch"
	}
	if fault != "" {
		invariants.Violated("meta command %s: table %d %s", command, t.ID, fault)
	}
	if metastore.IsInternal(t.ID) { // The ids of its tablets come from the version.
		return
	}
	generations := map[catalog.TabletID]uint64{}
	if was != nil {
		for _, tablet := range was.Table.Tablets {
			generations[tablet.ID] = tablet.Generation
		}
	}
	for i := range t.Tablets {
		if fault := tabletFault(s, &t.Tablets[i], generations[t.Tablets[i].ID]); fault != "" {
			invariants.Violated("meta command %s: tablet %d of table %d %s", command, t.Tablets[i].ID, t.ID, fault)
		}
	}
}

// tabletFault says why a tablet must not be stored, or returns "". generation is the one that it had before, or 0.
func tabletFault(s *State, tablet *catalog.Tablet, generation uint64) string {
	switch {
	case tablet.ID >= s.Counters.NextTablet:
		return "has an id that will be given again"
	case tablet.Generation < generation:
		return "goes back to an earlier generation"
	}
	for i, replica := range tablet.Replicas {
		if replica.ID >= s.Counters.NextReplica {
			return "has a replica whose id will be given again"
		}
		for _, other := range tablet.Replicas[:i] {
			if other.ID == replica.ID || other.Node == replica.Node {
				return "has two replicas with one id or on one node"
			}
		}
	}
	return ""
}

// assertUndecided checks that a transaction has no outcome yet, because an outcome is final.
func assertUndecided(s *State, next outcome) {
	if !invariants.Enabled {
		return
	}
	if known, decided := s.outcomeOf(next.Txn); decided {
		invariants.Violated("the meta group decides transaction %s again: from timestamp %d to %d", next.Txn, known.Timestamp, next.Timestamp)
	}
}
