package clocksync

import (
	"context"
	"time"

	"skein/internal/base/hlc"
)

const (
	// MaxDelay is longer than the workers take to pass any timestamp, provided that they reach each other.
	MaxDelay = 2*MaxWait + 2*Validity
	// recheckEvery bounds one sleep of a wait, because the next reading may end it early.
	recheckEvery = 50 * time.Millisecond
)

// HasPassed reports whether a majority has passed a timestamp. Every later read, through any gateway, then lies above it.
func (p *Peers) HasPassed(timestamp uint64) bool { return p.rest(timestamp) <= 0 }

// AwaitPassed waits for HasPassed. It returns the cause if ctx ends first.
func (p *Peers) AwaitPassed(ctx context.Context, timestamp uint64) error {
	for rest := p.rest(timestamp); rest > 0; rest = p.rest(timestamp) {
		timer := time.NewTimer(min(rest, recheckEvery))
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return context.Cause(ctx)
		}
	}
	return nil
}

// rest returns the time until a majority has passed all of a timestamp's microsecond.
func (p *Peers) rest(timestamp uint64) time.Duration {
	if timestamp == 0 {
		return 0
	}
	return hlc.TimeOf(timestamp).Sub(p.Passed()) + time.Microsecond
}
