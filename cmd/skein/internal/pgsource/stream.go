package pgsource

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// statusInterval is the time between a stream's standby status updates.
const statusInterval = 200 * time.Millisecond

// ErrDeadline means that no message has arrived before the stream's deadline.
var ErrDeadline = errors.New("no message has arrived")

// Stream is a replication connection. It can be started once. A temporary slot ends with it.
type Stream struct {
	System pglogrepl.IdentifySystemResult
	Slot   string
	// Origin is the position of the snapshot, for a slot that WithSnapshot has created.
	Origin pglogrepl.LSN

	conn          *pgconn.PgConn
	version       int
	confirmed     atomic.Uint64
	wait, silence time.Duration
	stop          context.CancelFunc // nil before Start
	reporter      sync.WaitGroup
}

// Replicate opens a replication connection for a slot.
func (c *Conn) Replicate(ctx context.Context, slot string) (*Stream, error) {
	config := c.conn.Config().Config.Copy()
	config.RuntimeParams["replication"] = "database"
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("opening a replication connection to PostgreSQL: %w", err)
	}
	s := &Stream{conn: conn, Slot: slot, version: c.Version}
	if err = conn.Exec(ctx, settings).Close(); err == nil {
		s.System, err = pglogrepl.IdentifySystem(ctx, conn)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Close may be called more than once.
func (s *Stream) Close() {
	if s.Started() {
		s.stop()
		_ = s.conn.Conn().SetWriteDeadline(time.Now().Add(time.Second)) // it fails for a closed socket
		s.reporter.Wait()
	}
	disconnect(s.conn)
}

// Started reports whether Start has succeeded.
func (s *Stream) Started() bool { return s.stop != nil }

func temporarySlot() string { return "skein_copy_" + strings.ToLower(rand.Text()) }

// createSlot creates a temporary slot, whose exported snapshot lasts while use runs.
func (s *Stream) createSlot(ctx context.Context, use func(snapshot string) error) error {
	s.Slot = temporarySlot()
	slot, err := pglogrepl.CreateReplicationSlot(ctx, s.conn, s.Slot, "pgoutput", pglogrepl.CreateReplicationSlotOptions{Temporary: true, SnapshotAction: "EXPORT_SNAPSHOT"})
	if err != nil {
		return fmt.Errorf("creating a replication slot: %w", err)
	}
	if err := use(slot.SnapshotName); err != nil {
		return err
	}
	_, err = pglogrepl.IdentifySystem(ctx, s.conn) // Any command ends the export.
	return errors.Join(err, s.Origin.Scan(slot.ConsistentPoint))
}

// UseCopy makes the stream read a temporary copy of its slot. The original may be in use.
func (s *Stream) UseCopy(ctx context.Context) error {
	original := s.Slot
	s.Slot = temporarySlot()
	err := s.conn.Exec(ctx, fmt.Sprintf("SELECT pg_copy_logical_replication_slot(%s, %s, true)", sqllex.QuoteString(original), sqllex.QuoteString(s.Slot))).Close()
	if err != nil {
		return fmt.Errorf("copying the replication slot %s: %w", original, err)
	}
	return nil
}

// EnableFailover lets standbys synchronize the slot. It does nothing before PostgreSQL 17.
func (s *Stream) EnableFailover(ctx context.Context) error {
	if s.version < 17_00_00 {
		return nil
	}
	return s.conn.Exec(ctx, "ALTER_REPLICATION_SLOT "+s.Slot+" (FAILOVER true)").Close()
}

// Start asks for the transactions whose commit records begin at a position or later.
// The socket closes when ctx ends, whatever the caller is doing then.
// Names and values arrive in the database's encoding, for a Charset to convert.
func (s *Stream) Start(ctx context.Context, publication string, from pglogrepl.LSN) error {
	// The query's text is converted when it arrives, and its result no longer is.
	results, err := s.conn.Exec(ctx, "SET client_encoding = 'SQL_ASCII'; SELECT "+sqllex.QuoteString(publication)).ReadAll()
	if err != nil {
		return fmt.Errorf("reading the slot %s: %w", s.Slot, err)
	}
	publication = string(results[1].Rows[0][0])
	arguments := []string{"proto_version '1'", "publication_names " + sqllex.QuoteString(sqllex.QuoteName(publication))}
	if s.version >= 14_00_00 {
		arguments = append(arguments, "messages 'true'")
	}
	if err := pglogrepl.StartReplication(ctx, s.conn, s.Slot, from, pglogrepl.StartReplicationOptions{PluginArgs: arguments}); err != nil {
		return fmt.Errorf("reading the slot %s: %w", s.Slot, err)
	}
	ctx, s.stop = context.WithCancel(ctx)
	socket := s.conn.Conn()
	s.reporter.Go(func() {
		// pgconn's writer cannot run concurrently with its reader. A failed write also fails the next read.
		for ended := false; !ended; ended = Sleep(ctx, statusInterval) != nil {
			_, _ = socket.Write(s.status())
		}
		last, _ := (&pgproto3.Terminate{}).Encode(s.status())
		_, _ = socket.Write(last)
		_ = socket.Close()
	})
	return nil
}

// status encodes a standby status update that asks for a reply.
func (s *Stream) status() []byte {
	position, epoch := s.confirmed.Load(), time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	data := []byte{pglogrepl.StandbyStatusUpdateByteID}
	for _, field := range []uint64{position, position, position, uint64(time.Since(epoch).Microseconds())} {
		data = binary.BigEndian.AppendUint64(data, field)
	}
	message, _ := (&pgproto3.CopyData{Data: append(data, 1)}).Encode(nil) // it fails only for a huge message
	return message
}

// Confirm lets the server discard the WAL before a position.
func (s *Stream) Confirm(position pglogrepl.LSN) { s.confirmed.Store(uint64(position)) }

// WaitAtMost sets the deadline of the following calls of Next.
func (s *Stream) WaitAtMost(d time.Duration) {
	s.wait = d
	_ = s.conn.Conn().SetReadDeadline(time.Now().Add(d)) // Next reports a closed socket.
}

// Keepalive says that the server has sent all transactions before a position, unless it is in the middle of one.
type Keepalive pglogrepl.LSN

// Type implements pglogrepl.Message.
func (Keepalive) Type() pglogrepl.MessageType { return pglogrepl.PrimaryKeepaliveMessageByteID }

// Next returns a message of pgoutput or a Keepalive. The bytes in it are valid until the next call.
func (s *Stream) Next() (pglogrepl.Message, error) {
	for {
		// A context that cannot be cancelled avoids a watcher for each message.
		message, err := s.conn.ReceiveMessage(context.Background())
		if err != nil && pgconn.Timeout(err) {
			s.silence += s.wait
			if s.silence > 2*responseTimeout {
				return nil, fmt.Errorf("PostgreSQL has sent nothing for %s", s.silence)
			}
			return nil, ErrDeadline
		}
		if err != nil {
			return nil, fmt.Errorf("reading PostgreSQL's stream: %w", err)
		}
		s.silence = 0
		switch message := message.(type) {
		case *pgproto3.CopyData:
			return parse(message.Data)
		case *pgproto3.ErrorResponse:
			message.Message = strings.ToValidUTF8(message.Message, "?")
			return nil, fmt.Errorf("reading the slot %s: %w", s.Slot, pgconn.ErrorResponseToPgError(message))
		case *pgproto3.CopyDone, *pgproto3.CommandComplete:
			return nil, fmt.Errorf("PostgreSQL has ended the stream: %w", io.EOF)
		}
	}
}

func parse(data []byte) (pglogrepl.Message, error) {
	if len(data) > 0 && data[0] == pglogrepl.PrimaryKeepaliveMessageByteID {
		keepalive, err := pglogrepl.ParsePrimaryKeepaliveMessage(data[1:])
		return Keepalive(keepalive.ServerWALEnd), err
	}
	if len(data) > 0 && data[0] == pglogrepl.XLogDataByteID {
		if wal, err := pglogrepl.ParseXLogData(data[1:]); err == nil && len(wal.WALData) > 0 {
			if message, err := pglogrepl.Parse(wal.WALData); err == nil {
				return message, nil
			}
		}
	}
	return nil, sqlstate.New(sqlstate.ProtocolViolation, "PostgreSQL has sent a malformed replication message")
}
