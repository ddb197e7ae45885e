package hlc

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// logicalBits is how many low bits of a timestamp count events within one
// microsecond; the bits above are microseconds since the Unix epoch.
const logicalBits = 12

// DefaultMaxAhead is how far a foreign timestamp may lie ahead of this
// machine's wall clock before Observe refuses it.
const DefaultMaxAhead = 10 * time.Second

// ErrClockAhead is the cause of an Observe that was refused.
var ErrClockAhead = errors.New("timestamp is too far ahead of the local clock")

// Clock is a hybrid logical clock: timestamps follow the wall clock but never
// repeat or go back, and stay ahead of every timestamp observed from elsewhere.
// It is safe for concurrent use.
type Clock struct {
	source   Source
	maxAhead time.Duration
	last     atomic.Uint64
}

// Source gives a Clock its times. The two differ while timestamps are ahead of the time of day, as after a clock
// was set back.
type Source interface {
	// Wall returns the time of day.
	Wall() time.Time
	// Physical returns the time that timestamps follow.
	Physical() time.Time
}

// wallSource takes both times from one wall clock.
type wallSource func() time.Time

func (now wallSource) Wall() time.Time     { return now() }
func (now wallSource) Physical() time.Time { return now() }

// ClockOption adjusts a new Clock.
type ClockOption func(*Clock)

// WithWall replaces the wall clock.
func WithWall(now func() time.Time) ClockOption {
	return WithSource(wallSource(now))
}

// WithSource replaces the wall clock by a Source.
func WithSource(source Source) ClockOption {
	return func(c *Clock) { c.source = source }
}

// SourceOf returns the Source of a clock.
func SourceOf(c *Clock) Source { return c.source }

// WithMaxAhead sets how far ahead of the wall clock Observe accepts timestamps.
func WithMaxAhead(d time.Duration) ClockOption {
	return func(c *Clock) { c.maxAhead = d }
}

// NewClock returns a clock that reads the system's wall clock.
func NewClock(options ...ClockOption) *Clock {
	c := &Clock{source: wallSource(time.Now), maxAhead: DefaultMaxAhead}
	for _, option := range options {
		option(c)
	}
	return c
}

// Now returns a timestamp greater than every one returned or observed before.
func (c *Clock) Now() uint64 {
	wall := Physical(c)
	for {
		last := c.last.Load()
		next := max(wall, last+1)
		if c.last.CompareAndSwap(last, next) {
			return next
		}
	}
}

// Wall returns the time of day, which ignores observed timestamps.
func (c *Clock) Wall() time.Time { return c.source.Wall() }

// Observe makes later timestamps exceed ts. It refuses, with ErrClockAhead, a
// ts that lies further ahead of the wall clock than the clock allows: following
// it would drag the whole cluster into the future. It is for timestamps from outside
// the cluster. Nodes use Advance for those of their peers.
func (c *Clock) Observe(ts uint64) error {
	if ts <= c.last.Load() {
		return nil
	}
	limit := Physical(c) + uint64(c.maxAhead.Microseconds())<<logicalBits
	if ts > limit {
		ahead := time.Duration((ts-limit)>>logicalBits)*time.Microsecond + c.maxAhead
		return fmt.Errorf("%w: by %v, at most %v is allowed", ErrClockAhead, ahead.Round(time.Millisecond), c.maxAhead)
	}
	Advance(c, ts)
	return nil
}

// Advance raises the clock to ts without the check that Observe makes. A node must never
// drop a peer's timestamp, because it would then order a later event before an earlier one.
func Advance(c *Clock, ts uint64) {
	for {
		last := c.last.Load()
		if ts <= last || c.last.CompareAndSwap(last, ts) {
			return
		}
	}
}

// Physical returns the time that timestamps follow, as a timestamp. It ignores observed
// timestamps.
func Physical(c *Clock) uint64 { return TimestampOf(c.source.Physical()) }

// TimestampOf returns the smallest timestamp at t.
func TimestampOf(t time.Time) uint64 {
	return uint64(max(t.UnixMicro(), 0)) << logicalBits
}

// TimeOf returns the wall-clock part of a timestamp.
func TimeOf(ts uint64) time.Time {
	return time.UnixMicro(int64(ts >> logicalBits))
}

// Add returns the timestamp that lies d after ts.
func Add(ts uint64, d time.Duration) uint64 {
	return ts + uint64(d/time.Microsecond)<<logicalBits
}
