// Package barrier lets a follower serve a read without a log entry, and mostly without a call of its own.
//
// Once a replica has been made readable at a timestamp, nothing that it has not applied becomes visible
// at or below that timestamp. Any replica that has applied the same log index therefore has the same
// rows there. A leader with a lease needs no log entry for this, so a follower asks it for the index.
//
// The leader of a quiet tablet adds a promise: the index also suffices up to a timestamp in the future, until the leader
// revokes that. The comment on the type promises in package consensus explains both sides, with an example.
package barrier

import (
	"context"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
)

// renewMargin is how close to a promise's end a read starts its renewal.
const renewMargin = 100 * time.Millisecond

// Request asks one leader for barriers.
type Request struct {
	Leader    catalog.NodeID
	Tablets   []catalog.TabletID
	Timestamp uint64
	Renew     bool // No read waits for the answer.
}

// Answer is a leader's answer for one tablet.
type Answer struct {
	Index    uint64 // 0 for no answer
	Promised uint64 // the end of a promise, 0 for none
}

// Ask sends a request, and returns an answer for each of its tablets. After a failure it returns nil.
type Ask func(context.Context, Request) []Answer

// Barrier is the log index that a replica must apply before a read. Index is 0 if it is unknown.
type Barrier struct {
	Index    uint64
	Promised bool // It comes from a promise.
}

// Follower has the barriers of all follower replicas of one process. It is safe for concurrent use.
type Follower struct {
	ctx   context.Context // of the calls, which belong to no query
	tasks *sync.WaitGroup
	ask   Ask

	mu       sync.Mutex
	tablets  map[catalog.TabletID]*tablet
	calls    map[catalog.NodeID][]*call // by leader, the oldest first; without renewals
	served   uint64                     // the highest timestamp of a read under a promise
	promised uint64                     // the highest end of a promise
}

// tablet is what a follower knows of one tablet. It holds for any replica, so also for one that was rebuilt since.
type tablet struct {
	// answers are the last two, the older first. That one serves reads while the replica applies the newer one's index.
	answers     [2]datedAnswer
	leader      catalog.NodeID // that gave the last answer
	revocations uint64
	renewed     uint64 // the end of the last promise whose renewal has begun
	relied      bool   // A read has relied on a promise since that renewal.
	unused      bool   // since the last Sweep
}

type datedAnswer struct {
	Answer
	timestamp uint64
}

// promised returns the end of the tablet's promise, or 0.
func (t *tablet) promised() uint64 { return max(t.answers[0].Promised, t.answers[1].Promised) }

// NewFollower returns a Follower whose calls run in tasks, and end with ctx.
func NewFollower(ctx context.Context, tasks *sync.WaitGroup, ask Ask) *Follower {
	return &Follower{ctx: ctx, tasks: tasks, ask: ask, tablets: map[catalog.TabletID]*tablet{}, calls: map[catalog.NodeID][]*call{}}
}

// Known returns the barrier for a read at a timestamp, if that needs no call.
func (f *Follower) Known(id catalog.TabletID, timestamp uint64) Barrier {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.known(id, timestamp)
}

// known returns the barrier that an earlier answer gives a read, or none. The caller holds f.mu.
func (f *Follower) known(id catalog.TabletID, timestamp uint64) Barrier {
	t := f.tablets[id]
	if t == nil {
		return Barrier{}
	}
	t.unused = false
	for _, a := range t.answers {
		switch {
		case timestamp <= a.timestamp: // The leader has counted that timestamp as served, so this needs no promise.
			return Barrier{Index: a.Index}
		case timestamp <= a.Promised:
			// The read is noted before it runs, so that no later Revoke can miss it.
			f.served, t.relied = max(f.served, timestamp), true
			if end := t.promised(); t.renewed < end && end < hlc.Add(timestamp, renewMargin) {
				f.renew(t.leader, timestamp)
			}
			return Barrier{Index: a.Index, Promised: true}
		}
	}
	return Barrier{}
}

// Prefetch asks a leader for the barriers that Await will need, all in one call. It does not wait.
func (f *Follower) Prefetch(leader catalog.NodeID, ids []catalog.TabletID, timestamp uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, id := range ids {
		if f.known(id, timestamp).Index == 0 {
			f.join(leader, id, timestamp)
		}
	}
}

// Await returns the barrier for a read at a timestamp, and asks the leader if necessary. The end of ctx ends only this wait.
func (f *Follower) Await(ctx context.Context, leader catalog.NodeID, id catalog.TabletID, timestamp uint64) Barrier {
	f.mu.Lock()
	if b := f.known(id, timestamp); b.Index != 0 {
		f.mu.Unlock()
		return b
	}
	c := f.join(leader, id, timestamp)
	f.mu.Unlock()
	select {
	case <-c.done:
		return Barrier{Index: c.slots[id].index}
	case <-ctx.Done():
		return Barrier{}
	}
}

// Revoke ends the promises for a tablet, also those in answers that have yet to arrive. No read under a promise has had
// a timestamp above served.
func (f *Follower) Revoke(id catalog.TabletID) (served uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.tablets[id]; t != nil {
		t.answers[0].Promised, t.answers[1].Promised, t.renewed, t.relied = 0, 0, 0, false
		t.revocations++
	}
	return f.served
}

// PromisedUntil returns the timestamp at which all promises so far have ended.
func (f *Follower) PromisedUntil() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.promised
}

// Sweep forgets the tablets that nobody has read since the previous Sweep.
func (f *Follower) Sweep() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, t := range f.tablets {
		if t.unused {
			delete(f.tablets, id)
		}
		t.unused = true
	}
}
