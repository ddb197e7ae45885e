// Package activity counts a gateway's statements and their latencies, and the workers' use of CPU and memory, in intervals of the last hour.
// It also counts the transactions since the start.
// It keeps no text and no user, and its memory is constant for each worker.
package activity

import (
	"math/bits"
	"sync"
	"time"
)

const (
	// Step is the length of an interval.
	Step = 10 * time.Second
	// kept is the number of intervals.
	kept = int64(time.Hour / Step)
	// The histogram has 1<<precision buckets per power of two, so a percentile is off by at most 1/16.
	precision = 3
)

// Interval describes the statements that ended in one Step. The latencies are 0 if there are none.
type Interval struct {
	Start              time.Time
	Statements, Failed int64
	P50, P95, Max      time.Duration
}

// Recorder is safe for concurrent use.
type Recorder struct {
	origin time.Time // the start of interval 0, with a reading of the monotonic clock

	mu        sync.Mutex
	open      int64 // the number of the interval that is being counted
	current   Interval
	latencies [64 << precision]uint32 // of current
	closed    [kept]Interval          // by number modulo kept
}

// NewRecorder returns a Recorder whose first interval includes now.
func NewRecorder(now time.Time) *Recorder {
	return &Recorder{origin: startOfStep(now)}
}

// startOfStep rounds a time down to a Step, and keeps its reading of the monotonic clock.
func startOfStep(t time.Time) time.Time { return t.Add(-t.Sub(t.Truncate(Step))) }

// Add counts a statement that has ended at a time.
func (r *Recorder) Add(at time.Time, took time.Duration, failed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(at)
	r.current.Statements++
	if failed {
		r.current.Failed++
	}
	r.current.Max = max(r.current.Max, took)
	r.latencies[bucket(took)]++
}

// Intervals lists the intervals that have ended, the oldest first.
func (r *Recorder) Intervals(now time.Time) (list []Interval) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(now)
	for n := max(r.open-kept, 0); n < r.open; n++ {
		interval := r.closed[n%kept]
		interval.Start = r.origin.Add(time.Duration(n) * Step)
		list = append(list, interval)
	}
	return list
}

// advance closes the intervals that have ended by a time.
func (r *Recorder) advance(now time.Time) {
	n := int64(now.Sub(r.origin) / Step)
	if n <= r.open {
		return
	}
	r.current.P50, r.current.P95 = r.percentile(50), r.percentile(95)
	r.closed[r.open%kept] = r.current
	for idle := max(r.open+1, n-kept); idle < n; idle++ {
		r.closed[idle%kept] = Interval{}
	}
	r.open, r.current = n, Interval{}
	clear(r.latencies[:])
}

func (r *Recorder) percentile(percent int64) time.Duration {
	rank, i := (r.current.Statements*percent+99)/100, 0
	for ; rank > int64(r.latencies[i]); i++ {
		rank -= int64(r.latencies[i])
	}
	return min(middle(i), r.current.Max)
}

// bucket returns a duration's histogram bucket, which consists of the position of its highest bit and the bits that
// follow.
func bucket(d time.Duration) int {
	shift := max(bits.Len64(uint64(d))-precision-1, 0)
	return shift<<precision + int(d>>shift)
}

// middle is the duration in the middle of a bucket.
func middle(bucket int) time.Duration {
	shift := max(bucket>>precision-1, 0)
	return time.Duration(bucket-shift<<precision)<<shift + 1<<shift/2
}
