package clocksync

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
)

// MaxWait is how far a timestamp may be ahead of a worker's course before the worker raises its floor. Leases put commits
// ahead by less, and those are waited out. Raising the floor for them would move the next lease ahead too.
const MaxWait = 2 * time.Second

// Clock is the hlc.Source of a worker. It is safe for concurrent use.
type Clock struct {
	*Peers
	hybrid     *hlc.Clock
	machine    func() time.Time // the machine's wall clock
	alone      bool             // The cluster can have no other worker, so the machine's clock is the cluster's.
	process    uint64
	course     atomic.Pointer[Course] // nil until the clock is set
	storedWall atomic.Int64           // see Restore
	lifted     atomic.Int64           // when the floor last jumped, by the monotonic clock
	earliest   atomic.Int64           // Earliest minus the monotonic clock, once the clock is set

	mu      sync.Mutex
	former  []formerCourse // those that still bear on the bounds
	decider decider
	wrong   bool
}

// formerCourse is a course that other nodes may extrapolate until a reading of the monotonic clock.
type formerCourse struct {
	Course
	until time.Duration
}

// NewClock returns a worker's hybrid logical clock. machine is the wall clock of its machine. Unless the worker is
// alone, the clock stands still until Adjust has set it.
func NewClock(machine func() time.Time, alone bool) *hlc.Clock {
	c := &Clock{Peers: NewPeers(), machine: machine, alone: alone, process: rand.Uint64() | 1}
	c.hybrid = hlc.NewClock(hlc.WithSource(c))
	if alone {
		c.course.Store(&Course{Wall: c.own()})
	}
	return c.hybrid
}

// Of returns the Clock behind a result of NewClock. It returns nil for any other, which follows its own wall clock.
func Of(hybrid *hlc.Clock) *Clock {
	c, _ := hlc.SourceOf(hybrid).(*Clock)
	return c
}

// own returns the machine's wall clock, minus the monotonic clock.
func (c *Clock) own() time.Duration {
	// The process may lose its processor between the two clocks, so a slow attempt is repeated.
	for attempt := 1; ; attempt++ {
		before := c.Elapsed()
		wall := sinceEpoch(c.machine())
		if after := c.Elapsed(); after-before < precision/10 || attempt == 3 {
			return wall - before - (after-before)/2
		}
	}
}

// Machine reads the wall clock of the worker's machine.
func (c *Clock) Machine() time.Time { return c.machine() }

// IsAlone reports whether the cluster can have no other worker. Its gateway then shares the hybrid clock.
func (c *Clock) IsAlone() bool { return c.alone }

// IsSet reports whether the clock has the cluster's time.
func (c *Clock) IsSet() bool { return c.course.Load() != nil }

// Restore makes all timestamps exceed one that is not below those of the worker's earlier processes. wall is
// the last time of day of those processes.
func (c *Clock) Restore(timestamp uint64, wall time.Time) {
	c.storedWall.Store(wall.UnixNano())
	hlc.Advance(c.hybrid, timestamp)
}

// Physical implements hlc.Source.
func (c *Clock) Physical() time.Time {
	course := c.course.Load()
	switch {
	case course == nil:
		return c.Wall()
	case c.alone:
		return timeOf(max(sinceEpoch(c.machine()), course.Floor+c.Elapsed()/2))
	}
	return timeOf(course.at(c.Elapsed()))
}

// Wall implements hlc.Source. Until the clock is set, it returns a time that is not too late, so that nothing expires early.
func (c *Clock) Wall() time.Time {
	wall, known := c.Agreed()
	if stored := time.Unix(0, c.storedWall.Load()); !known && stored.Before(wall) {
		return stored
	}
	return wall
}

// Agreed returns the cluster's time of day. Until the clock is set, it returns the machine's time and false.
func (c *Clock) Agreed() (_ time.Time, known bool) {
	course := c.course.Load()
	if course == nil || c.alone {
		return c.machine().Round(0), course != nil
	}
	return timeOf(course.Wall + c.Elapsed()), true
}

// Earliest is Agreed, or an earlier time while the cluster's time jumps. The other nodes follow a jump at slightly different
// moments, and none has an earlier time of day than this.
func (c *Clock) Earliest() time.Time {
	if wall, known := c.Agreed(); !known || c.alone {
		return wall
	}
	return timeOf(time.Duration(c.earliest.Load()) + c.Elapsed())
}

// noteEarliest computes Earliest for a course, before that becomes the current one. The caller holds mu.
func (c *Clock) noteEarliest(course Course, poll poll) {
	earliest := course.Wall
	if median, exists := poll.median(); exists {
		earliest = min(earliest, median.most)
	}
	for _, f := range c.former {
		earliest = min(earliest, f.Wall)
	}
	c.earliest.Store(int64(earliest))
}

// RecentLead returns the lead of timestamps over the time of day, if they have jumped to it within a period, and
// otherwise 0. History of that period looks older by that much, and must not expire for it. c may be nil.
func (c *Clock) RecentLead(period time.Duration) time.Duration {
	if c == nil || !c.IsSet() || c.Elapsed()-time.Duration(c.lifted.Load()) >= period {
		return 0
	}
	if lead := c.Physical().Sub(c.Wall()); lead > Tolerance {
		return lead
	}
	return 0
}

// Offset returns how far the machine's wall clock is ahead of the cluster's time. wrong says that it disagrees with a
// majority of the workers, which agree with each other.
func (c *Clock) Offset() (offset time.Duration, wrong bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if course := c.course.Load(); course != nil {
		offset = c.own() - course.Wall
	}
	return offset, c.wrong
}

// Read returns the reading for the answer to a ping.
func (c *Clock) Read() Reading {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.read()
}

// read needs mu. No change of the course can therefore fall between the time of the reading and its bounds.
func (c *Clock) read() Reading {
	r := Reading{Process: c.process, Own: c.own(), Course: c.course.Load(), Elapsed: c.Elapsed()}
	if r.Course == nil {
		return r
	}
	r.Bounds = &Bounds{*r.Course, *r.Course, r.Elapsed + Validity - Validity/DriftShare}
	isOver := func(f formerCourse) bool { return f.until < r.Elapsed && f.at(f.until) <= r.Course.at(r.Elapsed) }
	c.former = slices.DeleteFunc(c.former, isOver)
	for _, f := range c.former {
		if f.until < r.Elapsed { // The course has slowed down. Reads must stay above what the former one has passed.
			r.Bounds.Latest = r.Bounds.Latest.through(f.at(f.until), f.until)
			continue
		}
		r.Bounds.Earliest = below(r.Bounds.Earliest, f.Course)
		r.Bounds.Latest = above(r.Bounds.Latest, f.Course)
	}
	r.Majority, r.Disputed = c.relayed(r.Elapsed), c.Disputed()
	return r
}

// Cluster is what Adjust needs to know of the cluster and the worker.
type Cluster struct {
	Self    catalog.NodeID
	Members []catalog.NodeID // all workers
	Voters  []catalog.NodeID // of the meta group. They decide while most members are down. It may be empty.
	// Opening says that the worker may have stored timestamps that its hybrid clock has yet to see.
	Opening bool
}

// Adjust sets or corrects the clock by the recent readings. Call it about as often as the worker pings.
func (c *Clock) Adjust(cluster Cluster) {
	c.SetMembers(cluster.Members)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recordSelf(cluster.Self)
	now, own, current := c.Elapsed(), c.own(), c.course.Load()
	poll := newPoll(c.Peers, cluster, own, now)
	var next Course
	switch {
	case current == nil:
		wall, decided := c.decider.first(poll, time.Duration(c.storedWall.Load())-now, cluster.Opening)
		if !decided {
			return
		}
		next = Course{Wall: wall}
	case c.alone:
		// Physical follows a step of the machine's clock at once, so the floor must always be close behind.
		next = current.through(sinceEpoch(c.Physical())-precision, now)
		next.Wall = own
	default:
		next = *current
		next.Wall = c.decider.next(poll, current.Wall)
		if next.Wall < current.Wall { // Timestamps must not go back with the time of day.
			next = next.through(current.at(now), now)
		}
	}
	before := next.at(now)
	next = c.catchUp(next, poll)
	if next.at(now) > before+Tolerance {
		c.lifted.Store(int64(now))
	}
	if current != nil && *current != next {
		c.former = append(c.former, formerCourse{*current, c.Elapsed() + Validity})
	}
	c.noteEarliest(next, poll)
	c.course.Store(&next)
	c.wrong = poll.confirms(next.Wall) && IsWrong(own-next.Wall, c.wrong)
	c.recordSelf(cluster.Self)
}

// recordSelf counts the worker's own clock among the members'. The caller holds mu.
func (c *Clock) recordSelf(self catalog.NodeID) {
	r := c.read()
	r.Majority = nil // It would only keep itself alive.
	c.record(self, r, r.Elapsed, r.Elapsed)
}

// catchUp raises a course's floor to the timestamps that are far ahead of it, and to the floors of the other workers.
// Commits would otherwise wait until the time of day has reached them.
func (c *Clock) catchUp(course Course, poll poll) Course {
	now := poll.now
	if last := sinceEpoch(hlc.TimeOf(c.hybrid.Now())); last > course.at(now)+MaxWait {
		course = course.through(last, now)
	}
	for _, s := range poll.agreed {
		if floor := s.Course.shifted(s.offset.least).Floor + now/2; floor > course.at(now)+precision {
			course = course.through(floor, now)
		}
	}
	return course
}

// CatchUp advances a hybrid clock to a timestamp that is too far ahead to be waited out. It leaves a nearer one alone,
// because following it would lengthen the wait of the next commits.
func CatchUp(hybrid *hlc.Clock, timestamp uint64) {
	if timestamp > hlc.Add(hlc.Physical(hybrid), MaxWait) {
		hlc.Advance(hybrid, timestamp)
	}
}
