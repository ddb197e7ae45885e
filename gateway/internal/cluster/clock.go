package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/base/clocksync"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// errTimeUnknown keeps a gateway from being ready, and its lease from being renewed.
var errTimeUnknown = errors.New("no worker has told this gateway the cluster's time yet")

// Clock is the gateway's hybrid logical clock. It is safe for concurrent use.
//
// # Timestamps
//
// Invariant: a read that begins after a commit was acknowledged has a higher timestamp, through any gateway. Now
// returns a time that a majority of the workers' clocks has not yet passed. AwaitVisible (the commit wait) delays an
// acknowledgement until a majority has passed the commit timestamp. Two majorities share a worker, so the read is above
// the commit. Without the commit wait, a client could miss its own write by switching gateways.
//
// The wall clock of the gateway's machine has no part in this: see package clocksync. A cluster with a single gateway
// skips the wait, because one clock orders everything.
type Clock struct {
	hybrid  *hlc.Clock
	workers *clocksync.Peers
	machine func() time.Time // the wall clock of the gateway's machine
	origin  time.Time        // of the monotonic times
	alone   bool             // the cluster has no other gateway
	// seedOffset is the cluster's time minus the machine's, according to a seed. It serves until the workers are known.
	seedOffset atomic.Int64
	// finalized says that no worker of release 0.6 can run in the cluster.
	finalized atomic.Bool
	disputes  disputes
}

func newClock(cfg Config) *Clock {
	c := &Clock{hybrid: cfg.LocalClock, workers: clocksync.NewPeers(), machine: cfg.Wall, origin: time.Now(), alone: cfg.Alone}
	if c.machine == nil {
		c.machine = time.Now
	}
	switch {
	case c.hybrid != nil:
	case c.alone:
		c.hybrid = hlc.NewClock(hlc.WithWall(c.machine))
	default:
		c.hybrid = hlc.NewClock(hlc.WithSource(workerTime{c}))
	}
	return c
}

// workerTime is the hlc.Source of a gateway that follows the workers.
type workerTime struct{ *Clock }

func (t workerTime) Physical() time.Time { return t.workers.Ahead() }

// monotonic returns the time in which leases are measured.
func (c *Clock) monotonic() time.Duration { return time.Since(c.origin) }

// known reports whether the clock has the cluster's time. Until then, it only counts up from the workers' timestamps.
func (c *Clock) known() bool { return c.alone || c.workers.Known() }

// doubt says why a new timestamp may lie far below an acknowledged commit, or returns nil.
func (c *Clock) doubt() error {
	switch {
	case !c.known():
		return errTimeUnknown
	case c.disputed():
		return errTimeDisputed
	}
	return nil
}

// Now returns a timestamp above every commit that any gateway has acknowledged.
func (c *Clock) Now() uint64 { return c.hybrid.Now() }

// EndMicrosecond returns the last timestamp of the current microsecond, and advances the clock to it. A table's changes can
// be read only between such timestamps.
func (c *Clock) EndMicrosecond() uint64 {
	end := hlc.TimestampOf(hlc.TimeOf(c.Now()).Add(time.Microsecond)) - 1
	hlc.Advance(c.hybrid, end)
	return end
}

// Observe advances the gateway's clock to a worker's, however far ahead that is. Later reads and commits then follow
// what that worker has done.
//
// The exception is a cluster with workers of release 0.6, which follow their own wall clocks. The others would refuse every
// request of a gateway that has followed a wrong one. A caller that relies on the order must therefore use Follow.
func (c *Clock) Observe(clock uint64) { _ = c.Follow(clock) }

// Follow is Observe that fails if the clock does not move past the timestamp.
func (c *Clock) Follow(timestamp uint64) error {
	if trustsAll := c.alone || c.finalized.Load() || c.workers.AllAgree(); !trustsAll {
		if ahead := c.leadOf(timestamp); ahead > hlc.DefaultMaxAhead {
			return sqlstate.New(sqlstate.ConnectionFailure, "a worker's clock is %v ahead of the cluster's time", ahead.Round(time.Millisecond)).
				WithHint("Correct the clocks, and upgrade all workers. See the check \"clocks\" in skein.health.")
		}
	}
	hlc.Advance(c.hybrid, timestamp)
	return nil
}

// leadOf returns how far a timestamp would put the clock ahead of the workers, or 0 if the clock has reached it.
// Measured from the last timestamp instead, a clock that drifts ahead could move this one by any amount in small steps.
func (c *Clock) leadOf(timestamp uint64) time.Duration {
	at, now := hlc.TimeOf(timestamp), hlc.TimeOf(c.Now())
	switch {
	case !at.After(now):
		return 0
	case !c.known():
		return at.Sub(now)
	}
	return at.Sub(c.workers.Ahead())
}

// Agreed returns the cluster's time of day, or a guess and false.
func (c *Clock) Agreed() (_ time.Time, known bool) {
	own := c.machine().Round(0)
	if c.alone {
		return own, true
	}
	if wall, known := c.workers.Wall(own); known {
		return wall, true
	}
	return own.Add(time.Duration(c.seedOffset.Load())), false
}

// Wall is Agreed for a caller that can do with a guess.
func (c *Clock) Wall() time.Time {
	wall, _ := c.Agreed()
	return wall
}

// Lead returns how far new timestamps are ahead of the time of day.
func (c *Clock) Lead() time.Duration { return max(hlc.TimeOf(c.Now()).Sub(c.Wall()), 0) }

// Present returns the value of now() for a transaction that begins. That is the time of a new timestamp, so that AS OF
// SYSTEM TIME now() has every earlier commit, unless that is far from the time of day.
func (c *Clock) Present() time.Time {
	wall, now := c.Wall(), hlc.TimeOf(c.Now())
	if now.Sub(wall).Abs() > walltime.MaxLead {
		return wall.Truncate(time.Microsecond)
	}
	return now
}

// Expiry returns the time by which data may be deleted for its age. Neither the time of day nor the timestamps are before it.
func (c *Clock) Expiry() time.Time {
	wall, known := c.Agreed()
	if !known {
		return time.Unix(0, 0)
	}
	if now := hlc.TimeOf(c.Now()); now.Before(wall) {
		return now
	}
	return wall
}

// Aging returns the timestamp from which the retention of history counts back, given a new one. While timestamps are far
// ahead, the workers alone decide when history ends.
func (c *Clock) Aging(now uint64) uint64 {
	if wall := c.Wall(); hlc.TimeOf(now).Sub(wall) > walltime.MaxLead {
		return hlc.TimestampOf(wall)
	}
	return now
}

// AwaitVisible is the commit wait. It returns true when every gateway reads above a commit timestamp. That is normally
// already the case when the commit becomes durable.
func (c *Clock) AwaitVisible(ctx context.Context, timestamp uint64) bool {
	c.Observe(timestamp)
	return c.awaitClocks(ctx, timestamp)
}

// awaitClocks waits until the clocks of a majority of the workers have passed a timestamp. A cancellation does not end the
// wait, because the caller then acknowledges a commit, which every gateway must see. The wait is bounded all the same,
// in case the workers stop answering.
func (c *Clock) awaitClocks(ctx context.Context, timestamp uint64) (passed bool) {
	if c.alone || c.workers.HasPassed(timestamp) {
		return true
	}
	if !c.known() { // The gateway has had no lease, so nothing that it acknowledges is a change.
		return false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	return c.workers.AwaitPassed(ctx, timestamp) == nil
}

// record notes a worker's answer to a ping.
func (c *Clock) record(meta *metastore.MetaSnapshot, id catalog.NodeID, r clocksync.Reading, sent, received time.Time) {
	var members []catalog.NodeID
	for _, n := range meta.InUse() {
		members = append(members, n.ID)
	}
	c.finalized.Store(meta.Compatibility.Open(compat.ClockReports))
	c.workers.SetMembers(members)
	c.changeReadings(func() { c.workers.Record(id, r, sent, received) })
}

// check compares the bounds on a worker's clock with its time in any reply, which is 0 if the worker has none.
func (c *Clock) check(id catalog.NodeID, physicalMicros int64) {
	if physicalMicros != 0 {
		c.changeReadings(func() { c.workers.Check(id, time.UnixMicro(physicalMicros)) })
	}
}
