package sequences

import (
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/sqlstate"
)

// Position is the state of a sequence that is private to a transaction, which has created, restarted or altered it. It
// is safe for concurrent use.
type Position struct {
	from    SequenceState
	updates *atomic.Uint64

	mu  sync.Mutex
	now SequenceState
}

// NewPosition returns the position of a sequence. It counts the calls of Update in updates.
func NewPosition(q *SequenceState, updates *atomic.Uint64) *Position {
	return &Position{from: *q, now: *q, updates: updates}
}

// Update passes the sequence to a function that moves it, such as Allocate or Set.
func (p *Position) Update(move func(*SequenceState) *sqlstate.Error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.updates.Add(1)
	if err := move(&p.now); err != nil {
		return err
	}
	return nil
}

// Now returns the fields Last and Called of the sequence.
func (p *Position) Now() (last int64, called bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now.Last, p.now.Called
}

// Move returns the change that stores the position, or nil if that has not moved.
func (p *Position) Move() *Move { return p.MoveFrom(&p.from) }

// MoveFrom is Move for a sequence that has already made a part of the way.
func (p *Position) MoveFrom(q *SequenceState) *Move {
	last, called := p.Now()
	if last == q.Last && called == q.Called {
		return nil
	}
	return &Move{ID: q.ID, FromLast: q.Last, FromCalled: q.Called, Last: last, Called: called}
}

// Move takes a sequence from one position to another.
type Move struct {
	ID         catalog.SequenceID `json:"id"`
	FromLast   int64              `json:"from_last"`
	FromCalled bool               `json:"from_called,omitempty"`
	Last       int64              `json:"last"`
	Called     bool               `json:"called,omitempty"`
}

// Apply moves a sequence. It fails if the sequence is not at the move's starting position, because values would then
// repeat.
func (m *Move) Apply(q *SequenceState) *sqlstate.Error {
	if q.Last != m.FromLast || q.Called != m.FromCalled {
		return sqlstate.New(sqlstate.SerializationFailure, "another session has drawn from sequence %s since the transaction altered it", q.QualifiedName()).
			WithHint("Run the transaction again.")
	}
	return Set(q, m.Last, m.Called)
}
