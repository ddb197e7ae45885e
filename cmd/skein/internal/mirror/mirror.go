package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/cmd/skein/internal/ops"
	"skein/cmd/skein/internal/pgsource"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// mirror is what the goroutines of one command share.
type mirror struct {
	Options
	config  *pgx.ConnConfig
	metrics *metrics

	enums  sync.Mutex // held while enum types are changed
	logs   sync.Mutex
	warned map[string]bool
}

// session holds one goroutine's connections to PostgreSQL and Skein.
type session struct {
	*mirror
	source    *source
	target    *store
	largeRows map[uint32]largeRows // by the OID of the table
}

func newMirror(o Options) (*mirror, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	config, err := pgsource.ParseURL(o.URL)
	if err == nil && config.ValidateConnect == nil && !o.Once {
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	return &mirror{Options: o, config: config, metrics: newMetrics(o.Name), warned: map[string]bool{}}, err
}

// connect runs f with new connections. Its context ends with the connection to PostgreSQL.
func (m *mirror) connect(ctx context.Context, f func(context.Context, *session) error) error {
	conn, err := pgsource.Open(ctx, m.config)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Watch(ctx, func(ctx context.Context) error {
		target, err := openTarget(ctx, &m.Options, "")
		if err != nil {
			return err
		}
		defer target.close()
		source := &source{Conn: conn, charset: pgsource.NewCharset(conn), slot: "skein_mirror_" + m.Name, expressions: !target.finalized, bounds: target.format >= 3}
		return f(ctx, &session{m, source, &store{target: target}, map[uint32]largeRows{}})
	})
}

// own acquires the lock that excludes the mirror's other processes, and reloads the state.
func (s *session) own(ctx context.Context) error {
	if err := s.source.lock(ctx); err != nil {
		return err
	}
	return s.target.reload(ctx)
}

// usePublication chooses the publication of a selection, and describes it and the slot.
func (s *session) usePublication(ctx context.Context, of selection) (objects, error) {
	s.source.publication = of.Publication
	if !of.Once {
		s.source.publication = cmp.Or(of.Publication, s.source.slot)
	}
	found, err := s.source.objects(ctx)
	s.source.sendsGenerated = found.generated || !found.publication && s.source.Version >= 18_00_00 && s.target.finalized
	return found, err
}

// Run copies the tables unless an earlier run has, and follows them until ctx ends.
func Run(ctx context.Context, o Options) error {
	m, err := newMirror(o)
	if err != nil {
		return err
	}
	c := &coordinator{recopy: o.Recopy, retries: map[string]retry{}, repairs: newRepairWatch(), refused: map[client.Table]error{}}
	c.want, err = m.selection()
	if err != nil {
		return err
	}
	if o.Metrics != "" {
		_, stop, err := ops.ServeMetrics(o.Metrics, m.metrics.registry)
		if err != nil {
			return err
		}
		defer stop()
	}
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval, pauses.MaxInterval = 50*time.Millisecond, 3*time.Second
	for {
		err := m.connect(ctx, c.run)
		if err == nil {
			return nil
		}
		if c.failing.IsZero() {
			c.failing = time.Now()
			pauses.Reset()
		}
		if ctx.Err() == nil {
			// A planned restart is not a failure, so it also happens with --retry 0.
			planned := errors.Is(err, errRestart) && time.Since(c.failing) < time.Minute
			if !planned && (!retryable(err, c.session != nil) || time.Since(c.failing) >= o.Retry) {
				return err
			}
			m.logf("retrying: %v", err)
		}
		if pgsource.Sleep(ctx, pauses.NextBackOff()) != nil {
			if c.streaming {
				return nil
			}
			return ctx.Err()
		}
	}
}

// retryable is like transient, but until both servers have been reached, an unclassified error counts as a wrong
// option.
func retryable(err error, reached bool) bool {
	if reached {
		// The holder of the lock may be this process's previous connection.
		return transient(err) || sqlstate.CodeOf(err) == sqlstate.ObjectInUse
	}
	_, network := errors.AsType[*net.OpError](err)
	_, skein := errors.AsType[*sqlstate.Error](err)
	return transient(err) && (network || skein || client.MayRepeat(err) || pgsource.Code(err) != "" || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF))
}

// primaryAmongSeveral accepts a standby if the URL names no other host, because --once can copy from one.
func (m *mirror) primaryAmongSeveral() {
	for _, other := range m.config.Fallbacks {
		if other.Host != m.config.Host || other.Port != m.config.Port {
			return
		}
	}
	m.config.ValidateConnect = nil
}

func (m *mirror) unknown() error {
	return sqlstate.New(sqlstate.UndefinedObject, "there is no mirror %s", m.Name).WithHint("Give the --name and --schema of the mirror.")
}

func (m *mirror) logf(format string, args ...any) {
	m.logs.Lock()
	defer m.logs.Unlock()
	m.Log(fmt.Sprintf(format, args...))
}

// maxWarnings bounds the warnings that are kept for deduplication. Beyond it, a warning can repeat.
const maxWarnings = 10_000

// warnf logs a warning once.
func (m *mirror) warnf(format string, args ...any) {
	m.logs.Lock()
	defer m.logs.Unlock()
	if len(m.warned) >= maxWarnings {
		clear(m.warned)
	}
	if line := "warning: " + fmt.Sprintf(format, args...); !m.warned[line] {
		m.warned[line] = true
		m.Log(line)
	}
}

// setState changes an entry's state. When a table stops following, AsOf and Complete record how current its rows are.
func (s *session) setState(e *entry, state tableState, detail string) {
	if e.State == following {
		e.AsOf, e.Complete = s.target.state.current, s.target.state.Complete
	}
	e.State, e.Detail, e.Retained = state, detail, nil
}

// suspend stops following a table. It schedules a new copy if that can help, and otherwise marks the table as failed.
func (s *session) suspend(e *entry, err error) {
	if isOutdated(err) || postponed(err) {
		rows := e.Retained
		partial, ok := errors.AsType[partialError](err)
		if ok && e.State == following && s.source.bounds && e.Table.Kind == "p" {
			rows = &retained{Position: s.target.state.position}
		}
		if s.setState(e, copying, err.Error()); rows == nil || !ok && !postponed(err) {
			s.logf("%s needs a new copy: %v", e, err)
			return
		}
		s.logf("%s needs a new copy of some partitions: %v", e, err)
		e.Retained = &retained{rows.Position, slices.Concat(rows.Truncated, partial.truncated)}
		return
	}
	s.logf("%s has failed, and stays as it is in Skein: %v", e, err)
	s.setState(e, failed, err.Error())
}

// recover handles errReplay and tableErrors: it rolls back, reloads the state, and suspends the failed tables. It
// returns any other error. The reload overwrites the state, so callers must not keep pointers to its entries.
func (s *session) recover(ctx context.Context, err error) error {
	tables, _ := errors.AsType[tableErrors](err)
	if ctx.Err() != nil || tables == nil && !errors.Is(err, errReplay) {
		return cmp.Or(ctx.Err(), err)
	}
	id := s.target.state.ID
	if err := s.target.reload(ctx); err != nil {
		return err
	}
	if s.target.state.ID != id {
		return fmt.Errorf("another session has changed the mirror's row in %s: %w", s.target.stateTableName(), errRestart)
	}
	if tables == nil {
		return nil
	}
	for _, e := range s.target.state.entries {
		if err := tables[e.ID]; err != nil {
			if !s.target.finalized && !isOutdated(err) {
				return err // State format 1 has no failed tables.
			}
			s.suspend(e, err)
		}
	}
	return s.target.save(ctx)
}
