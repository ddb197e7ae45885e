package interleave

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/internal/cli/client"
)

// Database is a server that runs one schedule at a time. Nobody else may wait for locks in a Skein, because its
// waiting transactions are only counted.
type Database struct {
	// Rewrite changes each statement before it is sent, for example to give a new table several tablets. It may be nil.
	Rewrite func(sql string) string
	// Flight is a client of the first gateway, or nil. Session 3 uses it for changes outside transactions.
	Flight *client.Client

	urls      []string
	postgres  bool
	observers []*pgconn.PgConn                // one for each URL
	sessions  [MaxSessions + 1]*pgconn.PgConn // by number
	schemas   map[string]string               // the schemas that can be used again, by their definitions
	created   int                             // counts the schemas
	prefix    string                          // of their names
	schema    string                          // the current one
}

// Open connects to a PostgreSQL, or to the gateways of a Skein. The sessions alternate between those.
func Open(ctx context.Context, urls ...string) (*Database, error) {
	d := &Database{urls: urls}
	if err := d.connect(ctx); err != nil {
		return nil, err
	}
	d.prefix = fmt.Sprintf("interleave_%d_", d.observers[0].PID())
	return d, nil
}

func (d *Database) connect(ctx context.Context) error {
	d.schemas, d.schema, d.observers = map[string]string{}, "", nil
	for _, url := range d.urls {
		conn, err := pgconn.Connect(ctx, url)
		if err != nil {
			return err
		}
		d.observers = append(d.observers, conn)
	}
	skein, err := d.ask(ctx, "SELECT 1 WHERE version() LIKE '%Skein%'")
	d.postgres = len(skein) == 0
	for i := 1; i <= MaxSessions && err == nil; i++ {
		d.sessions[i], err = pgconn.Connect(ctx, d.urls[(i-1)%len(d.urls)])
		if err == nil && d.postgres {
			err = d.sessions[i].Exec(ctx, "SET deadlock_timeout = '10ms'").Close()
		}
	}
	return err
}

// Close ends the connections.
func (d *Database) Close() {
	for _, conn := range append(d.sessions[:], d.observers...) {
		if conn != nil {
			_ = conn.Close(context.Background()) // The server may be gone.
		}
	}
}

func (d *Database) rewritten(sql string) string {
	if d.Rewrite == nil {
		return sql
	}
	return d.Rewrite(sql)
}

// ask runs a statement beside the sessions. It must succeed.
func (d *Database) ask(ctx context.Context, sql string) ([]string, error) {
	got := execute(ctx, d.observers[0], d.rewritten(sql), false)
	if got.err != nil {
		return nil, fmt.Errorf("%s: %w", sql, got.err)
	}
	return got.rows, nil
}

var createdTable = regexp.MustCompile(`^CREATE TABLE (\w+)`)

func tablesOf(setup []string) (tables []string) {
	for _, sql := range setup {
		if m := createdTable.FindStringSubmatch(sql); m != nil {
			tables = append(tables, m[1])
		}
	}
	return tables
}

// prepare runs the setup of a schedule. New tables are expensive, so it refills those of an earlier schedule if
// that has left their definitions alone.
func (d *Database) prepare(ctx context.Context, s Schedule) error {
	var script []string
	if d.schema != "" && !d.isReusable(d.schema) {
		script = append(script, "DROP SCHEMA "+d.schema+" CASCADE")
	}
	definitions := slices.DeleteFunc(slices.Clone(s.Setup), changesRows.MatchString)
	key := strings.Join(definitions, ";")
	schema, exists := d.schemas[key]
	if !exists {
		d.created++
		schema = fmt.Sprint(d.prefix, d.created)
		script = append(script, "CREATE SCHEMA "+schema)
	}
	moves := schema != d.schema
	if moves {
		script = append(script, "SET search_path = "+schema)
	}
	d.schema, d.schemas[key] = schema, schema
	if s.has(definition) {
		delete(d.schemas, key)
	}
	if exists {
		for _, table := range slices.Backward(tablesOf(s.Setup)) {
			script = append(script, "DELETE FROM "+table)
		}
		script = append(script, s.Setup[len(definitions):]...)
	} else {
		script = append(script, s.Setup...)
	}
	for _, sql := range script {
		if _, err := d.ask(ctx, sql); err != nil {
			return err
		}
	}
	if moves {
		return d.inAllSessions(ctx, "SET search_path = "+schema)
	}
	return nil
}

func (d *Database) inAllSessions(ctx context.Context, sql string) (err error) {
	if d.Flight != nil {
		_, err = d.Flight.Exec(ctx, sql)
	}
	for _, conn := range d.sessions[1:] {
		err = errors.Join(err, conn.Exec(ctx, sql).Close())
	}
	return err
}

func (d *Database) isReusable(schema string) bool {
	for _, kept := range d.schemas {
		if kept == schema {
			return true
		}
	}
	return false
}

// contents returns the rows of all tables after a schedule.
func (d *Database) contents(ctx context.Context, s Schedule) (_ string, err error) {
	tables := tablesOf(s.Setup)
	if s.has(definition) {
		if tables, err = d.ask(ctx, "SELECT tablename FROM pg_tables WHERE schemaname = '"+d.schema+"' ORDER BY 1"); err != nil {
			return "", err
		}
	}
	for i, table := range tables {
		rows, err := d.ask(ctx, "SELECT * FROM "+table)
		if err != nil {
			return "", err
		}
		slices.Sort(rows)
		tables[i] = fmt.Sprint(table, rows)
	}
	return strings.Join(tables, " "), nil
}

// allWait reports whether the statements of some sessions all wait for locks. No other session may run a statement.
func (d *Database) allWait(ctx context.Context, sessions []int) (bool, error) {
	if !d.postgres {
		waiting := 0
		for _, conn := range d.observers {
			got := execute(ctx, conn, "SELECT 1 FROM skein.transactions WHERE state = 'waiting'", false)
			if waiting += len(got.rows); got.err != nil {
				return false, got.err
			}
		}
		return waiting >= len(sessions), nil
	}
	var pids []string
	for _, session := range sessions {
		pids = append(pids, fmt.Sprint(d.sessions[session].PID()))
	}
	rows, err := d.ask(ctx, "SELECT p, array_to_string(pg_blocking_pids(p) || 0, ',') FROM unnest(ARRAY["+strings.Join(pids, ",")+"]) p")
	// A wait lasts only if it leads to idle sessions. PostgreSQL is about to break a cycle.
	for range sessions {
		for _, row := range rows {
			running := strings.Split(row, ",")
			if running[1] != "0" && !slices.ContainsFunc(running[1:], func(pid string) bool { return slices.Contains(pids, pid) }) {
				pids = slices.DeleteFunc(pids, func(pid string) bool { return pid == running[0] })
			}
		}
	}
	return len(pids) == 0, err
}

// outcome is the answer to the last statement of a request.
type outcome struct {
	tag  string
	rows []string
	code string // the SQLSTATE of err, or "" if the server has not sent it
	err  error
}

// String leaves out the error's message, which differs between servers.
func (o outcome) String() string {
	switch {
	case o.err != nil:
		return "error " + o.code
	case len(o.rows) > 0:
		return fmt.Sprint(o.tag, " ", o.rows)
	}
	return o.tag
}

func (o outcome) withMessage() string {
	if o.err != nil {
		return o.err.Error()
	}
	return o.String()
}

// execute runs a request as a simple or an extended query. It sorts the rows, unless the request orders them.
func execute(ctx context.Context, conn *pgconn.PgConn, sql string, extended bool) (o outcome) {
	var results []*pgconn.Result
	if extended && !strings.Contains(sql, ";") {
		results = append(results, conn.ExecParams(ctx, sql, nil, nil, nil, nil).Read())
		o.err = results[0].Err
	} else {
		results, o.err = conn.Exec(ctx, sql).ReadAll()
	}
	if sent := (*pgconn.PgError)(nil); errors.As(o.err, &sent) {
		o.code = sent.Code
	}
	if o.err != nil || len(results) == 0 {
		return o
	}
	last := results[len(results)-1]
	o.tag = last.CommandTag.String()
	for _, row := range last.Rows {
		values := make([]string, len(row))
		for i, value := range row {
			values[i] = string(value)
			if value == nil {
				values[i] = "NULL"
			}
		}
		o.rows = append(o.rows, strings.Join(values, ","))
	}
	if !strings.Contains(sql, "ORDER BY") {
		slices.Sort(o.rows)
	}
	return o
}
