package gateway

import (
	"context"
	"sync/atomic"
	"time"
)

// listPlanningAfter is how long a statement is bound or planned before it is listed
// among the running ones. Most statements are planned sooner and are listed only
// once, under the id that they execute with.
const listPlanningAfter = 250 * time.Millisecond

// planning runs f, which binds or plans a statement, under the statement timeout.
// Once the statement is listed it can also be cancelled by its id.
func (s *sqlService) planning(ctx context.Context, id, text string, f func(context.Context) error) error {
	if runningIn(ctx) != nil {
		return f(ctx)
	}
	in, err := s.session(ctx)
	if err != nil {
		return err
	}
	settings := s.gw.sessions.Defaults()
	if in != nil {
		settings = in.Settings()
	}
	ctx, cancel, release := statementContext(ctx, settings.Timeout)
	defer release()
	q, started, listed := s.gw.queries, time.Now(), make(chan struct{})
	timer := time.AfterFunc(listPlanningAfter, func() {
		defer close(listed)
		user := s.gw.cfg.Identify(ctx).User
		q.mu.Lock()
		defer q.mu.Unlock()
		q.running[id] = &runningQuery{
			id: id, user: user, text: text, settings: settings, started: started, cancel: cancel,
			admitted: new(atomic.Int32), runs: new(atomic.Pointer[run]),
		}
	})
	defer func() {
		if !timer.Stop() {
			<-listed
			q.remove(id)
		}
	}()
	if err = f(ctx); err == nil {
		err = ctx.Err()
	}
	return causeOf(ctx, err)
}
