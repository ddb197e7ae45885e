package compaction

import (
	"maps"
	"sync"
	"time"

	"skein/catalog"
)

// Queue hands out turns of compaction in the order of their requests. A tablet has one turn at a time, and a request
// during its turn leads to another. The queue holds each tablet at most once. It is safe for concurrent use.
type Queue struct {
	arrived chan struct{} // wakes one caller of Next

	mu      sync.Mutex
	ready   []catalog.TabletID
	tablets map[catalog.TabletID]*turnState
}

// turnState is the state of one tablet in a Queue.
type turnState struct {
	wanted  bool // a request awaits the start of a turn
	taken   bool // the tablet is in ready, or has its turn
	working bool // its last turn left work undone
	restEnd time.Time
	timer   *time.Timer // ends a rest or a pause
}

// NewQueue returns an empty queue.
func NewQueue() *Queue {
	return &Queue{arrived: make(chan struct{}, 1), tablets: map[catalog.TabletID]*turnState{}}
}

// Request asks for a turn. It never waits for one.
func (q *Queue) Request(id catalog.TabletID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.tablets[id]
	if s == nil {
		s = &turnState{}
		q.tablets[id] = s
	}
	if !s.wanted {
		s.wanted = true
		q.enqueue(id, s)
	}
}

// Next waits for a turn, which the caller must end with Rest or Continue. It returns false once stop is closed.
func (q *Queue) Next(stop <-chan struct{}) (id catalog.TabletID, ok bool) {
	select {
	case <-stop:
		return 0, false
	default:
	}
	for {
		if id, ok = q.pop(); ok {
			return id, true
		}
		select {
		case <-stop:
			return 0, false
		case <-q.arrived:
		}
	}
}

// Rest ends a turn that has left no work. Requests wait for the given time.
func (q *Queue) Rest(id catalog.TabletID, rest time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.tablets[id]
	s.taken, s.working, s.restEnd = false, false, time.Now().Add(rest)
	q.enqueue(id, s)
}

// Continue ends a turn that has left work. The next turn follows the pause or a request, whichever comes first.
func (q *Queue) Continue(id catalog.TabletID, pause time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.tablets[id]
	s.taken, s.working = false, true
	s.wanted = s.wanted || pause == 0
	if s.wanted {
		q.enqueue(id, s)
	} else {
		q.resumeAfter(pause, id, s)
	}
}

// Busy reports whether a tablet waits for a goroutine, is in its turn, or has work left.
func (q *Queue) Busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range q.tablets {
		if s.taken || s.working {
			return true
		}
	}
	return false
}

// Prune forgets the tablets that need no turn, among them the dropped ones.
func (q *Queue) Prune() {
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.tablets, func(_ catalog.TabletID, s *turnState) bool { return !s.wanted && !s.taken && !s.working })
}

// enqueue makes a wanted turn ready, now or after the tablet's rest. The caller holds mu.
func (q *Queue) enqueue(id catalog.TabletID, s *turnState) {
	if !s.wanted || s.taken {
		return
	}
	if rest := time.Until(s.restEnd); rest > 0 {
		q.resumeAfter(rest, id, s)
		return
	}
	s.taken, q.ready = true, append(q.ready, id)
	q.wake()
}

// resumeAfter enqueues a tablet later, if it then has a request or work. The caller holds mu.
func (q *Queue) resumeAfter(wait time.Duration, id catalog.TabletID, s *turnState) {
	if s.timer != nil {
		s.timer.Reset(wait)
		return
	}
	s.timer = time.AfterFunc(wait, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		s.wanted = s.wanted || s.working && !s.taken
		q.enqueue(id, s)
	})
}

func (q *Queue) pop() (id catalog.TabletID, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.ready) == 0 {
		return 0, false
	}
	id, q.ready = q.ready[0], q.ready[1:]
	if len(q.ready) > 0 {
		q.wake()
	}
	q.tablets[id].wanted = false
	return id, true
}

func (q *Queue) wake() {
	select {
	case q.arrived <- struct{}{}:
	default:
	}
}
