package simulation

import (
	"slices"
	"time"

	"skein/internal/base/clocksync"
	"skein/internal/base/hlc"
)

const year = 365 * 24 * time.Hour

// wallClock is the wall clock of a machine. The monotonic clocks are all the same.
type wallClock struct {
	skew    time.Duration // that of a working clock
	fault   time.Duration // a further offset
	stopped time.Time     // at which it stands, or zero
}

func (c *wallClock) now() time.Time {
	if !c.stopped.IsZero() {
		return c.stopped
	}
	return time.Now().Add(c.skew + c.fault)
}

// newWorkerClock lets a test give the workers another kind of clock.
var newWorkerClock = func(machine func() time.Time) *hlc.Clock { return clocksync.NewClock(machine, false) }

// startClock gives a worker's next process its clock. The last timestamp stands for the file with the node's ceiling.
func (w *workerNode) startClock() {
	former := w.clock
	w.clock = newWorkerClock(w.wall.now)
	if source := clocksync.Of(w.clock); source != nil && former != nil {
		source.Restore(w.lastTimestamp, w.lastWall)
	}
}

// agreedTime is the time by which a worker signs envelopes.
func (w *workerNode) agreedTime() time.Time {
	if source := clocksync.Of(w.clock); source != nil {
		now, _ := source.Agreed()
		return now
	}
	return w.wall.now()
}

// earliestTime is the time by which it checks them.
func (w *workerNode) earliestTime() time.Time {
	if source := clocksync.Of(w.clock); source != nil {
		return source.Earliest()
	}
	return w.wall.now()
}

// newWallClock returns a clock with the run's skew. One that may be wrong sometimes is from the start.
func (s *simulation) newWallClock(mayBeWrong bool) *wallClock {
	c := &wallClock{skew: s.between(-s.knobs.Skew, s.knobs.Skew)}
	if mayBeWrong && s.knobs.WrongClocks && s.chance(0.3) {
		c.fault = s.clockOffset()
		s.result.Counts["wrong clocks at the start"]++
	}
	return c
}

// clockOffset returns from a millisecond to a year, in either direction.
func (s *simulation) clockOffset() time.Duration {
	size := s.between(time.Millisecond, pick(s.scheduler, 2*time.Millisecond, 50*time.Millisecond, time.Second, 30*time.Second, time.Hour, year))
	return pick(s.scheduler, size, -size)
}

// breakClock steps, stops or corrects the wall clock of a gateway or of the run's one unreliable worker. Sometimes it
// steps those of all workers instead.
func (s *simulation) breakClock() {
	if s.chance(0.2) {
		s.stepAllClocks()
		return
	}
	name, c := s.workers[s.knobs.WrongWorker].name, s.workers[s.knobs.WrongWorker].wall
	if g := pick(s.scheduler, s.gateways...); s.chance(0.3) {
		name, c = g.name, g.wall
	}
	switch roll := s.IntN(6); {
	case roll == 0:
		c.stopped = c.now()
		s.result.Counts["stopped clocks"]++
	case roll == 1:
		c.stopped, c.fault = time.Time{}, 0
	default:
		c.stopped, c.fault = time.Time{}, s.clockOffset()
		s.result.Counts["clock steps"]++
	}
	s.tracef("the clock of %s is set to %+v", name, *c)
}

// stepAllClocks moves the cluster's time. It goes forward by less than the history that the checks read.
func (s *simulation) stepAllClocks() {
	step := min(s.clockOffset(), time.Minute)
	for _, w := range s.workers {
		w.wall.skew += step
	}
	s.history.timeMoved = true
	s.result.Counts["steps of all clocks"]++
	s.tracef("the clocks of all workers step by %v", step)
}

// freshTimestamp returns a timestamp that the clocks of a majority have not passed. Like a gateway's, it may lie
// ahead of them by a few delays of the network.
func (s *simulation) freshTimestamp() uint64 {
	var clocks []uint64
	for _, w := range s.workers {
		// A worker that is down or has just started may have passed any time that another has.
		if source := clocksync.Of(w.clock); !w.process.dead && (source == nil || source.IsSet()) {
			clocks = append(clocks, hlc.Add(hlc.Physical(w.clock), time.Microsecond))
		}
	}
	if len(clocks) < 2 {
		return 0
	}
	slices.Sort(clocks)
	return hlc.Add(pick(s.scheduler, clocks[len(clocks)/2:]...), pick(s.scheduler, 0, 4*s.knobs.Latency))
}
