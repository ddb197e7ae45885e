package machine

import (
	"maps"
	"slices"

	"skein/internal/metastore"
	"skein/sqlstate"
)

func init() {
	register(remote, (*State).commitTransaction)
}

// commitTransaction is the commit point of a transaction that changes the catalog. The changes and the commit record
// take effect in one log entry, so the prepared tablets commit their rows if and only if the catalog has changed.
//
// The state has no undo, so every check precedes the first write, and the changes are tried on a fork first. Otherwise
// a rejected change would leave the earlier ones applied, and the transaction recorded as committed.
func (s *State) commitTransaction(r *metastore.CommitTransaction) metastore.Answer {
	s.drafts.take(r.RequestID)
	if answer, decided := s.priorOutcome(r); decided {
		return answer
	}
	for _, id := range slices.Sorted(maps.Keys(r.Written)) {
		if record := s.tables.Active(id); record == nil || record.Table.QualifiedName() != r.Written[id] {
			return metastore.Reject(sqlstate.New(sqlstate.SerializationFailure, "table %s was dropped, replaced or renamed before the transaction could commit", r.Written[id]).
				WithHint("Nothing was stored. Run the transaction again."))
		}
	}
	if answer := s.defs.TryChanges(r.Changes); answer.Rejected != nil {
		return answer
	}
	if s.Now != 0 && r.Timestamp != 0 {
		s.Now = max(s.Now, r.Timestamp)
		r.Timestamp = s.Now
	}
	s.recordCommit(r)
	before := s.forkCatalog()
	answer := s.defs.ApplyChanges(r.Changes)
	s.defs.RevertRetired(before, r.Changes)
	answer.Timestamp = r.Timestamp
	return answer
}

// unpack decompresses the changes of a commit, unless it is a duplicate. A slow commit is often proposed again.
func unpack(s *State, r *metastore.CommitTransaction) (err error) {
	id, _ := metastore.CutDate(r.RequestID)
	if _, answered := s.answers[id]; !answered {
		r.Changes, _, err = metastore.UnpackChanges(r.Changes, r.Packed)
	}
	return err
}
