package clocksync

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
)

// sampleLife is how long the last reading of a silent worker is kept, for want of a better one.
const sampleLife = 30 * time.Second

// NTP can correct a wall clock by slewing, which changes the rate of the monotonic clock too, by up to a twelfth. A greater
// difference than 1/maxSlewShare between two pings comes from a pause.
const maxSlewShare = 5

// Peers has what one node knows of the workers' clocks. It is safe for concurrent use.
type Peers struct {
	origin time.Time // of the local monotonic clock
	view   atomic.Pointer[view]

	mu      sync.Mutex
	members []catalog.NodeID
	samples map[catalog.NodeID]sample
}

// sample is a Reading with the means to convert it to the local monotonic clock.
type sample struct {
	Reading
	offset   span          // the worker's monotonic clock minus the local one
	received time.Duration // when offset held
	trip     span          // offset according to the last round trip alone
	share    time.Duration // The two clocks are taken to drift apart by 1/share.
	outdated bool          // see Peers.Check
}

// offsetAt returns the offset at a later time.
func (s *sample) offsetAt(now time.Duration) span {
	return s.offset.widened(max(now-s.received, 0) / s.share)
}

// shareAfter returns the drift to assume after a further round trip: twice what the two trips prove, if that is more than usual.
func (s *sample) shareAfter(trip span, now time.Duration) time.Duration {
	gap, elapsed := max(trip.least-s.trip.most, s.trip.least-trip.most), now-s.received
	switch {
	case gap > 0 && elapsed/gap >= maxSlewShare:
		return min(elapsed/gap/2, 2*s.share, DriftShare)
	case gap > 0:
		return s.share
	}
	return min(2*s.share, DriftShare) // A slow round trip may hide the drift.
}

// view is the immutable summary of all samples.
type view struct {
	estimate
	at     time.Duration // when they held. Drift widens them from then on.
	share  time.Duration // of that drift
	mixed  bool          // a worker follows its own wall clock, or may do so because it has not answered
	passed time.Duration // the latest time that earlier views have shown to be passed
	wall   span          // the cluster's time of day, minus the local monotonic clock
}

// NewPeers returns a Peers that knows no clock.
func NewPeers() *Peers { return &Peers{origin: time.Now(), samples: map[catalog.NodeID]sample{}} }

// Elapsed reads the local monotonic clock.
func (p *Peers) Elapsed() time.Duration { return time.Since(p.origin) }

// SetMembers names all workers of the cluster, and forgets the others. With a removed worker, two majorities need not
// have a clock in common.
func (p *Peers) SetMembers(members []catalog.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.members = members
	maps.DeleteFunc(p.samples, func(id catalog.NodeID, _ sample) bool { return !slices.Contains(members, id) })
}

// Record notes a reading that a member has taken between two results of time.Now.
func (p *Peers) Record(id catalog.NodeID, r Reading, sent, received time.Time) {
	p.record(id, r, sent.Sub(p.origin), received.Sub(p.origin))
}

func (p *Peers) record(id catalog.NodeID, r Reading, sent, received time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.members, id) {
		return
	}
	offset := span{r.Elapsed - received, r.Elapsed - sent}.widened((received - sent) / DriftShare)
	trip, share := offset, time.Duration(DriftShare)
	if old, known := p.samples[id]; known && old.Process == r.Process {
		if r.Process != 0 && r.Elapsed < old.Elapsed { // Two pings have crossed.
			return
		}
		share = old.shareAfter(trip, received)
		old.share = min(old.share, share)
		// Earlier round trips narrow this one, unless one of the two monotonic clocks has stood still in between.
		if before := old.offsetAt(received); before.meets(offset) {
			offset = span{max(before.least, offset.least), min(before.most, offset.most)}
		}
	}
	p.samples[id] = sample{Reading: r, offset: offset, trip: trip, share: share, received: received}
	p.publish(received)
}

// Check compares the bounds on a worker with the time of its timestamps in a reply that has just arrived. If that time
// is beyond them, the worker has changed its course, or this machine was suspended. All readings then count as expired.
func (p *Peers) Check(id catalog.NodeID, physical time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.Elapsed()
	s, known := p.samples[id]
	if !known || s.outdated || s.Bounds == nil || sinceEpoch(physical) <= s.Bounds.shifted(s.offsetAt(now)).Latest.at(now)+precision {
		return
	}
	for id, s := range p.samples {
		s.outdated = true
		p.samples[id] = s
	}
	p.publish(now)
}

// publish summarizes the samples. The caller holds mu.
func (p *Peers) publish(now time.Duration) {
	maps.DeleteFunc(p.samples, func(_ catalog.NodeID, s sample) bool { return now-s.received > sampleLife })
	best, known := p.majority(now)
	if !known {
		return
	}
	next := &view{estimate: best, at: now, wall: p.agreedWall(now), share: p.ownShare()}
	next.mixed = len(p.samples) < len(p.members)
	for _, s := range p.samples {
		next.mixed = next.mixed || s.FollowsMachine()
	}
	if old := p.view.Load(); old != nil {
		next.passed = old.passed
		next.disputed = next.disputed || old.disputed && now >= next.Until // Hearing fewer workers settles nothing.
		if now < old.Until {
			next.passed = old.earliest(now)
		}
	}
	p.view.Store(next)
}

// ownShare returns the drift of the local monotonic clock, which shows against most workers. The caller holds mu.
func (p *Peers) ownShare() time.Duration {
	var shares []time.Duration
	for _, s := range p.samples {
		shares = append(shares, s.share)
	}
	slices.Sort(shares)
	return shares[(len(shares)-1)/2]
}

// agreedWall returns the median of the workers' times of day. Of two in the middle it takes the earlier, by which less
// data expires. It prefers the workers that have themselves asked a majority. The caller holds mu.
func (p *Peers) agreedWall(now time.Duration) span {
	var agreed, others []span
	for _, id := range p.members {
		switch s := p.samples[id]; {
		case s.isAgreed() && now-s.received < Validity:
			agreed = append(agreed, s.offsetAt(now).plus(s.Course.Wall))
		case s.Course != nil:
			others = append(others, s.offsetAt(now).plus(s.Course.Wall))
		}
	}
	if len(agreed) == 0 {
		agreed = others
	}
	slices.SortFunc(agreed, byMiddle)
	return agreed[(len(agreed)-1)/2]
}

func (v *view) drift(now time.Duration) time.Duration { return max(now-v.at, 0) / v.share }

func (v *view) earliest(now time.Duration) time.Duration {
	return max(v.passed, v.Earliest.at(now)-v.drift(now))
}

// Known reports whether any worker has told the cluster's time.
func (p *Peers) Known() bool { return p.view.Load() != nil }

// AllAgree reports whether all workers are known to take their time from a majority. Otherwise a timestamp far ahead
// may come from one wrong clock.
func (p *Peers) AllAgree() bool {
	v := p.view.Load()
	return v != nil && !v.mixed
}

// Disputed reports whether a majority has answered, but only together with a worker of release 0.6 that is far ahead.
// Ahead may then be too early by that worker's lead, until another worker answers or the clock is corrected.
func (p *Peers) Disputed() bool {
	v := p.view.Load()
	return v != nil && v.disputed
}

// ValidFor reports whether the bounds stand for a majority, and do so for a further duration.
func (p *Peers) ValidFor(d time.Duration) bool {
	v := p.view.Load()
	return v != nil && p.Elapsed()+d < v.Until
}

// Passed returns a time that the timestamps of a majority have passed. It is the Unix epoch while no clock is known.
func (p *Peers) Passed() time.Time {
	v := p.view.Load()
	if v == nil {
		return timeOf(0)
	}
	return timeOf(v.earliest(p.Elapsed()))
}

// Ahead returns a time that the timestamps of a majority have not passed. It is the Unix epoch while no clock is known.
func (p *Peers) Ahead() time.Time {
	v := p.view.Load()
	if v == nil {
		return timeOf(0)
	}
	now := p.Elapsed()
	return timeOf(v.Latest.at(now) + v.drift(now))
}

// Wall returns the cluster's time of day, or false while no clock is known. That is own, the time of the local machine,
// if the readings cannot tell the two apart.
func (p *Peers) Wall(own time.Time) (_ time.Time, known bool) {
	v := p.view.Load()
	if v == nil {
		return own, false
	}
	now := p.Elapsed()
	return timeOf(v.wall.widened(v.drift(now) + precision).plus(now).nearest(sinceEpoch(own))), true
}

// Offsets returns how far the wall clock of each worker that has answered lately is at least from the cluster's time.
func (p *Peers) Offsets() map[catalog.NodeID]time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	offsets, now, v := map[catalog.NodeID]time.Duration{}, p.Elapsed(), p.view.Load()
	for id, s := range p.samples {
		if v != nil && now-s.received < Validity {
			own := s.offsetAt(now).plus(s.Own)
			offsets[id] = span{own.least - v.wall.most, own.most - v.wall.least}.nearest(0)
		}
	}
	return offsets
}

// relayed returns the bounds on a majority for another node, or nil if they have expired.
func (p *Peers) relayed(now time.Duration) *Bounds {
	v := p.view.Load()
	if v == nil || now >= v.Until {
		return nil
	}
	drift := v.drift(now)
	earliest := Course{v.Earliest.Wall - drift, v.Earliest.Floor - drift}
	latest := Course{v.Latest.Wall + drift, v.Latest.Floor + drift}
	return &Bounds{earliest, latest, v.Until}
}

// recent returns the samples of some workers that are younger than an age, with their offsets as of now.
func (p *Peers) recent(ids []catalog.NodeID, age, now time.Duration) (found []sample) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if s, known := p.samples[id]; known && now-s.received < age {
			s.offset = s.offsetAt(now)
			found = append(found, s)
		}
	}
	return found
}
