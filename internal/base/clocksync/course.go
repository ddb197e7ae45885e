package clocksync

import (
	"cmp"
	"time"
)

// Course says how the time of a worker's timestamps depends on a monotonic clock. That time is the time of day, or a
// floor that rises at half speed, whichever is later. All times count from the Unix epoch.
type Course struct {
	Wall  time.Duration `json:"wall"`  // the time of day when the monotonic clock reads 0
	Floor time.Duration `json:"floor"` // the floor at that moment
}

// at returns the time of timestamps at a reading of the monotonic clock.
func (c Course) at(elapsed time.Duration) time.Duration {
	return max(c.Wall+elapsed, c.Floor+elapsed/2)
}

// through returns the course with its floor raised to at least a time, at a reading of the monotonic clock.
func (c Course) through(t, elapsed time.Duration) Course {
	c.Floor = max(c.Floor, t-elapsed/2)
	return c
}

// shifted returns the same course for a monotonic clock that reads less by an offset.
func (c Course) shifted(offset time.Duration) Course {
	return Course{c.Wall + offset, c.Floor + offset/2}
}

// below returns a course that is never later than a or b.
func below(a, b Course) Course { return Course{min(a.Wall, b.Wall), min(a.Floor, b.Floor)} }

// above returns a course that is never earlier than a or b.
func above(a, b Course) Course { return Course{max(a.Wall, b.Wall), max(a.Floor, b.Floor)} }

// Bounds enclose the time of one worker's timestamps, or that of a majority.
type Bounds struct {
	// Earliest is a time that has been passed. Latest is one that has not.
	Earliest Course `json:"earliest"`
	Latest   Course `json:"latest"`
	// Until is the reading of the monotonic clock at which the bounds expire.
	Until time.Duration `json:"until"`
}

// shifted returns the same bounds for a monotonic clock that reads less by an offset within a span.
func (b Bounds) shifted(offset span) Bounds {
	return Bounds{b.Earliest.shifted(offset.least), b.Latest.shifted(offset.most), b.Until - offset.most}
}

// span is a closed interval that contains an unknown value.
type span struct{ least, most time.Duration }

func (s span) plus(d time.Duration) span    { return span{s.least + d, s.most + d} }
func (s span) widened(d time.Duration) span { return span{s.least - d, s.most + d} }
func (s span) width() time.Duration         { return s.most - s.least }
func (s span) middle() time.Duration        { return s.least + s.width()/2 }
func (s span) has(d time.Duration) bool     { return s.least <= d && d <= s.most }
func (s span) meets(other span) bool        { return s.least <= other.most && other.least <= s.most }

// nearest returns the value in the span that is nearest to d.
func (s span) nearest(d time.Duration) time.Duration { return min(max(d, s.least), s.most) }

func byMiddle(a, b span) int { return cmp.Compare(a.middle(), b.middle()) }

func sinceEpoch(t time.Time) time.Duration { return time.Duration(t.UnixNano()) }
func timeOf(d time.Duration) time.Time     { return time.Unix(0, int64(d)) }
