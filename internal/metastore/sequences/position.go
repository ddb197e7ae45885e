package sequences

import (
	"sync"

	"skein/catalog"
	"skein/sqlstate"
)

// Position is the state of a sequence that is private to a transaction, which has created, restarted or altered it. It
// is safe for concurrent use.
type Position struct {
	from SequenceState

	mu  sync.Mutex
	now SequenceState
}

// NewPosition returns the position of a sequence.
func NewPosition(q *SequenceState) *Position { return &Position{from: *q, now: *q} }

// Update passes the sequence to a function that moves it, such as Allocate or Set.
func (p *Position) Update(move func(*SequenceState) *sqlstate.Error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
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
func (p *Position) Move() *Move {
	last, called := p.Now()
	if last == p.from.Last && called == p.from.Called {
		return nil
	}
	return &Move{ID: p.from.ID, FromLast: p.from.Last, FromCalled: p.from.Called, Last: last, Called: called}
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
