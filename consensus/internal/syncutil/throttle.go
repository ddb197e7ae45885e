package syncutil

import (
	"context"
	"maps"
	"sync"
	"time"
)

// Throttle runs an action at most once per interval for each key. It is safe for
// concurrent use.
type Throttle struct {
	interval time.Duration

	mu   sync.Mutex
	last map[uint64]time.Time
}

// NewThrottle returns a Throttle with the given interval.
func NewThrottle(interval time.Duration) *Throttle {
	return &Throttle{interval: interval, last: map[uint64]time.Time{}}
}

// Do runs action unless one was started for the key within the interval. In that
// case it returns true.
func (t *Throttle) Do(ctx context.Context, key uint64, action func(context.Context) error) (recent bool, err error) {
	t.mu.Lock()
	maps.DeleteFunc(t.last, func(_ uint64, at time.Time) bool { return time.Since(at) >= t.interval })
	if _, ok := t.last[key]; ok {
		t.mu.Unlock()
		return true, nil
	}
	t.last[key] = time.Now()
	t.mu.Unlock()
	return false, action(ctx)
}

// Reset lets the next Do for the key run at once.
func (t *Throttle) Reset(key uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.last, key)
}
