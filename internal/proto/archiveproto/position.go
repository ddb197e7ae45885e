package archiveproto

import (
	"skein/catalog"
	"skein/internal/metastore"
)

// Position is at or beyond each position that a sequence had in an interval.
type Position struct {
	ID catalog.SequenceID `json:"id"`
	// Up is about the time in which the increment was positive, and Down about the rest.
	Up   Bound `json:"up,omitzero"`
	Down Bound `json:"down,omitzero"`
}

// Bound has the fields of a metastore.SequenceState, if Valid is set.
type Bound struct {
	Valid  bool  `json:"valid"`
	Last   int64 `json:"last"`
	Called bool  `json:"called,omitempty"`
}

func (p *Position) boundOf(q *metastore.SequenceState) *Bound {
	if q.Increment > 0 {
		return &p.Up
	}
	return &p.Down
}

// Include extends p to the position of a sequence, and reports whether that was beyond it.
func (p *Position) Include(q *metastore.SequenceState) bool {
	p.ID = q.ID
	return p.boundOf(q).extend(Bound{Valid: true, Last: q.Last, Called: q.Called}, q.Increment > 0)
}

// Merge returns p, extended to another position of its sequence.
func (p Position) Merge(other Position) Position {
	p.Up.extend(other.Up, true)
	p.Down.extend(other.Down, false)
	return p
}

func (b *Bound) extend(to Bound, up bool) bool {
	beyond := (to.Last > b.Last) == up
	if to.Last == b.Last {
		beyond = to.Called && !b.Called
	}
	if !to.Valid || b.Valid && !beyond {
		return false
	}
	*b = to
	return true
}

// place takes a sequence as it was defined at a moment of the interval, and returns it at the position. A position
// that only another definition allows becomes the end of the range.
func (p Position) place(q *metastore.SequenceState) *metastore.SequenceState {
	b := p.boundOf(q)
	if !b.Valid {
		return q
	}
	placed := *q
	placed.Last = min(max(b.Last, q.Min), q.Max)
	placed.Called = b.Called || placed.Last != b.Last
	return &placed
}
