package coordinator

import (
	"context"

	"skein/gateway/internal/stmtstate"
)

// Park frees a statement's resources while it waits for its client or a lock: the plan's permit, the user's slot, and its count
// against the registry's limit. The statement stays listed. It must call resume before it continues, but not before it
// ends. If resume fails, it may be called again.
func (c *Coordinator) Park(ctx context.Context, state stmtstate.State) (resume func() error) {
	if !state.Running() {
		return func() error { return nil }
	}
	permit := state.Plans.Outermost.Load()
	pause := func() {
		permit.Pause()
		state.Slot.Pause()
	}
	pause()
	c.cfg.Registry.setParked(state.ID, true)
	return func() error {
		err := state.Slot.Resume(ctx)
		if err == nil {
			err = permit.Resume(ctx)
		}
		if err != nil {
			pause()
			return err
		}
		c.cfg.Registry.setParked(state.ID, false)
		return nil
	}
}

func (q *Registry) setParked(id string, parked bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if delete(q.parked, id); parked {
		q.parked[id] = true
	}
}

// Go runs a statement in the background, where it outlives its call. Its context has the values of ctx, and ends when
// cancel is called or the gateway closes.
func (c *Coordinator) Go(ctx context.Context, f func(context.Context, context.CancelCauseFunc)) context.CancelCauseFunc {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(c.life, func() { cancel(nil) })
	c.cfg.Background.Go(func() {
		defer stop()
		defer cancel(nil)
		f(ctx, cancel)
	})
	return cancel
}
