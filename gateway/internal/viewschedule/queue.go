package viewschedule

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/fairshare"
)

const (
	// A task is slow if it has run for slowTime, or if its view's last refresh has. Slow tasks have their own limit, so
	// that they leave room for the others. maxTasks also bounds those that turn out to be slow.
	slowTime                    = time.Second
	maxQuick, maxSlow, maxTasks = 4, 16, 64
	// A view waits for the refresh of a view that it reads for its own interval, but at least for minPatience.
	minPatience = 2 * time.Second
)

// queue decides which tasks start. It does no I/O, and reads no clock.
type queue struct {
	version uint64 // of the metadata that lists the views
	views   map[catalog.TableID]*view
}

// follow replaces the list of views, and cancels the tasks of those that have left it.
func (q *queue) follow(version uint64, tables []*catalog.Table, now time.Time) {
	former := q.views
	q.version, q.views = version, make(map[catalog.TableID]*view, len(tables))
	for _, t := range tables {
		v := former[t.ID]
		if v == nil {
			v = &view{listed: now}
		} else if *v.table.View.Refresh != *t.View.Refresh || v.table.ACL.OwnerName() != t.ACL.OwnerName() {
			v.retryAt = now
		}
		v.table, q.views[t.ID] = t, v
	}
	for id, v := range former {
		if q.views[id] == nil && v.task != nil {
			v.cancel()
		}
	}
}

// upstream yields the scheduled views that a view reads.
func (q *queue) upstream(v *view) iter.Seq[*view] {
	return func(yield func(*view) bool) {
		for _, id := range v.query.Sources {
			if u := q.views[id]; u != nil && u != v && !yield(u) {
				return
			}
		}
	}
}

// ready reports whether a view is due and needs a refresh.
func (q *queue) ready(v *view, now time.Time) bool {
	if v.version == 0 || now.Before(v.due()) {
		return false
	}
	for u := range q.upstream(v) {
		if u.wrote > v.checkpoint.At { // The workers may not have reported that yet.
			return true
		}
	}
	return v.needsRefresh(now)
}

// waits reports whether a view that v reads, directly or through others that are due, should be refreshed first. A view
// that has had its turn since v became ready does not count, because it may be busy all the time.
func (q *queue) waits(v *view, now time.Time) bool {
	seen := map[*view]bool{v: true}
	for next := []*view{v}; len(next) > 0; next = next[1:] {
		for u := range q.upstream(next[0]) {
			if seen[u] || u.failure.Count > 0 || u.ended.After(later(v.began, v.due())) {
				continue
			}
			if !u.pending.IsZero() && now.Sub(u.pending) < max(v.every(), minPatience) {
				return true
			}
			seen[u] = true
			if !now.Before(u.due()) {
				next = append(next, u)
			}
		}
	}
	return false
}

// take returns the tasks that start now. Those that have waited longest come first.
func (q *queue) take(now time.Time) (started []*task) {
	running := newSlots()
	for _, v := range q.views {
		if v.task != nil {
			running.add(v, v.task.slow || now.Sub(v.task.since) >= slowTime)
		}
		switch {
		case v.task != nil && v.task.refreshes:
		case !q.ready(v, now):
			v.pending = time.Time{}
		case v.pending.IsZero():
			v.pending = now
		}
	}
	var waiting []*task
	for _, v := range q.views {
		switch {
		case v.task != nil:
		case !v.pending.IsZero() && !q.waits(v, now):
			waiting = append(waiting, &task{view: v, refreshes: true, slow: v.took >= slowTime, since: v.pending})
		case v.needsInspection(now):
			waiting = append(waiting, &task{view: v, since: v.inspected.Add(inspectionPause)})
		}
	}
	slices.SortFunc(waiting, func(a, b *task) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.view.table.ID, b.view.table.ID))
	})
	for _, t := range waiting {
		if running.admits(t.view, t.slow) {
			running.add(t.view, t.slow)
			q.begin(t, now)
			started = append(started, t)
		}
	}
	return started
}

func (q *queue) begin(t *task, now time.Time) {
	v := t.view
	v.task, t.since, t.table, t.facts, t.failure = t, now, v.table, v.facts, v.failure
	t.idle = !v.changed
	if !t.refreshes {
		return
	}
	// A view joins the round of those that it follows, so that they are next due together.
	var round time.Time
	for u := range q.upstream(v) {
		if u.ended.After(v.began) && u.round.After(v.round) {
			round = later(round, u.round)
		}
	}
	v.round, v.began = cmp.Or(round, now), now
}

// slots counts the running tasks.
type slots struct{ quick, slow, all byOwner }

func newSlots() slots { return slots{byOwner{}, byOwner{}, byOwner{}} }

func (s slots) add(v *view, slow bool) {
	owner := v.table.ACL.OwnerName()
	s.all[owner]++
	if slow {
		s.slow[owner]++
	} else {
		s.quick[owner]++
	}
}

func (s slots) admits(v *view, slow bool) bool {
	owner := v.table.ACL.OwnerName()
	return s.all.admits(owner, maxTasks) && (slow && s.slow.admits(owner, maxSlow) || !slow && s.quick.admits(owner, maxQuick))
}

// byOwner counts tasks by the owners of their views.
type byOwner map[string]int

// admits reports whether an owner may start a task. Owners have equal shares of the limit, and may reclaim them.
func (b byOwner) admits(owner string, limit int) bool {
	holding := func(tasks int) fairshare.Holding { return fairshare.Holding{Held: int64(tasks), Grants: tasks} }
	total, holdings := b[owner], []fairshare.Holding{holding(b[owner])}
	for other, tasks := range b {
		if other != owner {
			total, holdings = total+tasks, append(holdings, holding(tasks))
		}
	}
	return total < limit || fairshare.Divide(int64(limit), slices.Values(holdings)).MayReclaim(holdings[0], 1)
}
