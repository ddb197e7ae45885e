package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// timeout bounds short waits, and the steps that clean up after a failure.
const timeout = 5 * time.Second

// source is a connection to PostgreSQL, with the names of the mirror's objects there.
type source struct {
	*pgsource.Conn
	charset     *pgsource.Charset
	slot        string // also the name of the mirror's own publication
	publication string
	// sendsGenerated means that the publication has, or will have, publish_generated_columns.
	sendsGenerated bool
	// expressions means that descriptions need the text of generated columns, for state format 1.
	expressions bool
	// bounds means that descriptions have the bounds of partitions, which a partial copy needs. It needs state format 3.
	bounds bool
}

// on returns the same source on another connection.
func (s *source) on(conn *pgsource.Conn) *source {
	other := *s
	other.Conn = conn
	return &other
}

// lock excludes other processes with the same mirror name until the connection closes.
func (s *source) lock(ctx context.Context) error {
	err := s.Exec(ctx, "SET LOCAL lock_timeout = '3s'; SELECT pg_advisory_lock(hashtextextended("+sqllex.QuoteString(s.slot)+", 0))")
	if pgsource.Locked(err) {
		return sqlstate.New(sqlstate.ObjectInUse, "another process is running %s on this database", s.slot).WithHint("Stop it, or choose another --name.")
	}
	return err
}

// checkSettings fails unless the server can be followed without harm.
func (s *source) checkSettings(ctx context.Context) error {
	var level, standbys, name string
	err := s.Scan(ctx, "SELECT current_setting('wal_level'), current_setting('synchronous_standby_names'), current_setting('application_name')", nil, &level, &standbys, &name)
	if err != nil {
		return err
	}
	if level != "logical" {
		return sqlstate.New(sqlstate.ObjectNotInState, "PostgreSQL has wal_level = %s", level).WithHint("Set wal_level = logical and restart it, or only copy with --once.")
	}
	for standby := range strings.FieldsFuncSeq(standbys, func(r rune) bool { return strings.ContainsRune("(),", r) }) {
		if standby = strings.Trim(standby, ` "`); standby == "*" || strings.EqualFold(standby, name) {
			return sqlstate.New(sqlstate.ObjectNotInState, "synchronous_standby_names matches %q, so PostgreSQL's commits would wait for the mirror", name).
				WithHint("List the standbys by name.")
		}
	}
	return nil
}

// objects describes the mirror's slot and publication.
type objects struct {
	slot, lost  bool
	foreignSlot bool // in another database
	confirmed   pglogrepl.LSN
	publication bool
	complete    bool   // it publishes all operations
	generated   bool   // it publishes stored generated columns
	owner       string // the id of the mirror that has created the publication
	revision    string // begins with the publication's OID, and changes with every ALTER PUBLICATION
}

func (s *source) objects(ctx context.Context) (o objects, _ error) {
	err := s.Scan(ctx, `
		SELECT (s.database = current_database()) IS TRUE, (s.wal_status = 'lost') IS TRUE,
			s.slot_name IS NOT NULL AND s.database IS DISTINCT FROM current_database(), coalesce(s.confirmed_flush_lsn, '0/0')::text,
			p.oid IS NOT NULL, (pubinsert AND pubupdate AND pubdelete AND pubtruncate) IS TRUE, (to_json(p) ->> 'pubgencols' = 's') IS TRUE,
			coalesce(obj_description(p.oid, 'pg_publication'), ''),
			concat_ws(' ', p.oid, p.xmin, (SELECT md5(string_agg(r.oid::text, ' ' ORDER BY r.oid)) FROM pg_publication_rel r WHERE r.prpubid = p.oid))
		FROM (SELECT) n LEFT JOIN pg_replication_slots s ON s.slot_name = $1 LEFT JOIN pg_publication p ON p.pubname = $2`,
		[]any{s.slot, s.publication}, &o.slot, &o.lost, &o.foreignSlot, &o.confirmed, &o.publication, &o.complete, &o.generated, &o.owner, &o.revision)
	return o, err
}

// errTimeout means that a condition has not become true in time.
var errTimeout = errors.New("PostgreSQL is not ready")

// await polls a condition until it holds, or fails with errTimeout.
func await(ctx context.Context, condition func() (bool, error)) error {
	for began, pause := time.Now(), time.Millisecond; time.Since(began) < timeout; pause = min(2*pause, 50*time.Millisecond) {
		if holds, err := condition(); err != nil || holds {
			return err
		}
		if err := pgsource.Sleep(ctx, pause); err != nil {
			return err
		}
	}
	return errTimeout
}

// awaitRelease waits for the walsender of a closed connection to release the slot.
func (s *source) awaitRelease(ctx context.Context) error {
	err := await(ctx, func() (bool, error) {
		return pgsource.Value[bool](ctx, s.Conn, "SELECT NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1 AND active)", s.slot)
	})
	if errors.Is(err, errTimeout) {
		return nil // The next use of the slot fails with an error that names its holder.
	}
	return err
}

// awaitVisible waits until queries see some transactions of the stream.
func (s *source) awaitVisible(ctx context.Context, xids []uint32) (now pgsource.Visibility, _ error) {
	err := await(ctx, func() (_ bool, err error) {
		now, err = s.Visibility(ctx)
		return !slices.ContainsFunc(xids, func(xid uint32) bool { return !now.Sees(xid) }), err
	})
	if errors.Is(err, errTimeout) {
		err = fmt.Errorf("a commit in PostgreSQL is not visible yet, and may wait for a synchronous standby: %w", errRestart)
	}
	return now, err
}

func (s *source) freeSlots(ctx context.Context) (int, error) {
	return pgsource.Value[int](ctx, s.Conn, "SELECT current_setting('max_replication_slots')::int - count(*) FROM pg_replication_slots")
}

func (s *source) dropSlot(ctx context.Context) error {
	err := s.awaitRelease(ctx)
	if err == nil {
		err = s.Exec(ctx, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database()", s.slot)
	}
	if err != nil {
		return fmt.Errorf("removing the slot %s: %w", s.slot, err)
	}
	return nil
}

// replaceSlot gives the mirror's slot the position of a temporary one.
func (s *source) replaceSlot(ctx context.Context, temporary string) error {
	if err := s.dropSlot(ctx); err != nil {
		return err
	}
	if err := s.Exec(ctx, "SELECT pg_copy_logical_replication_slot($1, $2, false)", temporary, s.slot); err != nil {
		return fmt.Errorf("creating the replication slot: %w", err)
	}
	return nil
}
