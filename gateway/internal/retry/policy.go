package retry

import (
	"context"
	"errors"
	"time"
)

// Policy bounds the attempts of an operation and the pauses between them.
type Policy struct {
	Attempts  int
	Doublings int // how often the pause doubles at most
	// KeepError makes Do return the last attempt's error if a pause fails. Set it where that
	// error says whether a write may have been applied.
	KeepError bool
}

// Usual retries for longer than a leader election. Keeping is Usual with KeepError.
var (
	Usual   = Policy{Attempts: MaxAttempts, Doublings: MaxAttempts}
	Keeping = Policy{Attempts: MaxAttempts, Doublings: MaxAttempts, KeepError: true}
)

// Pause waits between two attempts. The Pause of cluster.Client also refreshes the metadata.
type Pause func(ctx context.Context, doublings int, cause error) error

// Attempt is one run of an operation.
type Attempt struct {
	N    int  // from 1
	Last bool // the policy allows no further one
	// Cause is the error of the attempt before the pause. It is nil if there was no pause.
	Cause error
}

// Do calls try until it succeeds, reports that its error is final, or has used up the attempts.
// It returns the last error of try, or that of a pause.
func (p Policy) Do(ctx context.Context, pause Pause, try func(Attempt) (again bool, err error)) error {
	var cause error
	for n := 1; ; n++ {
		last := n >= p.Attempts
		again, err := try(Attempt{N: n, Last: last, Cause: cause})
		if cause = nil; err == AtOnce {
			continue
		}
		if err == nil || !again || last {
			return err
		}
		if failure := pause(ctx, min(n, p.Doublings), err); failure != nil {
			if p.KeepError {
				return err
			}
			return failure
		}
		cause = err
	}
}

// AtOnce is returned by an attempt that has removed the cause of its failure. The next one
// follows without a pause, even after the last, so the operation must bound these itself.
//
//lint:ignore ST1012 It is a signal, like fs.SkipDir.
var AtOnce = errors.New("try again at once")

// Delay returns a Pause that only sleeps, for about base times two to the power of the doublings.
// It fails if ctx ends.
func Delay(base time.Duration) Pause {
	return func(ctx context.Context, doublings int, _ error) error {
		Sleep(ctx, Jitter(base<<doublings))
		return Cause(ctx, ctx.Err())
	}
}
