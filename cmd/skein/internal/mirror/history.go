package mirror

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
	"skein/sqlstate"
)

// onTimeline separates a database's identity from its timeline in the state.
const onTimeline = " on timeline "

// commit identifies a source transaction. The LSN alone does not, because a restore makes PostgreSQL reuse LSNs.
type commit struct {
	LSN  pglogrepl.LSN // of its commit record
	XID  uint32
	Time int64 // in Unix microseconds
}

// cursor tracks the transactions of a stream.
type cursor struct {
	// prefix marks the mirror's own logical messages. It is "" before PostgreSQL 14, which sends no messages and skips
	// no empty transaction.
	prefix string
	// inside means that the stream is between the Begin and Commit messages of the transaction in open.
	inside bool
	open   commit
	// last is the latest transaction that has a change or a message of the mirror.
	last commit
	// received is the position before which all transactions have arrived completely.
	received pglogrepl.LSN
}

func (s *source) newCursor(position pglogrepl.LSN, last commit) cursor {
	c := cursor{received: position, last: last}
	if s.Version >= 14_00_00 {
		c.prefix = s.slot
	}
	return c
}

func (c *cursor) track(message pglogrepl.Message) {
	switch m := message.(type) {
	case pgsource.Keepalive:
		if !c.inside {
			c.received = max(c.received, pglogrepl.LSN(m))
		}
	case *pglogrepl.BeginMessage:
		c.inside, c.open, c.received = true, commit{m.FinalLSN, m.Xid, m.CommitTime.UnixMicro()}, max(c.received, m.FinalLSN)
	case *pglogrepl.CommitMessage:
		c.inside, c.received = false, max(c.received, m.TransactionEndLSN)
		if c.prefix == "" {
			c.last = c.open
		}
	case *pglogrepl.LogicalDecodingMessage:
		if m.Transactional && m.Prefix == c.prefix {
			c.last = c.open
		}
	case *pglogrepl.InsertMessage, *pglogrepl.UpdateMessage, *pglogrepl.DeleteMessage, *pglogrepl.TruncateMessage:
		c.last = c.open
	}
}

// readUntil visits the messages of the transactions before a position.
func (c *cursor) readUntil(stream *pgsource.Stream, end pglogrepl.LSN, visit func(pglogrepl.Message) error) error {
	stream.WaitAtMost(time.Second)
	for c.received < end {
		message, err := stream.Next()
		if errors.Is(err, pgsource.ErrDeadline) {
			stream.WaitAtMost(time.Second)
			continue
		} else if err != nil {
			return err
		}
		c.track(message)
		if err := visit(message); err != nil {
			return err
		}
	}
	return nil
}

// writeMessage commits a transaction that appears in the mirror's stream, and returns a position after it. Once the
// mirror has passed that position, checkHistory detects a restore to any earlier time.
func (s *source) writeMessage(ctx context.Context) (pglogrepl.LSN, error) {
	if err := s.Exec(ctx, "SELECT pg_logical_emit_message(true, $1, ''::text)", s.slot); err != nil {
		return 0, err
	}
	now, err := s.Visibility(ctx)
	return now.Flushed, err
}

func missesChanges(format string, args ...any) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "the mirror would miss changes: %s", fmt.Sprintf(format, args...)).WithHint(recopyHint)
}

// checkSlot fails unless the slot can deliver every change after the stored position.
func (s *session) checkSlot(ctx context.Context) (objects, error) {
	state, name := &s.target.state, s.source.slot
	oid, _, _ := strings.Cut(state.Publication, " ")
	o, err := s.source.objects(ctx)
	switch {
	case err != nil:
	case !o.slot:
		err = missesChanges("the replication slot %s no longer exists", name)
	case o.lost:
		err = missesChanges("PostgreSQL has invalidated the replication slot %s, usually because of max_slot_wal_keep_size", name)
	case !strings.HasPrefix(o.revision, oid+" ") || !o.complete:
		err = missesChanges("the publication %s was dropped or replaced, or omits some operations", s.source.publication)
	case o.confirmed > state.position:
		err = missesChanges("the slot %s is at %s but Skein only at %s; Skein was restored from an older backup, or another client has read the slot", name, o.confirmed, state.position)
	case o.confirmed < state.Origin:
		err = missesChanges("the slot %s is older than the copy; PostgreSQL was restored from an older backup", name)
	}
	return o, err
}

// identify returns the identity of a stream's database. It fails if the mirror follows a different database.
func (s *session) identify(stream *pgsource.Stream) (string, error) {
	database, known := fmt.Sprintf("database %s of cluster %s", stream.System.DBName, stream.System.SystemID), s.target.state.System
	system := fmt.Sprint(database, onTimeline, stream.System.Timeline)
	if known != "" && !strings.HasPrefix(known, database+onTimeline) {
		return system, sqlstate.New(sqlstate.ObjectNotInState, "mirror %s follows %s, but the source is %s", s.Name, known, system).
			WithHint("Check the URL and --name. After a restore or an upgrade of PostgreSQL, run the command once with --recopy.")
	}
	return system, nil
}

// checkHistory fails unless the source has the history that Skein has applied, or all tables are to be copied.
func (c *coordinator) checkHistory(ctx context.Context) error {
	state := &c.target.state
	stream, err := c.source.Replicate(ctx, c.source.slot)
	if err != nil {
		return err
	}
	defer stream.Close()
	system, err := c.identify(stream)
	if err != nil && !c.recopy {
		return err
	}
	if err == nil && state.position != 0 {
		err = c.compareHistory(ctx, stream, system != state.System)
	}
	if err != nil && (!state.Copying || transient(err)) {
		return err
	}
	state.System = system
	if err != nil || state.position == 0 {
		c.resetStream()
	}
	return nil
}

// compareHistory reads the stream from the slot's position to Skein's. A crash and a restore of PostgreSQL both move
// the slot back, but only after a crash does that part of the stream still end with the last transaction that Skein
// applied.
func (c *coordinator) compareHistory(ctx context.Context, stream *pgsource.Stream, promoted bool) error {
	state := &c.target.state
	if err := c.source.awaitRelease(ctx); err != nil {
		return err
	}
	slot, err := c.checkSlot(ctx)
	if err != nil {
		return err
	}
	undone := missesChanges("PostgreSQL's history up to %s is not the one that Skein has; it was restored from a backup or a snapshot, or a failover has lost transactions", state.position)
	unknown := state.Origin == 0 && state.Last == commit{} // The state is from release 0.3.
	if promoted && !unknown {
		// The promoted standby may lack the WAL after the last applied transaction, and may have reused those LSNs.
		state.position = max(slot.confirmed, state.Last.LSN+1)
		for _, e := range state.where(func(e *entry) bool { return e.Retained != nil }) {
			e.Retained.Position = min(e.Retained.Position, state.position)
		}
	}
	if stream.System.XLogPos < state.position || promoted && unknown {
		return undone
	}
	if unknown {
		_, err := c.source.writeMessage(ctx)
		return err
	}
	if slot.confirmed == state.position {
		return nil
	}
	seen := c.source.newCursor(slot.confirmed, state.Last)
	if slot.confirmed <= state.Last.LSN {
		seen = c.source.newCursor(state.Last.LSN, commit{})
	}
	if err := stream.Start(ctx, c.source.publication, seen.received); err != nil {
		return err
	}
	if err := seen.readUntil(stream, state.position, func(pglogrepl.Message) error { return nil }); err != nil {
		return err
	}
	if seen.last != state.Last {
		return undone
	}
	if promoted {
		state.position = seen.received
	}
	return nil
}
