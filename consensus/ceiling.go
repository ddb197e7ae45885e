package consensus

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/cadence"
	"skein/internal/base/clocksync"
	"skein/internal/base/hlc"
	"skein/internal/proto/vitals"
)

const (
	// A node stores a ceiling every ceilingEvery, which lies ceilingAhead above its clock. The start after a crash waits
	// for the rest of that time.
	ceilingEvery = 500 * time.Millisecond
	ceilingAhead = 750 * time.Millisecond
	// ceilingSyncEvery is how much of the ceiling a power failure can take back.
	ceilingSyncEvery = time.Second
	// ceilingPatience is how long a read waits for a write of the ceiling.
	ceilingPatience = 100 * time.Millisecond
)

// ceiling keeps a node's timestamps from going back across a restart.
//
// Commits are in the tablets, but some reads leave no trace: those of a single replica, and idle promises. A node that
// restarts with an earlier clock could commit below such a read, and so change what the read has returned. The node
// therefore keeps a file with a timestamp a little ahead of its clock, and its next process starts from there.
//
// A nil ceiling covers all timestamps. It belongs to a clock that follows its own machine.
type ceiling struct {
	clock  *hlc.Clock
	log    *slog.Logger
	writer *raftdir.CeilingWriter

	stored  atomic.Uint64
	wake    chan struct{} // capacity 1: a read needs a higher ceiling
	raised  syncutil.Notifier
	writing vitals.Stopwatch
	failing atomic.Bool
}

// restoreCeiling starts a host's clock from the stored ceiling.
func restoreCeiling(ctx context.Context, h *Host) *ceiling {
	source := clocksync.Of(h.clock)
	if source == nil {
		return nil
	}
	c := &ceiling{clock: h.clock, log: h.log, writer: raftdir.NewCeilingWriter(h.cfg.DataDir), wake: make(chan struct{}, 1)}
	last, err := raftdir.ReadCeiling(h.cfg.DataDir)
	if err != nil {
		h.log.Warn("the last timestamp of this node is unknown, so its clock starts from the stored commits", "error", err)
	}
	if !last.Exact && last.Timestamp != 0 {
		rest := hlc.TimeOf(last.Timestamp).Sub(source.Machine())
		if setBack := rest > ceilingAhead+leaseDuration; setBack {
			last.Timestamp = hlc.Add(last.Timestamp, ceilingSyncEvery)
		} else { // Otherwise the first timestamps would lie in the future.
			syncutil.Sleep(ctx, max(min(rest, ceilingAhead), 0))
		}
	}
	source.Restore(last.Timestamp, hlc.TimeOf(last.Wall))
	c.stored.Store(last.Timestamp)
	return c
}

// known reports whether the node has ever stored a ceiling. Release 0.6 and earlier have not.
func (c *ceiling) known() bool { return c == nil || c.stored.Load() != 0 }

// run keeps raising the ceiling, until ctx ends.
func (c *ceiling) run(ctx context.Context) {
	var synced time.Time
	for ctx.Err() == nil {
		// The first ceiling also stands for the timestamps in the tablets, which a clock has seen once it is set.
		if c.known() || clocksync.Of(c.clock).IsSet() {
			mustSync := time.Since(synced) > ceilingSyncEvery-ceilingEvery/2
			if mustSync {
				synced = time.Now()
			}
			c.raise(mustSync)
		}
		timer := time.NewTimer(cadence.UntilNext(ceilingEvery))
		select {
		case <-timer.C:
		case <-c.wake:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

func (c *ceiling) raise(sync bool) {
	c.writing.Start()
	defer c.writing.Stop()
	next := hlc.Add(c.clock.Now(), ceilingAhead)
	err := c.writer.Write(raftdir.Ceiling{Timestamp: next, Wall: hlc.TimestampOf(c.clock.Wall())})
	hasJumped := next > hlc.Add(c.stored.Load(), ceilingSyncEvery)
	if err == nil {
		c.stored.Store(next)
	}
	c.raised.Notify()
	if err == nil && (sync || hasJumped) {
		err = c.writer.Sync()
	}
	if failedBefore := c.failing.Swap(err != nil); err != nil && !failedBefore {
		c.log.Warn("storing this node's last timestamp failed, so its clock must not be set back before its next start", "error", err)
	}
}

// covers reports whether a read at a timestamp need not wait for the ceiling. A disk that is stalled or full does not stop
// reads. They then rely on the clock not being set back during a restart.
func (c *ceiling) covers(timestamp uint64) bool {
	return c == nil || timestamp <= c.stored.Load() || c.failing.Load() || c.writing.Pending() > ceilingPatience || !c.known()
}

// await waits until the ceiling covers a timestamp that the clock has observed. That is rare, except after a jump of the clock.
func (c *ceiling) await(ctx context.Context, timestamp uint64) error {
	for !c.covers(timestamp) {
		raised := c.raised.Next()
		select {
		case c.wake <- struct{}{}:
		default:
		}
		timer := time.NewTimer(ceilingPatience)
		select {
		case <-raised:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil {
			return unavailable(ctx)
		}
	}
	return nil
}

// close stores the last timestamp of a node that has stopped, so that the next start need not wait.
func (c *ceiling) close() {
	if c == nil {
		return
	}
	var err error
	if c.known() {
		err = c.writer.Write(raftdir.Ceiling{Timestamp: c.clock.Now(), Wall: hlc.TimestampOf(c.clock.Wall()), Exact: true})
	}
	if err = errors.Join(err, c.writer.Close()); err != nil {
		c.log.Warn("storing this node's last timestamp failed", "error", err)
	}
}
