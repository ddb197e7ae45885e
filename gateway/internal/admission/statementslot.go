package admission

import (
	"context"
	"sync"

	"skein/gateway/session"
)

// statementSlot is the slot of one statement, which gives it up while it waits for a lock.
// Otherwise the lock's holder could wait for that slot in turn.
type statementSlot struct {
	slots *Slots
	user  string
	limit session.Limit

	mu   sync.Mutex // is held during a wait for the slot
	held bool
	done bool
}

type slotKey struct{}

// Admit is Take for a statement that may wait for locks. Pause and Resume find the slot in the
// returned context. The caller calls release when the statement ends.
func (s *Slots) Admit(ctx context.Context, user string, limit session.Limit) (_ context.Context, release func(), err error) {
	if err := s.Take(ctx, user, limit); err != nil {
		return nil, nil, err
	}
	slot := &statementSlot{slots: s, user: user, limit: limit, held: true}
	return context.WithValue(ctx, slotKey{}, slot), func() { slot.release(true) }, nil
}

// Pause frees the slot of the statement of ctx, if it has one.
func Pause(ctx context.Context) {
	if slot, ok := ctx.Value(slotKey{}).(*statementSlot); ok {
		slot.release(false)
	}
}

// Resume takes back the slot that Pause has freed. It waits and fails as Take does.
func Resume(ctx context.Context) error {
	slot, ok := ctx.Value(slotKey{}).(*statementSlot)
	if !ok {
		return nil
	}
	slot.mu.Lock()
	defer slot.mu.Unlock()
	if slot.held || slot.done {
		return nil
	}
	err := slot.slots.Take(ctx, slot.user, slot.slots.latestLimit(slot.user, slot.limit))
	slot.held = err == nil
	return err
}

func (s *statementSlot) release(done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held {
		s.slots.Release(s.user)
	}
	s.held, s.done = false, s.done || done
}
