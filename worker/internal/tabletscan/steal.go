package tabletscan

import (
	"context"
	"fmt"
	"time"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner"
	"skein/storage"
)

// Work stealing has two steps. The thief first asks a peer (the victim) which tablets have rows to spare, and pins
// those tablets. It then takes rows only of tablets that it has pinned. A lagging follower therefore never takes rows
// that it cannot read. Only a failure of the second step can lose rows, and that failure fails the query.

const (
	// offeredTablets bounds the tablets that a thief pins for one theft.
	offeredTablets = 32
	// longRemainder is the estimated remaining time from which a scan counts as behind, however much it has read.
	longRemainder = 500 * time.Millisecond
	// askTimeout bounds the wait for the answer of the first step.
	askTimeout = 2 * time.Second
)

// Peers reaches the other scans of a stage.
type Peers interface {
	// Steal calls Scan.Give of a peer.
	Steal(ctx context.Context, peer planner.ScanPeer, pinned []catalog.TabletID) (ranges []planner.TabletRange, spare []catalog.TabletID, err error)
	// Pin returns those of the tablets that this worker can read now.
	Pin(ctx context.Context, tablets []catalog.TabletID) []catalog.TabletID
	// OpenPinned is Store.Open for a tablet that Pin has returned. It works whatever has changed since.
	OpenPinned(ctx context.Context, tablet *catalog.Tablet, options storage.ScanOptions) ([]Source, error)
}

// Give hands rows of the pinned tablets to a peer if the scan is behind. The peer must read the ranges.
// spare lists tablets that have further rows to give.
func (s *Scan) Give(pinned []catalog.TabletID) (ranges []planner.TabletRange, spare []catalog.TabletID) {
	own, ok := s.Own().(*storage.Scanner)
	if !ok || s.plan.Share == 0 || !s.behind(own) {
		return nil, nil
	}
	for _, r := range own.Give(pinned) {
		ranges = append(ranges, planner.TabletRange{Tablet: r.Tablet, FirstRow: r.First, EndRow: r.End})
		s.robbed.Store(true)
	}
	return ranges, own.Spare(offeredTablets)
}

// behind reports whether the scan is much slower than a peer that has finished. Otherwise it keeps
// its rows, because it is likely to have them decoded in its cache.
func (s *Scan) behind(own *storage.Scanner) bool {
	done, all := own.Progress()
	return s.robbed.Load() || 2*done <= all || time.Since(s.opened).Seconds()*float64(all-done) >= longRemainder.Seconds()*float64(done)
}

// thief takes rows from the peers of a scan.
type thief struct {
	scan  *Scan
	peers Peers
	turn  chan struct{} // held by the part that steals, and guards the other fields

	victims []planner.ScanPeer // that may still have rows to give
	spare   []catalog.TabletID // the tablets that the first victim last offered
	err     error
}

// after returns a scanner of the group that follows a finished one, or nil at the end of the scan.
// A nil thief has none.
func (t *thief) after(ctx context.Context, group int) (*storage.Scanner, error) {
	if t == nil {
		return nil, nil
	}
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if time.Since(t.scan.opened) < time.Duration(threshold.StealAfterMillis.Int())*time.Millisecond {
		t.victims = nil // Asking would take longer than it can save.
	}
	for t.err == nil && t.scan.group(group+1) == nil && len(t.victims) > 0 {
		t.err = t.steal(ctx)
	}
	more, _ := t.scan.group(group + 1).(*storage.Scanner)
	return more, t.err
}

// steal adds a group with rows of the first victim, or else drops that victim.
func (t *thief) steal(ctx context.Context) (err error) {
	victim := t.victims[0]
	if t.spare == nil {
		// A peer that has finished may be unreachable or hang. If an unfinished peer fails, its consumers report that.
		asking, cancel := context.WithTimeout(ctx, askTimeout)
		_, t.spare, _ = t.peers.Steal(asking, victim, nil)
		cancel()
	}
	var ranges []planner.TabletRange
	if pinned := t.peers.Pin(ctx, t.spare); len(pinned) > 0 {
		ranges, t.spare, err = t.peers.Steal(ctx, victim, pinned)
		if err != nil {
			return fmt.Errorf("taking rows of table %s from worker %d: %w", t.scan.plan.Table.QualifiedName(), victim.Node, err)
		}
	}
	if len(ranges) == 0 || len(t.spare) == 0 {
		t.victims, t.spare = t.victims[1:], nil
	}
	if len(ranges) == 0 {
		return nil
	}
	sources, err := t.scan.open(ctx, t.scan.plan.Reading(ranges), t.peers.OpenPinned)
	if err != nil {
		return err
	}
	t.scan.mu.Lock()
	defer t.scan.mu.Unlock()
	t.scan.groups = append(t.scan.groups, sources[0])
	return nil
}
