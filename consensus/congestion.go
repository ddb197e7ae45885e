package consensus

import (
	"io"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
)

const (
	// slowCommit is the latency of a small entry that shows congestion. It is a little below the election timeout.
	slowCommit = time.Second
	// congestionPeriod is how long one slow commit counts. It spans a heartbeat, which tells the other nodes.
	congestionPeriod = 2 * metastore.HeartbeatInterval
)

// congestion tells whether Raft is short of CPU time, disk or network, so that background work should yield. Each node's
// heartbeats are proposals, so an idle node measures too. It is safe for concurrent use.
type congestion struct {
	metadata  func() *metastore.MetaSnapshot // see Host.localMetadata
	withdrawn func(catalog.NodeID) bool
	lastSlow  atomic.Pointer[time.Time]
}

// observe records the outcome of a small proposal. A tablet's failure does not count, because one tablet without a quorum
// must not slow down the repair of the others.
func (c *congestion) observe(group uint64, took time.Duration, err error) {
	if took >= slowCommit && (err == nil || group == catalog.MetaGroupID) {
		c.lastSlow.Store(new(time.Now()))
	}
}

// local reports whether this node has seen a slow commit lately.
func (c *congestion) local() bool {
	last := c.lastSlow.Load()
	return last != nil && time.Since(*last) < congestionPeriod
}

// anywhere reports whether any live node has. A withdrawn peer has a fault of its own, and must not slow down its drain.
func (c *congestion) anywhere() bool {
	if metadata := c.metadata(); metadata != nil {
		for node, beat := range metadata.Seen {
			recent := walltime.Since(time.UnixMilli(beat.UnixMS)).Abs() < maxHeartbeatAge
			if beat.Congested && recent && !c.withdrawn(node) {
				return true
			}
		}
	}
	return c.local()
}

// pacedWriter slows a Raft snapshot down during congestion.
type pacedWriter struct {
	io.Writer
	cycle *syncutil.DutyCycle
	stop  <-chan struct{}
}

func (w pacedWriter) Write(p []byte) (int, error) {
	w.cycle.Yield(w.stop)
	return w.Writer.Write(p)
}
