package vitals

import (
	"sync/atomic"
	"time"
)

// origin makes the times of a Stopwatch monotonic.
var origin = time.Now()

// Stopwatch times the disk write that one goroutine has in progress. Any goroutine may read it.
type Stopwatch struct{ began atomic.Int64 }

// Start marks the start of a write.
func (s *Stopwatch) Start() { s.began.Store(max(int64(time.Since(origin)), 1)) }

// Stop marks its end.
func (s *Stopwatch) Stop() { s.began.Store(0) }

// Pending returns how long the write has lasted, or 0 if there is none.
func (s *Stopwatch) Pending() time.Duration {
	if began := s.began.Load(); began != 0 {
		return time.Since(origin) - time.Duration(began)
	}
	return 0
}
