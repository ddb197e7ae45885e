package pgsource

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

const (
	// A snapshot ends once another session has waited for it at yieldChecks consecutive checks.
	checkInterval = 200 * time.Millisecond
	yieldChecks   = 3
)

// ErrYielded means that a snapshot was released early because it blocked another session. The caller can retry with a
// new one.
var ErrYielded = errors.New("the snapshot was released, so that PostgreSQL's other sessions do not wait for it")

// Snapshot is one consistent state of the database. Its own connection must read only the catalog, because it holds its
// locks until the end.
type Snapshot struct {
	*Conn
	config *pgx.ConnConfig
	name   string
	waited int // the consecutive checks that found a waiting session

	readersMu sync.Mutex
	readers   []*Conn
}

// WithSnapshot runs f with a snapshot. If stream is not nil, it gets a temporary slot with exactly the transactions
// after the snapshot. Creating that slot waits for the open transactions that have written.
func WithSnapshot(ctx context.Context, config *pgx.ConnConfig, stream *Stream, f func(context.Context, *Snapshot) error) error {
	conn, err := Open(ctx, config)
	if err != nil {
		return err
	}
	s := &Snapshot{Conn: conn, config: config}
	defer func() {
		s.Close()
		for _, r := range s.readers {
			r.Close()
		}
	}()
	const begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"
	if stream == nil {
		err = s.Exec(ctx, begin)
	} else {
		err = stream.createSlot(ctx, func(name string) error {
			return s.Exec(ctx, begin+"; SET TRANSACTION SNAPSHOT "+sqllex.QuoteString(name))
		})
	}
	if err == nil {
		s.name, err = Value[string](ctx, conn, "SELECT pg_export_snapshot()")
	}
	if err == nil {
		err = monitor(ctx, checkInterval, func(ctx context.Context) error { return f(ctx, s) }, func() error { return s.check(ctx) })
	}
	if SnapshotEnded(err) {
		return fmt.Errorf("%w (%v)", ErrYielded, err)
	}
	return err
}

// SnapshotEnded reports whether a read has failed because its snapshot no longer exists. The codes differ between versions.
func SnapshotEnded(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (Code(e) == sqlstate.IdleTransaction || e.Routine == "ImportSnapshot" || e.Routine == "SetTransactionSnapshot")
}

// check ends the snapshot's sessions if others wait for them. CREATE INDEX CONCURRENTLY waits for all older snapshots.
func (s *Snapshot) check(ctx context.Context) error {
	s.readersMu.Lock()
	readers := make([]uint32, len(s.readers))
	for i, r := range s.readers {
		readers[i] = r.conn.PgConn().PID()
	}
	s.readersMu.Unlock()
	waiting, err := Value[bool](ctx, s.Conn, `SELECT EXISTS (SELECT FROM pg_locks WHERE CASE WHEN NOT granted AND locktype IN ('relation', 'virtualxid')
		THEN pg_blocking_pids(pid) && ($1::int[] || pg_backend_pid()) END)`, readers)
	s.waited++
	if !waiting {
		s.waited = 0
	}
	if s.waited < yieldChecks {
		return err
	}
	// A backend that is blocked in a write ignores a cancel request. Closing its socket follows in any case.
	_ = s.Exec(ctx, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = ANY ($1::int[]) AND application_name = current_setting('application_name')`, readers)
	s.Close()
	return ErrYielded
}

// Readers returns n connections whose Lookup and Read see the snapshot. Later calls return the same ones. They close with the snapshot.
// One goroutine calls it.
func (s *Snapshot) Readers(ctx context.Context, n int) ([]*Conn, error) {
	s.readersMu.Lock()
	s.readers = slices.DeleteFunc(s.readers, func(r *Conn) bool { return r.conn.IsClosed() })
	s.readersMu.Unlock()
	for len(s.readers) < n {
		r, err := Open(ctx, s.config)
		if err != nil {
			return nil, err
		}
		r.snapshot = s.name
		s.readersMu.Lock()
		s.readers = append(s.readers, r)
		s.readersMu.Unlock()
	}
	return s.readers[:n], nil
}
