package coordinator

import (
	"context"

	"skein/gateway/internal/stmtstate"
)

// park gives up the places of the statement of ctx while it waits for its client: its plan's permit, its user's
// slot, and its place among the running statements. It stays listed. The statement calls resume before it
// goes on, and may call it again after a refusal. It may also end without.
func (c *Coordinator) park(ctx context.Context, state stmtstate.State) (resume func() error) {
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

// Go runs a statement that outlives its call, in the background. Its context has the values of ctx, and
// ends with cancel or with the gateway.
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
