package definitions

import (
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/sequences"
)

func init() {
	registerPeriodic(allocateValues)
	registerPeriodic(returnValues)
	register(setSequence)
}

func allocateValues(s *Set, r *metastore.AllocateValues) metastore.Answer {
	if s.sequences.byID.Get(r.ID) == nil {
		return metastore.Reject(droppedSequence())
	}
	q := *s.sequences.byID.Get(r.ID)
	values, err := sequences.Allocate(&q, r.Count)
	if err != nil {
		return metastore.Reject(err)
	}
	values.Changes = s.sequences.put(q).Changes
	answer := s.Accepted(nil)
	answer.Values = values
	return answer
}

func returnValues(s *Set, r *metastore.ReturnValues) metastore.Answer {
	if old := s.sequences.byID.Get(r.ID); old != nil {
		if q := *old; sequences.Return(&q, r.Unused) {
			s.sequences.put(q)
		}
	}
	return s.Accepted(nil)
}

func setSequence(s *Set, r *metastore.SetSequence) metastore.Answer {
	if s.sequences.byID.Get(r.ID) == nil {
		return metastore.Reject(droppedSequence())
	}
	q := *s.sequences.byID.Get(r.ID)
	if r.OnlyAhead {
		sequences.Skip(&q, r.Last)
	} else if err := sequences.Set(&q, r.Last, r.Called); err != nil {
		return metastore.Reject(err)
	}
	if q.Cache > 1 { // gateways must discard the values that they keep
		s.Counters.Version++
		q.Version = s.Counters.Version
	}
	s.sequences.put(q)
	s.Mark(journal.StatusChanged)
	return s.Accepted(nil)
}
