package session

import "skein/catalog"

// Drawn is a session's state for currval and lastval.
type Drawn struct {
	Values map[catalog.SequenceID]int64 // the last value of each sequence
	Last   catalog.SequenceID           // of the last nextval
}

// WithDrawn calls f with exclusive access to the session's Drawn.
func (s *Session) WithDrawn(f func(*Drawn)) {
	s.set.Lock()
	defer s.set.Unlock()
	if s.drawn == nil {
		s.drawn = &Drawn{Values: map[catalog.SequenceID]int64{}}
	}
	f(s.drawn)
}
