package meta

import (
	"skein/catalog"
	"skein/sqlstate"
)

// Commands that move a sequence. Each answers a TableReply without a table.
const (
	CmdAllocateValues = "allocate_values" // AllocateValues
	CmdReturnValues   = "return_values"   // ReturnValues
	CmdSetSequence    = "set_sequence"    // SetSequence
)

func init() {
	register(CmdAllocateValues, remote|format3|periodic, (*State).allocateValues)
	register(CmdReturnValues, remote|format3|periodic, (*State).returnValues)
	register(CmdSetSequence, remote|format3, (*State).setSequence)
}

// AllocateValues asks for the next values of a sequence. The reply has fewer than Count
// at the end of the sequence's range. A repeated request leaves a gap.
type AllocateValues struct {
	ID    catalog.SequenceID `json:"id"`
	Count int64              `json:"count"`
}

// ValueRange is a run of allocated values.
type ValueRange struct {
	First     int64 `json:"first"`
	Increment int64 `json:"increment"`
	Count     int64 `json:"count"`
	// Changes is SequenceState.Changes after the allocation.
	Changes uint64 `json:"changes"`
}

// ReturnValues gives back the unused end of an allocation. It does nothing if the
// sequence has changed since.
type ReturnValues struct {
	ID     catalog.SequenceID `json:"id"`
	Unused ValueRange         `json:"unused"`
}

// SetSequence sets the position of a sequence.
type SetSequence struct {
	RequestID string             `json:"request_id"`
	ID        catalog.SequenceID `json:"id"`
	Last      int64              `json:"last"`
	Called    bool               `json:"called,omitempty"`
}

// stepsLeft returns how often the increment can be added to a value within the range.
func (q *SequenceState) stepsLeft(from int64) uint64 {
	if q.Increment > 0 {
		return (uint64(q.Max) - uint64(from)) / uint64(q.Increment)
	}
	return (uint64(from) - uint64(q.Min)) / -uint64(q.Increment)
}

func (s *State) allocateValues(r *AllocateValues) response {
	if s.sequences[r.ID] == nil {
		return rejected(droppedSequence())
	}
	q := *s.sequences[r.ID]
	first, origin, end := q.Last, q.Min, q.Max
	if q.Increment < 0 {
		origin, end = end, origin
	}
	switch {
	case !q.Called:
	case q.stepsLeft(first) > 0:
		first += q.Increment
	case q.Cycle:
		first = origin
	default:
		return rejected(sqlstate.New(sqlstate.SequenceLimitExceeded, "sequence %s has reached its limit of %d", q.QualifiedName(), end).
			WithHint("Widen its range or restart it with ALTER SEQUENCE."))
	}
	steps := int64(min(uint64(max(r.Count, 1)-1), q.stepsLeft(first)))
	q.Last, q.Called = first+steps*q.Increment, true
	answer := s.accepted(nil)
	answer.Values = &ValueRange{First: first, Increment: q.Increment, Count: steps + 1, Changes: s.putSequence(q).Changes}
	return answer
}

func (s *State) returnValues(r *ReturnValues) response {
	if old := s.sequences[r.ID]; old != nil && old.Changes == r.Unused.Changes {
		q := *old
		if q.Last = r.Unused.First - q.Increment; q.Last >= q.Min && q.Last <= q.Max {
			s.putSequence(q)
		}
	}
	return s.accepted(nil)
}

func (s *State) setSequence(r *SetSequence) response {
	if s.sequences[r.ID] == nil {
		return rejected(droppedSequence())
	}
	q := *s.sequences[r.ID]
	if r.Last < q.Min || r.Last > q.Max {
		return rejected(sqlstate.New(sqlstate.NumericOutOfRange, "%d is outside the range %d to %d of sequence %s", r.Last, q.Min, q.Max, q.QualifiedName()))
	}
	if q.Cache > 1 { // gateways must discard the values that they keep
		s.counters.Version++
		q.Version = s.counters.Version
	}
	q.Last, q.Called = r.Last, r.Called
	s.putSequence(q)
	s.mark(StatusChanged)
	return s.accepted(nil)
}
