package clocksync

import "time"

const (
	// Validity is how long a Reading may be extrapolated. It outlasts two missed pings of a gateway.
	Validity = 3 * time.Second
	// Tolerance is how far a wall clock may be from the cluster's time before its node withdraws.
	Tolerance = 500 * time.Millisecond
	// DriftShare says that the rates of two monotonic clocks are assumed to differ by at most 1/DriftShare,
	// unless the pings show more.
	DriftShare = 2000
)

// Reading is what a worker tells about its clocks in the answer to a ping.
type Reading struct {
	// Process is a random id. Elapsed is that process's monotonic clock, to which the courses refer.
	Process uint64        `json:"process"`
	Elapsed time.Duration `json:"elapsed"`
	// Own is the machine's wall clock, minus Elapsed.
	Own time.Duration `json:"own"`

	// Course and Bounds are nil until the worker's clock is set.
	Course *Course `json:"course,omitempty"`
	Bounds *Bounds `json:"bounds,omitempty"`
	// Majority has the worker's bounds on a majority, for a node that cannot reach one itself. It may be nil.
	Majority *Bounds `json:"majority,omitempty"`
	// Disputed tells such a node that the worker's bounds are disputed. See Peers.Disputed.
	Disputed bool `json:"disputed,omitempty"`
}

// ReadingOfWall stands for the Reading of a worker of release 0.6, whose timestamps follow its own wall clock.
func ReadingOfWall(wall time.Time) Reading {
	elapsed := sinceEpoch(wall)
	course := Course{Floor: -elapsed / 2}
	latest := course.shifted(time.Microsecond) // The worker has rounded its clock down.
	return Reading{Elapsed: elapsed, Course: &course, Bounds: &Bounds{course, latest, elapsed + Validity}}
}

// Wall returns the worker's time of day at the reading, which is its machine's until its clock is set.
func (r *Reading) Wall() time.Time {
	if r.Course == nil {
		return timeOf(r.Own + r.Elapsed)
	}
	return timeOf(r.Course.Wall + r.Elapsed)
}

// FollowsMachine reports whether the worker's timestamps follow its own wall clock, as in release 0.6.
func (r *Reading) FollowsMachine() bool { return r.Process == 0 }

// isAgreed reports whether the worker has taken its time from a majority.
func (r *Reading) isAgreed() bool { return r.Course != nil && !r.FollowsMachine() }

// IsWrong reports whether a wall clock with an offset from the cluster's time counts as wrong. One that was wrong must
// come closer, so that a clock at the limit does not keep withdrawing and returning.
func IsWrong(offset time.Duration, wasWrong bool) bool {
	if wasWrong {
		return offset.Abs() > Tolerance/2
	}
	return offset.Abs() > Tolerance
}
