// Package barrier lets a follower serve a read without a log entry of its own.
//
// Once a replica has been made readable at a timestamp, nothing that it has not applied becomes visible
// at or below that timestamp. Any replica that has applied the same log index therefore has the same
// rows there. A leader with a lease needs no log entry for this, so a follower asks it for the index.
package barrier

import (
	"context"
	"sync"
	"time"

	"skein/catalog"
)

const (
	// askTimeout bounds the wait for a leader's answer.
	askTimeout = 500 * time.Millisecond
	// A follower polls its applied index at most maxPolls times, at intervals of pollInterval.
	maxPolls, pollInterval = 20, time.Millisecond
)

// Ask returns the log index of each tablet that a leader reports, or 0 for none.
type Ask func(ctx context.Context, leader catalog.NodeID, tablets []catalog.TabletID) ([]uint64, error)

// Set is the barriers of one query, which has one timestamp. The zero value is empty. It is safe for concurrent use.
type Set struct {
	mu    sync.Mutex
	asked map[catalog.TabletID]*answer
}

type answer struct {
	done  chan struct{} // closed when index is set
	index uint64
}

// Request returns a function that asks one leader for the barriers of the tablets that were not requested before. The
// caller must run the function, because Passed waits for it.
func (s *Set) Request(leader catalog.NodeID, tablets []catalog.TabletID, ask Ask) func(context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asked == nil {
		s.asked = map[catalog.TabletID]*answer{}
	}
	done := make(chan struct{})
	var wanted []catalog.TabletID
	var answers []*answer
	for _, id := range tablets {
		if s.asked[id] == nil {
			s.asked[id] = &answer{done: done}
			wanted, answers = append(wanted, id), append(answers, s.asked[id])
		}
	}
	return func(ctx context.Context) {
		defer close(done)
		if len(wanted) == 0 {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		if indexes, err := ask(ctx, leader, wanted); err == nil && len(indexes) == len(answers) {
			for i, a := range answers {
				a.index = indexes[i]
			}
		}
	}
}

// Passed reports whether the local replica of a tablet has applied the index that its leader has named.
// If not, the caller must make the replica readable through the log.
func (s *Set) Passed(ctx context.Context, tablet catalog.TabletID, applied func() uint64) bool {
	s.mu.Lock()
	a := s.asked[tablet]
	s.mu.Unlock()
	if a == nil {
		return false
	}
	select {
	case <-a.done:
	case <-ctx.Done():
		return false
	}
	for look := 0; a.index != 0 && look < maxPolls && ctx.Err() == nil; look++ {
		if applied() >= a.index {
			return true
		}
		time.Sleep(pollInterval)
	}
	return false
}
