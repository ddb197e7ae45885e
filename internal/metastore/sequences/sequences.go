// Package sequences holds the arithmetic of sequences: their valid options, and how their positions move without
// overflow.
//
// A function changes only the state that it is given, and nothing if it fails. Package definitions passes a copy, and
// stores it afterwards. The types are public through package consensus, so the operations are functions and not
// methods.
package sequences

import (
	"skein/catalog"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// SequenceState is a sequence with its position. The position moves without a new
// metadata version.
type SequenceState struct {
	catalog.Sequence
	// Last is the last value allocated if Called is set, and otherwise the next one.
	Last   int64 `json:"last"`
	Called bool  `json:"called,omitempty"`
	// Changes counts the changes to the record.
	Changes uint64 `json:"changes"`
	// Comment is the text of COMMENT ON SEQUENCE.
	Comment string `json:"comment,omitempty"`
	// ACL has the owner and the grants.
	ACL *privilege.ACL `json:"acl,omitempty"`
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
	// OnlyAhead makes the sequence skip the values up to Last, and never go back.
	OnlyAhead bool `json:"only_ahead,omitempty"`
}

// stepsLeft returns how often the increment can be added to a value within the range.
func (q *SequenceState) stepsLeft(from int64) uint64 {
	if q.Increment > 0 {
		return (uint64(q.Max) - uint64(from)) / uint64(q.Increment)
	}
	return (uint64(from) - uint64(q.Min)) / -uint64(q.Increment)
}

// Check checks the options and the position of a sequence whose type is valid.
func Check(q *SequenceState) *sqlstate.Error {
	invalid := func(format string, args ...any) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidParameter, "sequence %s: "+format, append([]any{q.QualifiedName()}, args...)...)
	}
	switch least, greatest := q.TypeRange(); {
	case q.Increment == 0:
		return invalid("INCREMENT cannot be 0")
	case q.Cache < 1:
		return invalid("CACHE must be at least 1")
	case q.Min < least || q.Max > greatest:
		return invalid("the range %d to %d does not fit type %s", q.Min, q.Max, q.TypeName())
	case q.Min >= q.Max:
		return invalid("MINVALUE %d must be less than MAXVALUE %d", q.Min, q.Max)
	case q.Start < q.Min || q.Start > q.Max:
		return invalid("START %d is outside the range %d to %d", q.Start, q.Min, q.Max)
	case q.Last < q.Min || q.Last > q.Max:
		return invalid("the position %d is outside the range %d to %d", q.Last, q.Min, q.Max).WithHint("Give a RESTART value within the range.")
	}
	return nil
}

// Allocate advances a sequence by at least one value and at most count. The caller sets
// the Changes of the result.
func Allocate(q *SequenceState, count int64) (*ValueRange, *sqlstate.Error) {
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
		return nil, sqlstate.New(sqlstate.SequenceLimitExceeded, "sequence %s has reached its limit of %d", q.QualifiedName(), end).
			WithHint("Widen its range or restart it with ALTER SEQUENCE.")
	}
	steps := int64(min(uint64(max(count, 1)-1), q.stepsLeft(first)))
	q.Last, q.Called = first+steps*q.Increment, true
	return &ValueRange{First: first, Increment: q.Increment, Count: steps + 1}, nil
}

// Return moves a sequence back before the unused values, and reports whether it could.
func Return(q *SequenceState, unused ValueRange) bool {
	last := unused.First - q.Increment
	if q.Changes != unused.Changes || last < q.Min || last > q.Max {
		return false
	}
	q.Last = last
	return true
}

// Skip moves a sequence so that its next value lies beyond one. It ignores a value outside its range.
func Skip(q *SequenceState, value int64) {
	if ahead := value == q.Last || (value > q.Last) == (q.Increment > 0); ahead && q.Min <= value && value <= q.Max {
		q.Last, q.Called = value, true
	}
}

// Set moves a sequence to a position within its range.
func Set(q *SequenceState, last int64, called bool) *sqlstate.Error {
	if last < q.Min || last > q.Max {
		return sqlstate.New(sqlstate.NumericOutOfRange, "%d is outside the range %d to %d of sequence %s", last, q.Min, q.Max, q.QualifiedName())
	}
	q.Last, q.Called = last, called
	return nil
}
