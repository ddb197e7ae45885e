package mirror

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// idleTimeout bounds how long the transaction of a killed mirror delays its successor.
const idleTimeout = 10 * time.Second

// target is a session in Skein.
type target struct {
	*client.Client
	options *Options
	// finalized is false for a server of release 0.3, and until the upgrade from it is finalized.
	finalized bool
	// format is the newest state format that the cluster's active version allows.
	format int
	// marker is the value of the table option "mirror" on the tables that the session can write, or "" for ordinary
	// tables.
	marker string
	open   bool // in a transaction
}

func openTarget(ctx context.Context, o *Options, marker string) (*target, error) {
	c, err := o.Dial()
	if err != nil {
		return nil, err
	}
	t := &target{Client: c, options: o}
	if err = c.OverrideDefaults(ctx); err == nil {
		err = t.exec(ctx, "SET idle_in_transaction_session_timeout = %d", idleTimeout.Milliseconds())
	}
	if err == nil {
		err = t.exec(ctx, "SET skein.mirror = 'probe'; SELECT 1 FROM skein.mirrored_tables LIMIT 0")
		t.finalized = err == nil
		if code := sqlstate.CodeOf(err); t.finalized || undefined(err) || code == sqlstate.ObjectNotInState || code == sqlstate.UndefinedObject {
			err = t.setMarker(ctx, marker)
		}
	}
	if err == nil {
		t.format, err = t.allowedFormat(ctx)
	}
	if err == nil {
		err = t.setNumericRules(ctx)
	}
	if err != nil {
		t.close()
		return nil, fmt.Errorf("connecting to Skein: %w", err)
	}
	return t, nil
}

// setNumericRules chooses the only rules that declare, read and print a numeric exactly, if the server has that type.
func (t *target) setNumericRules(ctx context.Context) error {
	if t.format < ownScalesFormat {
		return nil
	}
	return t.exec(ctx, "SET numeric_rules = 'postgresql'")
}

// allowedFormat returns the state format to write. Until an upgrade is finalized, the previous release must be able to
// read it.
func (t *target) allowedFormat(ctx context.Context) (int, error) {
	if !t.finalized {
		return 1, nil
	}
	if open, err := gateOpen(ctx, t, compat.MirroredPartitions); !open {
		return 2, err
	}
	if open, err := gateOpen(ctx, t, compat.Numerics); !open {
		return ownScalesFormat - 1, err
	}
	return stateVersion, nil
}

// gateOpen reports whether the server has opened a gate that is newer than release 0.4.
func gateOpen(ctx context.Context, t *target, gate compat.Gate) (bool, error) {
	if !t.finalized {
		return false, nil
	}
	rows, err := t.query(ctx, "SELECT min(active_version)::text FROM skein.versions", nil)
	return err == nil && compat.Cluster{Active: int(rows[0][0].integer())}.Open(gate), err
}

// setMarker sets the session's marker, if the server supports read-only tables.
func (t *target) setMarker(ctx context.Context, marker string) error {
	if !t.finalized {
		return nil
	}
	t.marker = marker
	return t.exec(ctx, "SET skein.mirror = %s", sqllex.QuoteString(marker))
}

// undefined reports whether Skein lacks a statement's table.
func undefined(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.UndefinedTable || code == sqlstate.InvalidSchemaName
}

func (t *target) close() {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_ = t.rollback(ctx) // otherwise the transaction ends after idleTimeout
	_ = t.Close()
}

func (t *target) exec(ctx context.Context, format string, args ...any) error {
	_, err := t.Exec(ctx, fmt.Sprintf(format, args...))
	return err
}

// query returns the rows of a query with columns of text or integers. values may be nil.
func (t *target) query(ctx context.Context, query string, values arrow.RecordBatch) (rows []row, _ error) {
	err := t.eachRow(ctx, query, values, func(r row) { rows = append(rows, r) })
	return rows, err
}

// eachRow is query without holding the rows.
func (t *target) eachRow(ctx context.Context, query string, values arrow.RecordBatch, visit func(row)) error {
	return t.QueryWith(ctx, query, values, func(batch arrow.RecordBatch) {
		for i := range int(batch.NumRows()) {
			r := make(row, batch.NumCols())
			for j, column := range batch.Columns() {
				if column.IsValid(i) {
					r[j] = cell{strings.Clone(column.ValueStr(i)), present}
				}
			}
			visit(r)
		}
	})
}

func (t *target) rollback(ctx context.Context) error {
	if !t.open {
		return nil
	}
	t.open = false
	return t.exec(ctx, "ROLLBACK")
}

// createSchema checks for the schema first, because CREATE SCHEMA needs a privilege even if the schema exists.
func (t *target) createSchema(ctx context.Context, name string) error {
	rows, err := t.query(ctx, "SELECT nspname FROM pg_catalog.pg_namespace WHERE nspname = "+sqllex.QuoteString(name), nil)
	if err != nil || len(rows) > 0 {
		return err
	}
	return t.exec(ctx, "CREATE SCHEMA IF NOT EXISTS %s", sqllex.QuoteName(name))
}

func (t *target) tableIDs(ctx context.Context) (map[client.Table]string, error) {
	return t.idsFrom(ctx, "skein.tables")
}

func (t *target) tableID(ctx context.Context, name client.Table) (string, error) {
	ids, err := t.idsFrom(ctx, "skein.tables WHERE table_name = "+sqllex.QuoteString(name.Name))
	return ids[name], err
}

// markedTables returns the ids of the tables that have the session's marker.
func (t *target) markedTables(ctx context.Context) (map[client.Table]string, error) {
	if t.marker == "" {
		return nil, nil
	}
	return t.idsFrom(ctx, "skein.mirrored_tables WHERE mirror_id = "+sqllex.QuoteString(t.marker))
}

func (t *target) idsFrom(ctx context.Context, from string) (map[client.Table]string, error) {
	rows, err := t.query(ctx, "SELECT table_schema, table_name, table_id FROM "+from, nil)
	ids := make(map[client.Table]string, len(rows))
	for _, r := range rows {
		ids[client.Table{Schema: r[0].text, Name: r[1].text}] = r[2].text
	}
	return ids, err
}

func quoted(name client.Table) string { return sqllex.QuoteName(name.Schema, name.Name) }

// tableOf returns the name that a source table has in Skein.
func (t *target) tableOf(source *table) client.Table {
	return t.options.targetOf(client.Table{Schema: source.Schema, Name: source.Name})
}

func (t *target) nameOf(source *table) string { return quoted(t.tableOf(source)) }

// create creates a table that the session can write.
func (t *target) create(ctx context.Context, name client.Table, columns []column, key []string) error {
	definition, options := columnDefinitions(columns), ""
	if len(key) > 0 {
		definition += ", PRIMARY KEY (" + nameList(key) + ")"
	}
	if t.marker != "" {
		options = " WITH (mirror = " + sqllex.QuoteString(t.marker) + ")"
	}
	return t.exec(ctx, "CREATE TABLE %s (%s)%s", quoted(name), definition, options)
}

// protect gives a table the session's marker.
func (t *target) protect(ctx context.Context, name client.Table) error {
	if t.marker == "" {
		return nil
	}
	return t.exec(ctx, "ALTER TABLE %s SET (mirror = %s)", quoted(name), sqllex.QuoteString(t.marker))
}

func (t *target) release(ctx context.Context, name client.Table) error {
	return t.exec(ctx, "ALTER TABLE %s RESET (mirror)", quoted(name))
}

func (t *target) ingest(ctx context.Context, name client.Table, rows *rowReader) error {
	_, err := t.Ingest(ctx, name, client.Append, rows)
	if err == nil || rows.err != nil {
		return err
	}
	switch code := sqlstate.CodeOf(err); {
	case code == sqlstate.UniqueViolation:
		return diverged(rows.table, err.Error())
	case code == sqlstate.FeatureNotSupported || strings.HasPrefix(string(code), "22"):
		return fmt.Errorf("a value of %s does not fit its type in Skein: %w\n%s", rows.table, err, textHint)
	}
	return fmt.Errorf("writing the rows of %s: %w", rows.table, err)
}

func diverged(t *table, how string) error {
	return needsCopy("the mirror of %s no longer matches its source: %s", t, how)
}
