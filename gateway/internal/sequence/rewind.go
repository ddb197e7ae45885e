package sequence

import (
	"context"

	"skein/catalog"
	"skein/internal/exec/scalar/seqfn"
	"skein/internal/metastore"
	"skein/internal/metastore/sequences"
	"skein/sqlstate"
)

// Mark returns a function that takes back the values which the statement of ctx has drawn since. They are then drawn again,
// by this statement or by a later one. The caller must have undone all that holds them.
//
// A gap remains in a sequence with a CACHE, in one that has cycled, and where another statement has drawn in between.
func Mark(ctx context.Context) (rewind func()) {
	s, ok := seqfn.SourceOf(ctx).(*source)
	if !ok {
		return func() {}
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	before := make(map[catalog.SequenceID]int64, len(s.uses))
	for id, u := range s.uses {
		before[id] = u.drawn
	}
	return func() {
		s.lock.Lock()
		defer s.lock.Unlock()
		for id, u := range s.uses {
			u.takeBack(min(u.drawn-before[id], u.consecutive), s.preview.Position(id))
		}
	}
}

// noteDrawn updates drawn, consecutive and latest for newly drawn values.
func (u *use) noteDrawn(values []int64) {
	u.drawn += int64(len(values))
	for _, value := range values {
		if value != u.latest+u.sequence.Increment {
			u.consecutive = 0
		}
		u.consecutive, u.latest = u.consecutive+1, value
	}
}

// takeBack takes back the last n values, which are consecutive. own is the position of a sequence that is private to the
// transaction, or nil.
func (u *use) takeBack(n int64, own *sequences.Position) {
	if n == 0 {
		return
	}
	first := u.latest - (n-1)*u.sequence.Increment
	switch {
	case own != nil:
		_ = own.Update(func(q *metastore.SequenceState) *sqlstate.Error { return sequences.Set(q, first, false) }) // It has had that value.
	case u.sequence.Cache <= 1:
		u.ahead.First, u.ahead.Count = first, u.ahead.Count+n
	}
	u.drawn, u.recent = u.drawn-n, u.recent[:0]
	u.consecutive, u.latest = u.consecutive-n, first-u.sequence.Increment
}
