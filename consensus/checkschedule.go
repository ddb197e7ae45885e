package consensus

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/walltime"
)

const (
	// checkOverheadBytes is charged for each replica, so that thousands of empty ones are paced too.
	checkOverheadBytes = 64 << 10
	// retryShare is the part of its interval after which a check that has failed, or has found something, is repeated.
	retryShare = 24
	// A schedule reads its interval every checkPoll. It searches for due replicas at least every checkSearch.
	checkPoll, checkSearch = time.Second, time.Minute
)

// periodicCheck is the scrubber, the comparer or the outcomeComparer.
type periodicCheck interface {
	// interval is the time between two checks of a replica, or 0 while the checks are off.
	interval() time.Duration
	// tasks lists the groups that this node is responsible for.
	tasks() []checkTask
	check(context.Context, catalog.TabletID)
}

// checkTask is a group that needs a periodic check.
type checkTask struct {
	group  catalog.TabletID
	last   int64 // when it was last checked, or else created, in Unix milliseconds
	urgent bool  // the last check has found something
}

// age is positive for a time in the future too, so that a clock which was once far ahead does not end the checks.
func (t checkTask) age() time.Duration { return walltime.Since(time.UnixMilli(t.last)).Abs() }

func (t checkTask) due(interval time.Duration) bool {
	return t.age() >= interval || t.urgent && t.age() >= interval/retryShare
}

// runChecks runs the due checks one at a time, until ctx ends. The oldest is first, so a restart resumes the check that it
// has interrupted.
func runChecks(ctx context.Context, h *Host, c periodicCheck) {
	var searched time.Time
	tried := map[catalog.TabletID]time.Time{}
	for syncutil.Sleep(ctx, min(checkPoll, cmp.Or(c.interval(), checkPoll))) {
		interval := c.interval()
		starting := !syncutil.IsClosed(h.opener.begun) || h.Opening() > 0
		if interval == 0 || starting || time.Since(searched) < min(interval/retryShare, checkSearch) {
			continue
		}
		searched = time.Now()
		maps.DeleteFunc(tried, func(_ catalog.TabletID, at time.Time) bool { return time.Since(at) >= interval/retryShare })
		due := slices.DeleteFunc(c.tasks(), func(t checkTask) bool { return !t.due(interval) || !tried[t.group].IsZero() })
		slices.SortStableFunc(due, func(a, b checkTask) int { return cmp.Compare(a.last, b.last) })
		for _, task := range due {
			if ctx.Err() != nil || c.interval() != interval {
				break
			}
			c.check(ctx, task.group)
			tried[task.group] = time.Now()
		}
	}
}

// overdue returns for how long the oldest check has been due.
func overdue(c periodicCheck) (longest time.Duration) {
	if interval := c.interval(); interval > 0 {
		for _, task := range c.tasks() {
			longest = max(longest, task.age()-interval)
		}
	}
	return longest
}

// byteRate limits the reads of any number of goroutines.
type byteRate struct {
	perSecond int64

	mu   sync.Mutex
	paid time.Time // when the bytes so far are within the rate
}

// wait sleeps for the time that reading so many bytes should take. It saves up short sleeps.
func (r *byteRate) wait(ctx context.Context, bytes int) error {
	const shortestSleep = 10 * time.Millisecond
	r.mu.Lock()
	debt := max(time.Until(r.paid), 0) + time.Duration(float64(bytes)/float64(r.perSecond)*float64(time.Second))
	r.paid = time.Now().Add(debt)
	r.mu.Unlock()
	if debt >= shortestSleep {
		syncutil.Sleep(ctx, debt)
	}
	return context.Cause(ctx)
}
