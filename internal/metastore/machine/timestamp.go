package machine

import "skein/internal/metastore"

// Every metadata version has a commit timestamp, from the same clock as rows.
//
// Invariant: once a timestamp is closed, no later version commits at or below it. A gateway that has the version from
// the reply to CloseCatalog therefore has every catalog change up to that timestamp.

// NoClock is the clock of an entry that several nodes must encode identically. Its version commits directly after the
// previous one.
const NoClock = 1

func init() {
	register(remote|periodic, (*State).closeCatalog)
}

func (s *State) closeCatalog(r *metastore.CloseCatalog) metastore.Answer {
	if r.Until > s.Counters.Closed {
		s.Counters.Closed = r.Until
		s.Write(recordCounters, 0, s.Counters)
	}
	return s.Accepted(nil)
}

// commit gives the command's timestamp to a new version.
func (s *State) commit() {
	if s.Now != 0 {
		if s.Counters.Timestamp == 0 {
			s.Write(recordFormat, metaFormat5, true)
		}
		s.Counters.Timestamp = s.Now
		s.Write(recordCounters, 0, s.Counters)
	}
}
