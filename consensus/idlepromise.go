package consensus

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/storage"
)

// idlePromise closes a timestamp of an idle tablet without a log entry, which would wake its group. It has nothing to do with
// the promises under which followers read: see the type promises for those.
//
// A replica that has applied its whole log promises to append no write at or below the timestamp. Only a leader appends,
// so the timestamp is closed once all members have promised. A replica keeps its promise in three ways:
//
//   - Its own proposals commit above the timestamp, as after a read.
//   - A proposal that a peer forwards may have been under way for any time. It waits until the log has a Hold that
//     covers the promise.
//   - A replica that restarts or joins commits above its node's clock, which starts above the archives' last known polls.
type idlePromise struct {
	mu        sync.Mutex
	unlogged  uint64    // the promised timestamp, until the log covers it
	forwarded time.Time // when a peer's proposal last arrived
	held      []heldMessage
	heldBytes int
}

// forwardedQuiet covers a proposal's way from hold into dragonboat's queue, where nodehost.Progress sees it.
const forwardedQuiet = time.Second

// CloseIdle is a ReadAt that leaves an idle group alone. If closed is true, the replica can be read at the timestamp.
// Otherwise it has only promised to add no commit there. Once all members have promised, each commit at or below the
// timestamp is applied or prepared on at least one of them.
func (h *Host) CloseIdle(ctx context.Context, id catalog.TabletID, timestamp uint64) (closed bool, _ error) {
	r, err := h.running(id)
	if err != nil {
		return false, err
	}
	if !r.singleReplica.Load() && r.promise.make(r, timestamp) {
		return false, r.err()
	}
	err = r.reads.awaitReadable(ctx, timestamp)
	return err == nil, err
}

// make reports whether the replica is idle. It bounds later proposals first, so that none slips in between.
func (p *idlePromise) make(r *replica, timestamp uint64) bool {
	p.mu.Lock()
	quiet := time.Since(p.forwarded) >= forwardedQuiet
	if quiet { // Otherwise there is no promise, and a stream of forwarded proposals need not pause.
		p.unlogged = max(p.unlogged, timestamp)
	}
	p.mu.Unlock()
	if _, ahead := r.reads.register(timestamp); !quiet || len(ahead) > 0 || r.reads.hasAmbiguous() {
		return false
	}
	if r.sleeper.asleep() {
		return true
	}
	now, err := r.host.parking.Progress(r.id)
	return err == nil && now.Idle
}

// hold reports whether it has taken a forwarded proposal from dragonboat. It drops those beyond its bounds, and their
// senders repeat them.
func (p *idlePromise) hold(r *replica, source string, m *raftpb.Message) bool {
	if m.Type != raftpb.Propose {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forwarded = time.Now()
	if p.unlogged == 0 {
		return false
	}
	if timestamp := p.unlogged; len(p.held) == 0 {
		r.host.background(func(ctx context.Context) { p.log(ctx, r, timestamp) })
	}
	if len(p.held) < maxHeldMessages && p.heldBytes < maxHeldBytes {
		p.held, p.heldBytes = append(p.held, heldMessage{*m, source}), p.heldBytes+m.SizeUpperLimit()
		p.held[len(p.held)-1].Entries = slices.Clone(m.Entries)
	}
	return true
}

// log puts a promise into the log, and delivers the held proposals. They are held again if there is a newer promise.
func (p *idlePromise) log(ctx context.Context, r *replica, timestamp uint64) {
	ctx, cancel := context.WithTimeout(ctx, minTimeout)
	defer cancel()
	entry, err := storage.EncodeCommand(storage.Hold{Closed: timestamp}) // A lease would push the proposals ahead of the clocks.
	if closed, _ := r.sm.tablet.Promised(0); err == nil && closed < timestamp {
		_, err = r.propose(ctx, entry)
	}
	p.mu.Lock()
	held := p.held
	p.held, p.heldBytes = nil, 0
	if err == nil && p.unlogged == timestamp {
		p.unlogged = 0
	}
	p.mu.Unlock()
	if err != nil {
		r.log.Debug("closing a promised timestamp failed", "error", err)
		return
	}
	for i := range held {
		r.host.transport.Redeliver(held[i].source, held[i].Message)
	}
}
