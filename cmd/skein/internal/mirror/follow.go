package mirror

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
)

const (
	// batchTime is how long source transactions are collected for one transaction in Skein.
	batchTime = 200 * time.Millisecond
	// batchBytes is the size at which changes are sent to Skein, even within a source transaction.
	// It keeps a statement below Skein's limit of 16 MiB of parameters.
	batchBytes = 8 << 20
	// idleInterval is the minimum time between commits that only advance the position. It doubles if only the time
	// advances.
	idleInterval = time.Second
	// noEnd is the end position of a follower that runs indefinitely.
	noEnd = pglogrepl.LSN(math.MaxUint64)
)

// follower applies a stream to some tables, like PostgreSQL's apply worker. It commits only between source
// transactions. The coordinator's follower stores the position in the same transaction as the rows, so a crash
// neither loses nor repeats a change. A job stores no position: after a crash, its tables are copied again.
type follower struct {
	*session
	*decoder
	cursor
	stream  *pgsource.Stream
	state   *state
	entries []*entry
	// end is the position at which run returns.
	end pglogrepl.LSN
	// sweep and repairs are nil for a follower that has an end.
	sweep   *sweep
	repairs *repairWatch
	// replaying means that the definitions are already those at end, so tuples are not checked against the catalog.
	replaying bool

	// receivedTime is the time up to which all of the source's commits have been received.
	receivedTime time.Time
	// holdUntil delays the commit until the stream reaches it, so that an ALTER TABLE commits with the source
	// transaction that caused it.
	holdUntil pglogrepl.LSN
	// probe is the end of PostgreSQL's WAL at probeTime, or 0 once the stream has passed it.
	probe     pglogrepl.LSN
	probeTime time.Time
	// watermark advances only for a follower that has no end.
	watermark watermark
	// invisible lists the transactions that queries in PostgreSQL may not see yet.
	invisible []uint32
	// unverified has the tables whose definitions must be compared with the catalog before the next commit.
	unverified map[*entry]bool
	committed  time.Time
}

// startFollower brings the tables' columns up to date, and starts the stream at the state's position.
func (s *session) startFollower(ctx context.Context, stream *pgsource.Stream, entries []*entry, end pglogrepl.LSN) (*follower, error) {
	f := s.newFollower(stream, &s.target.state, entries, end)
	if err := f.alterTables(ctx); err != nil {
		return nil, err
	}
	return f, f.start(ctx)
}

func (s *session) newFollower(stream *pgsource.Stream, state *state, entries []*entry, end pglogrepl.LSN) *follower {
	return &follower{session: s, cursor: s.source.newCursor(state.position, state.Last), stream: stream, state: state, entries: entries, end: end,
		receivedTime: state.current, watermark: newWatermark(state.Complete), unverified: map[*entry]bool{}}
}

func (f *follower) start(ctx context.Context) error {
	f.decoder = newDecoder(f.source.charset, f.entries)
	for oid := range f.largeRows {
		for _, r := range f.relations[oid] {
			f.expectLargeRows(r.changes)
		}
	}
	return f.stream.Start(ctx, f.source.publication, f.state.position)
}

// run applies changes until the end position, and calls between after each batch that ends on a transaction boundary.
// It confirms only positions that Skein has committed, because PostgreSQL may then discard the WAL before them.
func (f *follower) run(ctx context.Context, between func() error) error {
	for f.state.position < f.end {
		f.stream.Confirm(f.state.confirmable())
		if err := f.collect(ctx); err != nil {
			return err
		}
		if err := f.advance(ctx); err != nil {
			return err
		}
		if !f.partial() {
			if err := between(); err != nil {
				return err
			}
		}
	}
	return nil
}

// collect reads the stream for batchTime, or until the batch is full. After that time, or if a part of the
// batch is in Skein already, it stops at the end of the current source transaction.
func (f *follower) collect(ctx context.Context) error {
	explain := func(e *entry) error { return f.refresh(ctx, e) }
	f.stream.WaitAtMost(batchTime)
	for overtime := f.target.open; f.bytes < batchBytes && (f.partial() || !overtime); {
		message, err := f.stream.Next()
		if err == pgsource.ErrDeadline {
			if overtime {
				break
			}
			overtime = true
			f.stream.WaitAtMost(idleInterval)
			continue
		} else if err != nil {
			return err
		}
		if f.track(message); f.received >= f.end {
			f.inside, f.received = false, f.end
			break
		}
		f.repairs.note(message)
		switch m := message.(type) {
		case *pglogrepl.BeginMessage:
			f.invisible = append(f.invisible, m.Xid)
		case *pglogrepl.CommitMessage:
			f.reachTime(m.CommitTime)
		case *pglogrepl.RelationMessage:
			err = f.onRelationMessage(ctx, m.RelationID)
		}
		if err == nil {
			err = f.decode(ctx, message, f.open.LSN, explain)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (f *follower) reachTime(t time.Time) {
	if t.After(f.receivedTime) {
		f.receivedTime = t
	}
}

// awaitReceived waits until the received transactions are visible to queries in PostgreSQL, and measures the lag. The
// stream can deliver a commit before it is visible, and a check of the catalog would then miss its DDL.
func (f *follower) awaitReceived(ctx context.Context) (pgsource.Visibility, error) {
	began := time.Now()
	now, err := f.source.awaitVisible(ctx, f.invisible)
	if err != nil {
		return now, err
	}
	f.invisible = f.invisible[:0]
	f.metrics.sourcePosition.Store(uint64(now.Flushed))
	if f.received >= f.probe {
		f.reachTime(f.probeTime)
		f.probe, f.probeTime = now.Flushed, began
	}
	return now, nil
}

// advance commits the collected changes if they end on a transaction boundary. Otherwise it only flushes a full batch.
func (f *follower) advance(ctx context.Context) error {
	now, err := f.awaitReceived(ctx)
	switch {
	case err != nil:
		return err
	case f.partial() && f.bytes >= batchBytes:
		return f.flush(ctx)
	case f.partial() && f.target.open:
		return f.target.exec(ctx, "SELECT 1") // This prevents the idle timeout.
	case f.partial():
		return nil
	case f.sweep == nil:
		return f.commit(ctx, f.received)
	}
	if err := f.watermark.advance(ctx, f.source.Conn, f.received); err != nil {
		return err
	}
	err = f.sweep.step(ctx, f, now)
	switch idle := time.Since(f.committed); {
	case errors.Is(err, errReplay) && (f.last != f.state.Last || f.target.open):
		// Commit first, so that repeated migrations of other tables cannot roll the batch back forever.
		return cmp.Or(f.commit(ctx, f.received), err)
	case err != nil:
		return err
	case f.last != f.state.Last || f.target.open:
		return f.commit(ctx, f.received)
	case f.sweep.checked > f.state.position && idle >= idleInterval || idle >= 2*idleInterval:
		return f.commit(ctx, max(f.sweep.checked, f.state.position))
	}
	return nil
}

// partial reports whether a commit now would expose part of a source transaction.
func (f *follower) partial() bool { return f.inside || f.received < f.holdUntil }

func (f *follower) begin(ctx context.Context) error {
	if f.target.open {
		return nil
	}
	if err := f.target.begin(ctx); err != nil {
		return err
	}
	return f.target.checkOwned(ctx, f.entries)
}

func (f *follower) flush(ctx context.Context) error {
	if err := f.checkPartitions(ctx); err != nil {
		return err
	}
	if err := f.refreshUnverified(ctx); err != nil {
		return err
	}
	if err := f.begin(ctx); err != nil {
		return err
	}
	for _, t := range f.changed {
		c := t.changes
		err := f.apply(ctx, c, f.partial())
		if errors.Is(err, errReplay) {
			f.largeRows[t.OID] = largeRows{c.readBackBytes, f.received}
		}
		if err != nil && !transient(err) {
			err = cmp.Or(f.refresh(ctx, t.entry), asTableError(t.entry, err)) // A newer definition may explain the error.
		}
		if err != nil {
			return err
		}
		if slices.ContainsFunc(t.Table.Columns, func(c column) bool { return c.Generated != "" }) {
			f.unverified[t.entry] = true // Generated values were read by column name, so the definition is checked again.
		}
		t.listed = c.sent > 0
		f.expectLargeRows(c)
	}
	f.bytes, f.changed = 0, slices.DeleteFunc(f.changed, func(t *followed) bool { return !t.listed })
	return f.refreshUnverified(ctx)
}

// expectLargeRows keeps the batches of a table small until the batch that was too large is stored.
func (f *follower) expectLargeRows(c *changes) {
	if large := f.largeRows[c.table.OID]; f.state.position <= large.until {
		c.readBackBytes = max(c.readBackBytes, large.bytes)
	}
}

func (f *follower) commit(ctx context.Context, position pglogrepl.LSN) error {
	if err := f.flush(ctx); err != nil {
		return err
	}
	f.state.position, f.state.current, f.state.Last = position, f.receivedTime, f.last
	f.state.Complete = f.watermark.complete
	for _, e := range f.entries {
		if e.Retained != nil {
			e.Retained.Position, f.target.touched = position, append(f.target.touched, e)
		}
	}
	if err := f.target.commit(ctx); err != nil {
		return err
	}
	f.metrics.changes.Add(float64(f.count))
	f.committed, f.count = time.Now(), 0
	return nil
}
