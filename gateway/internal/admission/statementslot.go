package admission

import (
	"context"
	"sync"

	"skein/gateway/session"
)

// Slot is one statement's place among those of its user. The statement frees it while it waits for a lock,
// because the lock's holder could otherwise deadlock waiting for the slot. Pause and Resume accept a nil Slot.
type Slot struct {
	slots *Slots
	user  string
	limit session.Limit

	mu   sync.Mutex // is held during a wait for the slot
	held bool
	done bool
}

// Admit is Take for a statement that may wait for locks. The caller releases the Slot when the statement ends.
func (s *Slots) Admit(ctx context.Context, user string, limit session.Limit) (*Slot, error) {
	if err := s.Take(ctx, user, limit); err != nil {
		return nil, err
	}
	return &Slot{slots: s, user: user, limit: limit, held: true}, nil
}

// Pause frees the slot until Resume.
func (s *Slot) Pause() {
	if s != nil {
		s.release(false)
	}
}

// Resume acquires the slot again after Pause. It waits and fails as Take does.
func (s *Slot) Resume(ctx context.Context) error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held || s.done {
		return nil
	}
	err := s.slots.Take(ctx, s.user, s.slots.latestLimit(s.user, s.limit))
	s.held = err == nil
	return err
}

// Release frees the slot for good.
func (s *Slot) Release() { s.release(true) }

func (s *Slot) release(done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held {
		s.slots.Release(s.user)
	}
	s.held, s.done = false, s.done || done
}
