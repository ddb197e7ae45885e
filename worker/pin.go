package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
	"skein/sqlstate"
	"skein/storage"
)

// pinFor returns a query's snapshot of a tablet, once every later read sees all commits in it.
func (s *fragmentService) pinFor(ctx context.Context, q *query, table *catalog.Table, tablet *catalog.Tablet) (Snapshot, error) {
	pinned, err := s.pinOnce(ctx, q, table, tablet)
	if stored, ok := pinned.(realSnapshot); ok {
		err = awaitVisible(ctx, s.node.Clock(), min(stored.Timestamp(), stored.LastCommit()))
	}
	if err != nil {
		return nil, err
	}
	return pinned, nil
}

// pinOnce pins a tablet for a query, unless an earlier call has.
func (s *fragmentService) pinOnce(ctx context.Context, q *query, table *catalog.Table, tablet *catalog.Tablet) (Snapshot, error) {
	return q.pins.get(pinKey{tablet.ID, table.AsOf}, func() (Snapshot, error) {
		validates := len(q.uncommitted) == 1 && q.uncommitted[0].GetPrepared() != ""
		switch {
		case validates && table.ChangesAfter != 0:
			return s.pinForReadCheck(ctx, table, tablet, q.uncommitted[0].GetPrepared())
		case table.AsOf != 0:
			return s.pinHistorical(ctx, table, tablet)
		case validates:
			return s.pinForValidation(ctx, table, tablet, q.snapshot, q.uncommitted[0])
		}
		at := slices.IndexFunc(q.uncommitted, func(u *pb.Uncommitted) bool { return u.GetTabletId() == uint64(tablet.ID) })
		if at < 0 {
			return s.pin(ctx, table, tablet, q.snapshot, nil)
		}
		timestamp := cmp.Or(q.uncommitted[at].GetSnapshot(), q.snapshot)
		own, err := decodeOwnRows(q.uncommitted[at], table)
		if err = cmp.Or(err, s.observe(timestamp)); err != nil {
			return nil, err
		}
		return s.pin(ctx, table, tablet, timestamp, own)
	})
}

// pinHistorical pins a tablet at the timestamp of an AS OF SYSTEM TIME clause, without any uncommitted writes.
func (s *fragmentService) pinHistorical(ctx context.Context, table *catalog.Table, tablet *catalog.Tablet) (Snapshot, error) {
	if err := s.observe(table.AsOf); err != nil {
		return nil, err
	}
	pinned, err := s.pin(ctx, table, tablet, table.AsOf, nil)
	return pinned, historyGone(table, err)
}

// historyGone turns "snapshot too old" into a non-retryable error for an AS OF SYSTEM TIME read, because a retry would
// use the same timestamp.
func historyGone(table *catalog.Table, err error) error {
	old, ok := errors.AsType[*storage.TooOldError](err)
	if !ok || table.AsOf == 0 {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s has no history at %s: the oldest time available is %s",
		table.QualifiedName(), table.At(cmp.Or(table.ChangesAfter, table.AsOf)).AsOfText(), table.At(old.Oldest).AsOfText())
}

// pinEarly pins the snapshots of fragments as soon as they are registered, because the horizon may pass the timestamp
// before a consumer pulls them. The snapshots are released with the query. If pinning fails, the scan retries it and
// reports the error.
func (s *fragmentService) pinEarly(q *query, fragments []*fragment) {
	var wanted []tabletOf
	seen := map[pinKey]bool{}
	for _, f := range fragments {
		for _, op := range f.plan.Operators {
			scan, ok := op.(*planner.TabletScan)
			if !ok {
				continue
			}
			for _, tablet := range scan.Descriptors() { // checked by checkScan
				if key := (pinKey{tablet.ID, scan.Table.AsOf}); !seen[key] {
					seen[key], wanted = true, append(wanted, tabletOf{scan.Table, tablet})
				}
			}
		}
	}
	s.pinAhead(q, wanted)
}

// pinScan lets the tablets of a scan wait for their leases and barriers together. A query that a ticket has started has
// pinned none yet, and the scan opens them one by one.
func (s *fragmentService) pinScan(q *query, scan *planner.TabletScan) {
	if len(scan.Ranges) < 2 || len(q.uncommitted) > 0 {
		return
	}
	wanted := make([]tabletOf, 0, len(scan.Ranges))
	for _, tablet := range scan.Descriptors() {
		wanted = append(wanted, tabletOf{scan.Table, tablet})
	}
	s.pinAhead(q, wanted)
}

// pinAhead pins the tablets that are readable at once, and the others in the background. It takes over the slice.
func (s *fragmentService) pinAhead(q *query, tablets []tabletOf) {
	waiting := slices.DeleteFunc(tablets, func(t tabletOf) bool { return s.pinNow(q, t) })
	if len(waiting) > 0 {
		s.reads.prefetch(q, waiting)
		s.tasks.Go(func() { s.pinAll(q.ctx, q, waiting) })
	}
}

// pinNow pins a tablet if that needs no wait. It also returns true if another call has begun to pin it.
func (s *fragmentService) pinNow(q *query, t tabletOf) bool {
	key := pinKey{t.tablet.ID, t.table.AsOf}
	if q.pins.begun(key) {
		return true
	}
	if !readsSnapshot(q, t) {
		return false
	}
	tablet, hosted := s.node.Tablet(t.tablet.ID)
	if !hosted || !s.reads.readableNow(t.tablet.ID, tablet, q.snapshot) {
		return false
	}
	_, err := q.pins.get(key, func() (Snapshot, error) { return tablet.Snapshot(q.snapshot) })
	return err == nil
}

// readsSnapshot reports whether a query certainly reads a tablet at its own timestamp, and only committed rows.
func readsSnapshot(q *query, t tabletOf) bool { return t.table.AsOf == 0 && len(q.uncommitted) == 0 }

// tabletOf is a tablet with the definition of its table that a scan uses.
type tabletOf struct {
	table  *catalog.Table
	tablet *catalog.Tablet
}

// concurrentReads bounds the tablets that one request makes readable concurrently.
const concurrentReads = 256

// pinAll pins tablets for a query, and returns the ids of those that it has pinned.
func (s *fragmentService) pinAll(ctx context.Context, q *query, tablets []tabletOf) []catalog.TabletID {
	pinned := make([]catalog.TabletID, len(tablets))
	var group errgroup.Group
	group.SetLimit(concurrentReads)
	for i, t := range tablets {
		group.Go(func() error {
			if _, err := s.pinOnce(ctx, q, t.table, t.tablet); err == nil {
				pinned[i] = t.tablet.ID
			} else if !errors.Is(err, errQueryOver) {
				s.log.Debug("pinning a tablet ahead of its scan failed", "query_id", q.id, "tablet", t.tablet.ID, "err", err)
			}
			return nil
		})
	}
	_ = group.Wait() // no task fails
	return slices.DeleteFunc(pinned, func(id catalog.TabletID) bool { return id == 0 })
}

// pin pins a snapshot of a tablet. It first waits until the replica has applied every commit at or below the timestamp
// and no further commit can land there, which makes the read repeatable. The snapshot includes the uncommitted writes
// in own, which may be nil.
func (s *fragmentService) pin(ctx context.Context, table *catalog.Table, descriptor *catalog.Tablet, timestamp uint64, own *storage.Uncommitted) (Snapshot, error) {
	tablet, err := s.replicas.replica(ctx, table, descriptor)
	if err != nil {
		return nil, err
	}
	if err := s.awaitReadable(ctx, descriptor.ID, tablet, timestamp, own); err != nil {
		return nil, err
	}
	var pinned Snapshot
	err = s.whenReadable(ctx, table, descriptor.ID, func() (err error) {
		pinned, err = snapshotWith(ctx, tablet, timestamp, own)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading tablet %d of table %s: %w", descriptor.ID, table.QualifiedName(), err)
	}
	return pinned, nil
}

// awaitReadable makes a replica readable at a timestamp. A read of uncommitted rows uses no barrier, because staging them
// revokes no promise.
func (s *fragmentService) awaitReadable(
	ctx context.Context, id catalog.TabletID, tablet Tablet, at uint64, own *storage.Uncommitted,
) error {
	if own != nil {
		return s.node.ReadAt(ctx, id, at)
	}
	return s.reads.await(ctx, id, tablet, at)
}

// whenReadable repeats a read of a tablet while it fails because of a prepared transaction or a seal.
func (s *fragmentService) whenReadable(ctx context.Context, table *catalog.Table, id catalog.TabletID, read func() error) error {
	decided := func() error {
		err := read()
		if doubt, ok := errors.AsType[*storage.InDoubtError](err); ok {
			return s.resolver.awaitOutcomes(ctx, doubt, read)
		}
		return err
	}
	err := decided()
	if _, sealed := errors.AsType[*storage.SealedError](err); sealed {
		return s.awaitSeal(ctx, table, id, decided)
	}
	return err
}

// pinForValidation pins a snapshot for a constraint check. The snapshot reflects every transaction that was prepared
// before the call.
func (s *fragmentService) pinForValidation(ctx context.Context, table *catalog.Table, descriptor *catalog.Tablet, timestamp uint64, of *pb.Uncommitted) (Snapshot, error) {
	tablet, err := s.replicas.replica(ctx, table, descriptor)
	if err != nil {
		return nil, err
	}
	able, err := transactional(tablet)
	if err != nil {
		return nil, err
	}
	node, ok := s.node.(interface {
		ReadIndex(context.Context, catalog.TabletID) error
	})
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a node of type %T does not support unique indexes and foreign keys", s.node)
	}
	// ReadAt alone may return at once, and miss a transaction that will commit above the timestamp.
	if err := cmp.Or(s.resolver.awaitAcknowledged(ctx, descriptor.ID), s.node.ReadAt(ctx, descriptor.ID, timestamp), node.ReadIndex(ctx, descriptor.ID)); err != nil {
		return nil, err
	}
	take := func() (Snapshot, error) {
		pinned, err := validationSnapshot(able, descriptor.ID, timestamp, of)
		if err != nil {
			return nil, err
		}
		if of.GetCertain() { // The transaction must commit after the rows that it relies on.
			s.advance(pinned.LastCommit())
		}
		return realSnapshot{pinned}, nil
	}
	var pinned Snapshot
	err = s.whenReadable(ctx, table, descriptor.ID, func() (err error) {
		pinned, err = take()
		return err
	})
	return pinned, err
}

// validationSnapshot takes the kind of snapshot that a constraint check asks for.
func validationSnapshot(tablet transactionalTablet, id catalog.TabletID, timestamp uint64, of *pb.Uncommitted) (*storage.Snapshot, error) {
	if of.GetCertain() {
		return tablet.CertainSnapshot(timestamp, of.GetPrepared())
	}
	if len(of.GetPrechecked()) == 0 {
		return tablet.ValidationSnapshot(timestamp, of.GetPrepared())
	}
	var end uint64 // A tablet that a split has made since the precheck is read whole.
	for _, r := range of.GetPrechecked() {
		if r.GetTabletId() == uint64(id) {
			end = r.GetEndRow()
		}
	}
	return tablet.PrecheckedSnapshot(timestamp, of.GetPrepared(), end)
}

// awaitSeal waits, with a timeout, until a tablet that is being split or merged is readable again or has been replaced.
func (s *fragmentService) awaitSeal(ctx context.Context, table *catalog.Table, id catalog.TabletID, read func() error) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.metadataWait)
	defer cancel()
	poll := newPoll(time.Millisecond, 20*time.Millisecond)
	for poll.wait(ctx) {
		if s.node.Metadata().Replaced(id) {
			return flightproto.TabletReplaced(table, id)
		}
		if err := read(); !errors.As(err, new(*storage.SealedError)) {
			return err
		}
	}
	return errSealed(id)
}

func errSealed(id catalog.TabletID) error {
	return flightproto.WithReason(flightproto.TabletSplit,
		sqlstate.New(sqlstate.SerializationFailure, "tablet %d is being split or merged", id).WithHint("Run the statement again."))
}

// pins holds a query's tablet snapshots. All its scans of one tablet at one timestamp share a snapshot.
type pins struct {
	mu      sync.Mutex
	tablets map[pinKey]*pin
	over    bool
}

type pinKey struct {
	tablet catalog.TabletID
	asOf   uint64 // 0 for the query's snapshot
}

type pin struct {
	mu       sync.Mutex
	snapshot Snapshot
	blocked  error // by an unreachable primary, for which the query has waited long enough
}

func newPins() *pins { return &pins{tablets: map[pinKey]*pin{}} }

// begun reports whether get has been called for a tablet.
func (p *pins) begun(id pinKey) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.tablets[id] != nil
}

// get returns the query's snapshot of a tablet. It calls take if there is none yet.
func (p *pins) get(id pinKey, take func() (Snapshot, error)) (Snapshot, error) {
	p.mu.Lock()
	if p.over {
		p.mu.Unlock()
		return nil, errQueryOver
	}
	entry, ok := p.tablets[id]
	if !ok {
		entry = &pin{}
		p.tablets[id] = entry
	}
	p.mu.Unlock()
	entry.mu.Lock()
	defer entry.mu.Unlock()
	if entry.snapshot != nil || entry.blocked != nil {
		return entry.snapshot, entry.blocked
	}
	snapshot, err := take()
	if errors.Is(err, errBlockedByPrimary) {
		entry.blocked = err
	}
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over {
		snapshot.Release()
		return nil, errQueryOver
	}
	entry.snapshot = snapshot
	return snapshot, nil
}

// release releases all snapshots. No scan may be open.
func (p *pins) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.over = true
	for _, entry := range p.tablets {
		if entry.snapshot != nil {
			entry.snapshot.Release()
		}
	}
	p.tablets = nil
}
