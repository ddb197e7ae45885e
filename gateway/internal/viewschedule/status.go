package viewschedule

import (
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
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
	schedules, err := s.schedulesOf(ctx, views)
	if err != nil {
		return nil, err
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

// schedulesOf returns the schedules of at least some views, from the gateway that refreshes them.
func (s *Scheduler) schedulesOf(ctx context.Context, views []*catalog.Table) (_ map[catalog.TableID]system.ViewSchedule, err error) {
	list := s.Schedules()
	if len(list) == 0 && slices.ContainsFunc(views, isScheduled) {
		list, err = s.cfg.Backends.OtherSchedules(ctx)
	}
	schedules := make(map[catalog.TableID]system.ViewSchedule, len(list))
	for _, schedule := range list {
		schedules[schedule.View] = schedule
	}
	return schedules, err
}

var errNoScheduler = errors.New("no gateway that refreshes views has answered")

// Failing lists the scheduled views whose last refresh has failed. It reads only their checkpoints, which show whether a
// manual refresh has succeeded since.
func (s *Scheduler) Failing(ctx context.Context, env txn.Env, snapshot uint64, meta *metastore.MetaSnapshot) (failing []system.FailingView, _ error) {
	views := scheduled(meta)
	schedules, err := s.schedulesOf(ctx, views)
	switch {
	case err != nil:
		return nil, err
	case len(views) > 0 && len(schedules) == 0:
		return nil, errNoScheduler
	}
	views = slices.DeleteFunc(views, func(t *catalog.Table) bool { return schedules[t.ID].Failure.Count == 0 })
	if len(views) == 0 {
		return nil, nil
	}
	checkpoints, err := s.cfg.Views.Checkpoints(ctx, env, snapshot, views)
	if err != nil {
		return nil, err
	}
	for _, t := range views {
		if failure := unresolved(schedules[t.ID].Failure, checkpoints[t.ID]); failure.Count > 0 {
			failing = append(failing, system.FailingView{View: t, Failure: failure})
		}
	}
	return failing, nil
}
