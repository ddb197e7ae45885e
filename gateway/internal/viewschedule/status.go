package viewschedule

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/hlc"
)

// Schedules lists the views that this gateway refreshes.
func (s *Scheduler) Schedules() (list []system.ViewSchedule) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, v := range s.queue.views {
		list = append(list, system.ViewSchedule{View: id, Current: v.current, Failure: v.failure})
	}
	return list
}

// Refreshes returns the state of some maintained views, whichever gateway refreshes them. It reads their checkpoints at
// a snapshot, where 0 is that of env.Tx.
func (s *Scheduler) Refreshes(ctx context.Context, env txn.Env, snapshot uint64, views []*catalog.Table) (map[catalog.TableID]system.ViewRefresh, error) {
	checkpoints, err := s.cfg.Views.Checkpoints(ctx, env, snapshot, views)
	if err != nil {
		return nil, err
	}
	list := s.Schedules()
	if len(list) == 0 && slices.ContainsFunc(views, isScheduled) {
		if list, err = s.cfg.Backends.OtherSchedules(ctx); err != nil {
			return nil, err
		}
	}
	schedules := make(map[catalog.TableID]system.ViewSchedule, len(list))
	for _, schedule := range list {
		schedules[schedule.View] = schedule
	}
	states := make(map[catalog.TableID]system.ViewRefresh, len(views))
	for _, t := range views {
		c := checkpoints[t.ID]
		r := system.ViewRefresh{Duration: c.Duration, Mode: string(c.Mode), Reason: c.Reason}
		r.LateRows, r.AllLateRows = max(c.Late.Rows, t.Freeze().LateRows), c.Mode != "" && !c.Late.Partial
		if isScheduled(t) {
			r.ViewSchedule = schedules[t.ID]
		}
		r.Current, r.Failure = later(r.Current, timeOf(c)), unresolved(r.Failure, c)
		if c.At != 0 {
			r.AsOf = hlc.TimeOf(c.At)
		}
		states[t.ID] = r
	}
	return states, nil
}
