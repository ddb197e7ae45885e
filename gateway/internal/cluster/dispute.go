package cluster

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"

	"skein/sqlstate"
)

// errTimeDisputed keeps a lease from being renewed, because a read could miss a commit. See clocksync.Peers.Disputed.
var errTimeDisputed = errors.New("the clocks of the workers that answer this gateway are more than 10 s apart")

// EarlyReadNotice is the notice of a query whose snapshot may lack acknowledged commits.
var EarlyReadNotice = errTimeDisputed.Error() + ", and it has read at the earlier time: the result may lack recent changes"

// disputes remembers when the workers' time was last disputed. A snapshot from that time may lack acknowledged commits,
// and a transaction keeps it after the dispute has ended.
type disputes struct {
	mu sync.Mutex // orders the changes of end like those of the workers' readings
	// end is above every timestamp that was taken in a dispute. It is 0 before the first, and notEnded during one.
	end atomic.Uint64
}

const notEnded = math.MaxUint64

func (c *Clock) disputed() bool { return !c.alone && c.workers.Disputed() }

// changeReadings runs a change of the workers' readings, and notes whether it begins or ends a dispute.
func (c *Clock) changeReadings(change func()) {
	c.disputes.mu.Lock()
	defer c.disputes.mu.Unlock()
	change()
	switch {
	case c.disputed():
		c.disputes.end.Store(notEnded)
	case c.disputes.end.Load() == notEnded:
		c.disputes.end.Store(c.Now())
	}
}

// MayBeEarly reports whether a snapshot was taken before the end of a dispute.
func (c *Clock) MayBeEarly(snapshot uint64) bool {
	return c.disputed() || snapshot < c.disputes.end.Load()
}

// CheckSnapshot fails if a snapshot may lack acknowledged commits. A query reports that with a notice. A statement
// that stores what it reads, in a table, a file or a backup, must fail instead.
func (c *Clock) CheckSnapshot(snapshot uint64) error {
	switch {
	case c.disputed():
		return refusedInDispute("the statement")
	case c.MayBeEarly(snapshot):
		return sqlstate.New(sqlstate.SerializationFailure, "the snapshot may lack recent changes, because the workers' clocks have been more than 10 s apart").
			WithHint("Nothing was stored. Roll back, and run the transaction again.")
	}
	return nil
}

func refusedInDispute(what string) error {
	return sqlstate.New(sqlstate.ConnectionFailure, "%s is refused, because %w", what, errTimeDisputed).
		WithHint("Nothing was stored. Correct the clocks, or start the workers that are down. See the check \"clocks\" in skein.health.")
}
