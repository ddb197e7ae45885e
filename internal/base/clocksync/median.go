package clocksync

import (
	"slices"
	"time"

	"skein/catalog"
)

const (
	// precision is the error that a worker leaves uncorrected. Each correction delays commits by its size, for Validity.
	precision = time.Millisecond
	// pollAge is the age up to which a reading takes part in the median.
	pollAge = 1500 * time.Millisecond
	// patience is how long a doubtful median must persist. It exceeds pollAge, so that the last reading of a clock that has
	// since been corrected cannot form a majority with the next clock that goes wrong.
	patience = 2 * time.Second
	// votersPatience is how long a starting worker waits for a majority of all workers, before one of the voters will do.
	votersPatience = 5 * time.Second
	// lonePatience is the same for a sole voter among several workers, whose clock nothing would check.
	lonePatience = 30 * time.Second
	// longestRestart is how far a clock that others contradict may be beyond the time at which the worker has stopped.
	longestRestart = 5 * time.Minute
)

// poll has the workers' clocks at one moment. Like Course.Wall, each time of day has the local monotonic clock subtracted.
type poll struct {
	now      time.Duration
	own      time.Duration // the wall clock of the local machine
	walls    []span        // the wall clocks of the electors that have answered
	electors int           // the number of all electors
	patience time.Duration // of a starting worker, if partial
	partial  bool          // Most workers are silent, so the electors are the meta group's voters.
	agreed   []sample      // of the other workers whose clocks are set
}

func newPoll(peers *Peers, cluster Cluster, own, now time.Duration) poll {
	p := poll{now: now, own: own, electors: len(cluster.Members)}
	heard := peers.recent(cluster.Members, pollAge, now)
	self := peers.recent([]catalog.NodeID{cluster.Self}, pollAge, now)
	for _, s := range heard {
		if s.isAgreed() && (len(self) == 0 || s.Process != self[0].Process) {
			p.agreed = append(p.agreed, s)
		}
	}
	if len(heard) < quorumOf(p.electors) && len(cluster.Voters) > 0 {
		p.partial = true
		heard, p.electors = peers.recent(cluster.Voters, pollAge, now), len(cluster.Voters)
		p.patience = votersPatience
		if p.electors == 1 && len(cluster.Members) > 2 {
			p.patience = lonePatience
		}
	}
	for _, s := range heard {
		p.walls = append(p.walls, s.offset.plus(s.Own))
	}
	return p
}

// median returns the span in which the median of all wall clocks lies, whatever the silent ones show. It is wide if the
// answers disagree and none has a majority, and does not exist unless a majority has answered.
func (p poll) median() (_ span, exists bool) {
	quorum := quorumOf(p.electors)
	if len(p.walls) < quorum {
		return span{}, false
	}
	var least, most []time.Duration
	for _, w := range p.walls {
		least, most = append(least, w.least), append(most, w.most)
	}
	slices.Sort(least)
	slices.Sort(most)
	return span{least[len(least)-quorum], most[quorum-1]}, true
}

// confirms reports whether the wall clocks of a majority are close to a time.
func (p poll) confirms(wall time.Duration) bool {
	near := 0
	for _, w := range p.walls {
		if w.widened(Tolerance).has(wall) {
			near++
		}
	}
	return near >= quorumOf(p.electors)
}

// within returns the time to choose in the span of the median, instead of one that lies outside.
func (p poll) within(median span, outside time.Duration) time.Duration {
	switch {
	case median.width() > Tolerance: // The middle of two different clocks is the time of neither.
		return median.nearest(outside)
	case median.has(p.own):
		return p.own
	}
	return median.middle()
}

// cautiousAfter returns the time at which a worker resumes that has stopped at a time. A time that is too early can be
// corrected at once, but one that is too late deletes data. So it takes the earliest clock. If that has gone back, a later
// one is trusted only as far as a restart explains.
func (p poll) cautiousAfter(stopped time.Duration) span {
	walls := slices.Clone(p.walls)
	slices.SortFunc(walls, byMiddle)
	for i, w := range walls {
		switch {
		case w.most+MaxWait < stopped:
		case i == 0 || w.least < stopped+longestRestart:
			return w
		default:
			return span{stopped, stopped}
		}
	}
	return walls[len(walls)-1]
}

// decider chooses a worker's time of day from successive polls.
type decider struct {
	doubting bool
	since    time.Duration // when the doubt began
}

// hasWaited reports whether a doubt has lasted for a duration.
func (d *decider) hasWaited(now, patience time.Duration) bool {
	if !d.doubting {
		d.doubting, d.since = true, now
	}
	return now-d.since >= patience
}

// first returns the time at which to set a clock. stored is the worker's last time of day.
func (d *decider) first(p poll, stored time.Duration, opening bool) (wall time.Duration, decided bool) {
	median, exists := p.median()
	switch {
	case len(p.agreed) > 0:
		peer := p.agreed[0]
		wall = peer.offset.plus(peer.Course.Wall).widened(precision).nearest(p.own)
	case !exists || opening:
		return 0, false
	case p.partial && !d.hasWaited(p.now, p.patience):
		return 0, false
	case median.width() > Tolerance && len(p.walls) < p.electors && !d.hasWaited(p.now, patience):
		return 0, false // The next worker may settle the disagreement.
	default:
		wall = p.cautiousAfter(stored).nearest(p.own)
	}
	d.doubting = false
	mayOverrule := exists && (!p.partial || len(p.agreed) == 0)
	if mayOverrule && !median.widened(precision).has(wall) {
		wall = p.within(median, wall)
	}
	return wall, true
}

// next returns the time that replaces that of a running clock. It stays as it is for as long as it may be the median, so
// the clocks of a minority can never move it beyond those of the others.
func (d *decider) next(p poll, wall time.Duration) time.Duration {
	median, exists := p.median()
	exists = exists && (!p.partial || median.widened(Tolerance).has(wall)) // The voters alone correct only drift.
	if exists && !median.widened(Tolerance).has(wall) {
		// All clocks jump ahead together when a machine with the whole cluster wakes from sleep.
		allAhead := len(p.walls) == p.electors && !slices.ContainsFunc(p.walls, func(w span) bool { return w.least <= wall+Tolerance })
		if !allAhead && !d.hasWaited(p.now, patience) {
			return wall
		}
		d.doubting = false
		return p.within(median, wall)
	}
	d.doubting = false
	switch {
	case !exists:
		return wall
	case !median.widened(precision).has(wall):
		return p.within(median, wall)
	}
	// Where the median leaves a choice, all workers must make the same. Commits would otherwise wait for the difference.
	// A large difference remains from a paused machine whose monotonic clock stood still, so the later time is the right one.
	for _, peer := range p.agreed {
		switch theirs := peer.offset.plus(peer.Course.Wall); {
		case !median.meets(theirs):
		case theirs.least > wall+Tolerance:
			wall = theirs.least
		case theirs.most+precision < wall && theirs.most+Tolerance >= wall:
			wall = theirs.most
		}
	}
	return wall
}
