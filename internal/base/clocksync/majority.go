package clocksync

import (
	"cmp"
	"slices"
	"time"

	"skein/internal/base/hlc"
)

// estimate has bounds on the clocks of a majority. They have expired already if they do not stand for one.
type estimate struct {
	Bounds        // in the local monotonic clock
	disputed bool // see Peers.Disputed
}

// answer has the bounds on one worker's clock, in the local monotonic clock.
type answer struct {
	Bounds
	// doubtful says that the worker runs release 0.6, and that its wall clock is far from that of this machine.
	// Neither of the two is better than the other.
	doubtful bool
}

// majority returns the best bounds that the samples give. The caller holds mu.
func (p *Peers) majority(now time.Duration) (_ estimate, known bool) {
	var valid []answer
	var relayed, minority, expired []Bounds
	var disputed bool // according to a worker
	for _, id := range p.members {
		s := p.samples[id]
		if s.Bounds == nil {
			continue
		}
		offset := s.offsetAt(now)
		b := s.Bounds.shifted(offset)
		doubtful := s.FollowsMachine() && time.Until(timeOf(b.Latest.at(now))).Abs() > hlc.DefaultMaxAhead
		isValid := now < b.Until && !s.outdated
		if isValid {
			valid = append(valid, answer{b, doubtful})
			disputed = disputed || s.Disputed
		}
		switch {
		case doubtful:
		case isValid:
			minority = append(minority, b)
		default:
			expired = append(expired, b)
		}
		if s.Majority != nil && now < s.Majority.shifted(offset).Until && !s.outdated {
			relayed = append(relayed, s.Majority.shifted(offset))
		}
	}
	if len(valid) >= quorumOf(len(p.members)) {
		if own := estimateOf(valid, len(p.members), now); !own.disputed || len(relayed) == 0 {
			return own, true
		}
	}
	switch {
	case len(relayed) > 0:
		longest := slices.MaxFunc(relayed, func(a, b Bounds) int { return cmp.Compare(a.Until, b.Until) })
		return estimate{Bounds: longest}, true
	case len(minority) > 0:
		return estimate{Bounds: enclose(minority), disputed: disputed}, true
	case len(expired) > 0:
		return estimate{Bounds: enclose(expired)}, true
	}
	return estimate{}, false
}

// estimateOf combines the answers of a majority. members is the number of all workers.
//
// A majority may be complete only with a worker of release 0.6 whose clock is far ahead, as when the third worker is
// slow to answer. Timestamps must not follow that clock: they cannot go back, and the other workers would refuse them.
// The bounds therefore leave it out. They still hold if every majority includes one of the remaining workers. Otherwise
// the silent workers could be ahead too, and a commit could have been acknowledged at their time. The bounds are then
// disputed.
func estimateOf(answers []answer, members int, now time.Duration) estimate {
	quorum := quorumOf(members)
	var all, remaining []Bounds
	for _, a := range answers {
		all = append(all, a.Bounds)
	}
	bounds := combine(all, quorum, now)
	for _, a := range answers {
		isFarAhead := a.Earliest.at(now) > bounds.Earliest.at(now)+hlc.DefaultMaxAhead
		if !a.doubtful || !isFarAhead {
			remaining = append(remaining, a.Bounds)
		}
	}
	if len(remaining) >= quorum {
		return estimate{Bounds: bounds}
	}
	bounds.Latest = enclose(remaining).Latest
	meetsEveryMajority := len(remaining)+quorum > members
	if !meetsEveryMajority {
		bounds.Until = 0
	}
	return estimate{Bounds: bounds, disputed: !meetsEveryMajority}
}

func quorumOf(members int) int { return members/2 + 1 }

// combine returns a time that a quorum of the clocks has passed, and one that a quorum has not.
func combine(all []Bounds, quorum int, now time.Duration) Bounds {
	// The quorum that has not passed a time may be any. The one with the earliest clocks gives the tightest bound.
	slices.SortFunc(all, func(a, b Bounds) int { return cmp.Compare(a.Latest.at(now), b.Latest.at(now)) })
	out := Bounds{Latest: enclose(all[:quorum]).Latest, Until: all[0].Until}
	var walls, floors []time.Duration
	for _, b := range all {
		walls, floors = append(walls, b.Earliest.Wall), append(floors, b.Earliest.Floor)
		out.Until = min(out.Until, b.Until)
	}
	slices.Sort(walls)
	slices.Sort(floors)
	out.Earliest = Course{walls[len(all)-quorum], floors[len(all)-quorum]}
	return out
}

// enclose returns expired bounds that hold for all of some clocks.
func enclose(all []Bounds) Bounds {
	out := Bounds{Earliest: all[0].Earliest, Latest: all[0].Latest}
	for _, b := range all[1:] {
		out.Earliest, out.Latest = below(out.Earliest, b.Earliest), above(out.Latest, b.Latest)
	}
	return out
}
