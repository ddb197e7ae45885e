package retry

import (
	"context"
	"math/rand/v2"
	"time"
)

// MaxAttempts bounds the attempts of one operation. The waits between them total
// about three seconds, which outlasts a leader election.
const MaxAttempts = 6

// BaseDelay is the base of the backoff. The delay doubles with each attempt.
const BaseDelay = 50 * time.Millisecond

// MaxRestarts bounds the restarts of one fragment within one attempt.
const MaxRestarts = 2

// DecisionTimeout bounds determining the outcome of a commit. That work continues
// after the client's context ends.
const DecisionTimeout = 30 * time.Second

// Jitter returns a random duration between 0.5 and 1.5 times d.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d) }

// Sleep waits for d or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
