// Package cadence lets periodic tasks run at the same moments.
//
// Waking an idle process costs more than sending a heartbeat. Tasks that run at the multiples of their periods on the wall
// clock share their wake-ups, within a process and with the messages of its peers. Nothing else depends on the wall clock.
package cadence

import (
	"context"
	"time"
)

// Sleep waits for the next multiple of a period. It returns false if ctx ends first.
func Sleep(ctx context.Context, period time.Duration) bool {
	timer := time.NewTimer(UntilNext(period))
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// UntilNext returns the time until the next multiple of a period.
func UntilNext(period time.Duration) time.Duration { return untilNext(time.Now(), period) }

// A multiple that is less than 1/slack of a period away counts as reached.
const slack = 64

func untilNext(now time.Time, period time.Duration) time.Duration {
	wait := now.Truncate(period).Add(period).Sub(now)
	if wait < period/slack { // The last timer may have fired early by the wall clock. Its task must not run twice.
		return wait + period
	}
	return wait
}
