package viewschedule

import (
	"context"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/matview"
	"skein/gateway/system"
	"skein/internal/base/hlc"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
)

const (
	// activeTime is how long after a change the next one is expected.
	activeTime = 30 * time.Second
	// statusLead is how long before an active view is due the workers are asked for their status.
	statusLead = 100 * time.Millisecond
	// unconfirmedTime is how long a view counts as idle without a report. It exceeds the longest pause between reports.
	unconfirmedTime = 20 * time.Second
	// inspectionPause bounds the cost of a catalog that changes all the time.
	inspectionPause = time.Second
	// usualBackoff bounds the first pause after a failure, and all pauses of a view with a shorter interval.
	usualBackoff = time.Minute
)

// facts are what tasks find out about a view.
type facts struct {
	query   matview.Dependencies
	version uint64    // of the metadata in which the query was bound; 0 before the first task
	bound   time.Time // when that version was current
	unbound bool      // Binding has failed.

	checkpoint matview.Checkpoint
	state      catalog.TableID // the table that the checkpoint is from
	read       uint64          // a later commit in that table is another session's refresh
}

// view is the schedule of one view. The Scheduler's mutex guards it.
type view struct {
	table *catalog.Table
	facts
	listed time.Time // when the gateway began to schedule it

	// These follow from the facts and the cluster.Snapshot with the serial.
	serial    uint64
	changed   bool      // The view may differ from its query.
	outdated  bool      // The facts may have changed.
	current   time.Time // see system.ViewSchedule
	advanceAt time.Time // when half of the history since the checkpoint is used up, or this or a rollup above it may have periods to freeze; zero for never

	task      *task // the running one, or nil
	cancel    context.CancelFunc
	inspected time.Time // the end of the last task
	pending   time.Time // since when a refresh is ready or running, or zero

	// These describe the last refresh.
	round        time.Time // from which the interval counts
	began, ended time.Time
	took         time.Duration
	wrote        uint64 // a timestamp at which its last change of rows is visible
	failure      system.RefreshFailure
	retryAt      time.Time
}

func (v *view) every() time.Duration { return v.table.View.Refresh.Every }

// due returns the earliest start of the next refresh.
func (v *view) due() time.Time {
	if v.failure.Count > 0 {
		return v.retryAt
	}
	return v.round.Add(v.every())
}

// observe compares the facts with the metadata and the workers' reports.
func (v *view) observe(snap *cluster.Snapshot, now time.Time) {
	if v.serial == snap.Serial() {
		return
	}
	v.serial, v.advanceAt = snap.Serial(), time.Time{}
	v.outdated = v.version != snap.Version() || v.checkpointOutdated(snap, v.table.ID)
	v.changed = v.query.Digest == "" || v.query.Digest != v.checkpoint.Digest || v.checkpoint.At == 0 || v.checkpoint.Thawed(v.table)
	if v.table.IsRollup() && !v.table.Freeze().Paused { // Its periods end without any change of its tables.
		awaitsRows := v.checkpoint.Rows == 0 && v.checkpoint.Late.Since != 0
		v.changed = v.changed || !v.table.HasFrozenPeriods() && !awaitsRows
		v.advanceAt = timeOf(v.checkpoint).Add(min(v.table.Freeze().After/10, time.Hour))
	}
	if at := timeOf(v.checkpoint).Add(v.query.Pace); v.query.Pace > 0 && (v.advanceAt.IsZero() || at.Before(v.advanceAt)) {
		v.advanceAt = at
	}
	confirmed := now
	if v.version != snap.Version() {
		confirmed = v.bound
	}
	for _, id := range v.query.Sources {
		t := metastore.VisibleTable(snap.Meta, id)
		if t == nil {
			v.changed = true
			continue
		}
		writes := snap.WritesTo(t)
		v.changed = v.changed || writes.Last > v.checkpoint.At
		if writes.Confirmed.Before(confirmed) {
			confirmed = writes.Confirmed
		}
		retention := snap.Meta.HistoryRetention(t)
		if at := timeOf(v.checkpoint).Add(retention / 2); retention > 0 && (v.advanceAt.IsZero() || at.Before(v.advanceAt)) {
			v.advanceAt = at
		}
	}
	if !v.changed {
		v.current = later(v.current, confirmed)
	}
}

// inputLag returns how far the inputs of a rollup were behind at the last refresh. An unknown time counts from the view's listing.
func (v *view) inputLag() time.Duration {
	c := v.checkpoint.Completeness
	switch {
	case c.Feeds == 0 || !v.table.IsRollup():
		return 0
	case c.Until.IsZero():
		return time.Since(v.listed)
	}
	return max(v.checkpoint.Started.Sub(c.Until), 0)
}

// checkpointOutdated reports whether the view may have another checkpoint by now.
func (f *facts) checkpointOutdated(snap *cluster.Snapshot, view catalog.TableID) bool {
	state := metastore.StateTable(snap.Meta, view)
	if state == nil {
		return f.state != 0
	}
	return state.ID != f.state || snap.WritesTo(state).Last > f.read
}

// needsRefresh reports whether the view is to be refreshed once it is due.
func (v *view) needsRefresh(now time.Time) bool {
	return v.changed || v.failure.Count > 0 || now.Sub(later(v.current, v.listed)) > unconfirmedTime ||
		!v.advanceAt.IsZero() && now.After(v.advanceAt)
}

func (v *view) needsInspection(now time.Time) bool {
	pause := inspectionPause
	if v.query.Digest == "" && v.failure.Count == 0 { // Binding may read files, and cannot make the view idle.
		pause = max(pause, min(v.every(), usualBackoff))
	}
	return v.outdated && now.Sub(v.inspected) >= pause
}

// expectsChange reports whether an active view waits for nothing but the workers' status.
func (v *view) expectsChange(now time.Time) bool {
	return v.task == nil && !v.needsRefresh(now) && v.due().Sub(now) <= statusLead &&
		v.checkpoint.Mode != matview.ModeUnchanged && now.Sub(timeOf(v.checkpoint)) < activeTime+v.took
}

// finish takes over the results of the view's task.
func (v *view) finish(t *task, now time.Time) {
	foreign := !t.checkpoint.Started.Equal(v.checkpoint.Started)
	v.facts, v.task, v.serial, v.inspected = t.facts, nil, 0, now
	v.current = later(v.current, timeOf(v.checkpoint))
	switch {
	case t.refreshes:
		v.ended, v.took, v.pending, v.wrote = now, now.Sub(v.began), time.Time{}, max(v.wrote, t.wrote)
		v.failure = t.failure
		if v.failure.Count > 0 {
			v.retryAt = now.Add(backoff(v.every(), v.failure.Count))
		}
	case foreign:
		v.round, v.took = timeOf(v.checkpoint), v.checkpoint.Duration
	}
	v.failure = unresolved(v.failure, v.checkpoint)
}

// backoff returns the pause after some failures in a row.
func backoff(every time.Duration, failures int) time.Duration {
	first := min(max(every, time.Second), usualBackoff)
	return min(first<<min(failures-1, 20), max(every, usualBackoff))
}

// unresolved returns a failure, unless a refresh has succeeded since.
func unresolved(f system.RefreshFailure, c matview.Checkpoint) system.RefreshFailure {
	if timeOf(c).After(f.Started) {
		return system.RefreshFailure{}
	}
	return f
}

// timeOf returns the time of a checkpoint by this machine's clock, which is zero if there is none.
func timeOf(c matview.Checkpoint) time.Time {
	at := hlc.TimeOf(c.At)
	if leads := at.Sub(c.Started) > c.Duration+walltime.MaxLead; c.At == 0 || leads && !c.Started.IsZero() {
		at = c.Started
	}
	if at.IsZero() {
		return at
	}
	if walltime.IsFarAhead(at) { // The clock was set back since. The view must not wait for that time.
		return time.Unix(0, 0)
	}
	return walltime.Local(at)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
