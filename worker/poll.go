package worker

import (
	"context"
	"time"
)

// poll is an exponential backoff for conditions that have no notification.
type poll struct {
	next, most time.Duration
}

func newPoll(first, most time.Duration) *poll { return &poll{next: first, most: most} }

// wait returns false when ctx has ended.
func (p *poll) wait(ctx context.Context) bool {
	timer := time.NewTimer(p.next)
	defer timer.Stop()
	p.next = min(2*p.next, p.most)
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
