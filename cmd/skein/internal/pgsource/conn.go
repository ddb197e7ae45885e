package pgsource

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

const (
	oldestVersion = 13_00_00
	// responseTimeout is how long the server may leave a request unanswered.
	responseTimeout = time.Minute
	// lockTimeout is how long a read retries while its table is locked.
	lockTimeout = 5 * time.Second
)

// settings fix the text forms of values, and override the role's defaults. The server ends the session of an
// unreachable client within a minute, and an idle transaction within 1.5 s. Plans are cached, so they must use indexes
// even while the catalog is small.
const settings = `SELECT pg_catalog.set_config(name, value, false) FROM (VALUES
	('search_path', 'pg_catalog'), ('DateStyle', 'ISO, MDY'), ('IntervalStyle', 'postgres'), ('TimeZone', 'UTC'),
	('extra_float_digits', '3'), ('bytea_output', 'hex'), ('standard_conforming_strings', 'on'), ('array_nulls', 'on'),
	('quote_all_identifiers', 'off'), ('row_security', 'off'), ('jit', 'off'), ('default_transaction_read_only', 'off'),
	('default_transaction_isolation', 'read committed'), ('statement_timeout', '0'), ('lock_timeout', '0'),
	('transaction_timeout', '0'), ('idle_session_timeout', '0'), ('idle_in_transaction_session_timeout', '1500'),
	('synchronous_commit', 'local'), ('max_parallel_workers_per_gather', '0'), ('work_mem', '16MB'), ('enable_tidscan', 'on'),
	('plan_cache_mode', 'force_generic_plan'), ('enable_seqscan', 'off'),
	('wal_sender_timeout', '1min'), ('tcp_keepalives_idle', '30'), ('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3')
	) s (name, value) JOIN pg_catalog.pg_settings USING (name)`

// Conn is an ordinary connection. It is safe for concurrent use. A cancelled call closes it.
type Conn struct {
	Version  int    // server_version_num
	Encoding string // server_encoding

	mu       sync.Mutex
	conn     *pgx.Conn
	snapshot string // the exported snapshot that reads of tables use, or ""
}

// Open connects to PostgreSQL.
func Open(ctx context.Context, config *pgx.ConnConfig) (*Conn, error) {
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connecting to PostgreSQL: %w", err)
	}
	c := &Conn{conn: conn}
	if err = c.Exec(ctx, settings); err == nil {
		err = c.Scan(ctx, "SELECT current_setting('server_version_num')::int, current_setting('server_encoding')", nil, &c.Version, &c.Encoding)
	}
	if err == nil && c.Version < oldestVersion {
		err = sqlstate.New(sqlstate.FeatureNotSupported, "a source older than PostgreSQL 13 is not supported")
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Close may be called more than once.
func (c *Conn) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	disconnect(c.conn.PgConn())
}

func disconnect(conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // it closes the socket in any case
	select {
	case <-conn.CleanupDone(): // An interrupted statement has been cancelled in the server.
	case <-ctx.Done():
	}
}

func (c *Conn) use(ctx context.Context, f func(context.Context) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	return f(ctx)
}

// Exec runs one statement, or several without arguments as one transaction.
func (c *Conn) Exec(ctx context.Context, sql string, args ...any) error {
	return c.use(ctx, func(ctx context.Context) error {
		_, err := c.conn.Exec(ctx, sql, args...)
		return err
	})
}

// Scan reads the first row of a query.
func (c *Conn) Scan(ctx context.Context, sql string, args []any, into ...any) error {
	return c.use(ctx, func(ctx context.Context) error { return c.conn.QueryRow(ctx, sql, args...).Scan(into...) })
}

// Value returns the one value of a query.
func Value[T any](ctx context.Context, c *Conn, sql string, args ...any) (value T, _ error) {
	err := c.Scan(ctx, sql, args, &value)
	return value, err
}

// Values returns the one column of a query. JSON is decoded into T.
func Values[T any](ctx context.Context, c *Conn, sql string, args ...any) (values []T, _ error) {
	err := c.use(ctx, func(ctx context.Context) (err error) {
		rows, _ := c.conn.Query(ctx, sql, args...) // CollectRows returns the error
		values, err = pgx.CollectRows(rows, pgx.RowTo[T])
		return err
	})
	return values, err
}

// Watch runs f, and cancels it within a second if the connection is lost. It then returns the connection's error. This
// matters because a server that shuts down closes ordinary connections first, and then waits for replication streams.
func (c *Conn) Watch(ctx context.Context, f func(context.Context) error) error {
	return monitor(ctx, time.Second, f, func() error {
		if err := c.use(ctx, c.conn.Ping); err != nil {
			return fmt.Errorf("the connection to PostgreSQL has ended: %w", err)
		}
		return nil
	})
}

// monitor runs f, and repeats a check meanwhile. A failed check cancels f, and replaces its error.
func monitor(ctx context.Context, interval time.Duration, f func(context.Context) error, check func() error) error {
	ctx, cancel := context.WithCancel(ctx)
	var checker sync.WaitGroup
	var failed error
	checker.Go(func() {
		for failed == nil && Sleep(ctx, interval) == nil {
			failed = check()
		}
		cancel()
	})
	err := f(ctx)
	cancel()
	checker.Wait()
	if err != nil && failed != nil {
		return failed
	}
	return err
}

// Sleep returns early, with an error, if ctx ends.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Code returns the SQLSTATE of an error from PostgreSQL, or "".
func Code(err error) sqlstate.Code {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return sqlstate.Code(e.Code)
	}
	return ""
}

// Locked reports whether a statement has failed because another session holds a lock.
func Locked(err error) bool { return Code(err) == sqlstate.LockNotAvailable }

// TimedOut reports whether a Lookup has taken too long.
func TimedOut(err error) bool { return Code(err) == sqlstate.QueryCanceled }

// Statement is SQL with parameters in text form.
type Statement struct {
	SQL        string
	Parameters [][]byte
}

// transact sends the start of a read-only transaction and its statements at once, and returns their results in text form.
// It tries again for lockTimeout while a table is locked.
func (c *Conn) transact(ctx context.Context, statements ...Statement) (results []*pgconn.Result, _ error) {
	start := []Statement{{SQL: "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"}, {SQL: "SET LOCAL lock_timeout = 1"}}
	if c.snapshot != "" {
		start = append(start, Statement{SQL: "SET TRANSACTION SNAPSHOT " + sqllex.QuoteString(c.snapshot)})
	}
	for began, pause := time.Now(), 20*time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := c.use(ctx, func(ctx context.Context) (err error) {
			batch := &pgconn.Batch{}
			for _, s := range append(start, statements...) {
				batch.ExecParams(s.SQL, s.Parameters, nil, nil, nil)
			}
			if results, err = readResults(c.conn.PgConn().ExecBatch(ctx, batch)); err != nil {
				_, _ = c.conn.Exec(ctx, "ROLLBACK") // it fails only with the connection
			}
			return err
		})
		if err == nil {
			return results[len(start):], nil
		}
		if !Locked(err) || time.Since(began) > lockTimeout || Sleep(ctx, pause) != nil {
			return nil, err
		}
	}
}

// readResults is ReadAll, but also describes the columns of a result without rows.
func readResults(r *pgconn.MultiResultReader) (results []*pgconn.Result, _ error) {
	for r.NextResult() {
		fields := append([]pgconn.FieldDescription(nil), r.ResultReader().FieldDescriptions()...)
		result := r.ResultReader().Read()
		result.FieldDescriptions = fields
		results = append(results, result)
	}
	return results, r.Close()
}

// Lookup runs statements that lock tables, for at most a second each. It returns the rows of the last one in text form.
func (c *Conn) Lookup(ctx context.Context, statements ...Statement) ([][][]byte, error) {
	all := append([]Statement{{SQL: "SET LOCAL statement_timeout = '1s'"}}, statements...)
	results, err := c.transact(ctx, append(all, Statement{SQL: "COMMIT"})...)
	if err != nil {
		return nil, err
	}
	return results[len(statements)].Rows, nil
}
