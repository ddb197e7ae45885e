package syncutil

import (
	"context"
	"sync/atomic"
	"time"
)

// maxPause bounds the pause that one operation causes.
const maxPause = 250 * time.Millisecond

// Pacer throttles operations that follow each other closely. An isolated operation is not delayed. The zero value
// delays nothing. It is safe for concurrent use.
type Pacer struct {
	factor    atomic.Int64
	until     atomic.Int64 // when the factor expires, in Unix nanoseconds
	notBefore atomic.Int64 // when the next operation may begin
}

// Slow inserts a pause after each operation, of factor times its duration, for a period.
func (p *Pacer) Slow(factor int, period time.Duration) {
	p.factor.Store(int64(factor))
	p.until.Store(SteadyNanos() + int64(period))
}

// Wait returns when an operation may begin or ctx ends. The caller passes the result to Done.
func (p *Pacer) Wait(ctx context.Context) (began time.Time) {
	if pause := -SteadySince(p.notBefore.Load()); pause > 0 {
		Sleep(ctx, min(pause, maxPause))
	}
	return time.Now()
}

// Done ends an operation.
func (p *Pacer) Done(began time.Time) {
	if now := SteadyNanos(); now < p.until.Load() {
		p.notBefore.Store(now + int64(min(time.Duration(p.factor.Load())*time.Since(began), maxPause)))
	}
}
