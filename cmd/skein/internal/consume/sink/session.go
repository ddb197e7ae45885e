// Package sink is the Skein side of `skein consume`: the target table, its offsets and its rejects.
//
// Rows, rejects and offsets change in one transaction. It commits only if the offsets are those that the session has last
// read or written, and if the tables are still those that the offsets belong to. After any error the caller must close
// the session, and start again from the stored offsets.
package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/cmd/skein/internal/records"
	"skein/internal/base/consumername"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

const closeTimeout = 2 * time.Second

// timeouts bound how long the locks of a killed or paused consumer delay its successor.
var timeouts = []string{"SET idle_in_transaction_session_timeout = '10s'", "SET statement_timeout = '1min'"}

// ErrStale means that the offsets or a table's definition have changed since the session read them.
var ErrStale = errors.New("the offsets or the table have changed")

// Session is a session in Skein, for one table and one topic. It is not safe for concurrent use.
type Session struct {
	client                  *client.Client
	table, offsets, rejects client.Table
	moved                   client.Table // without a name unless keys can change
	versions                client.Table // without a name unless changes have versions
	hashesKeys              bool
	topic, versionBy        string
	cluster, zone           string
}

// Open takes ownership of a client, also if it fails.
func Open(ctx context.Context, c *client.Client, table client.Table, topic string, o records.Options) (*Session, error) {
	s := &Session{client: c, table: table, topic: topic, versionBy: o.VersionBy, hashesKeys: o.HashesKeys()}
	if err := s.configure(ctx); err != nil {
		s.Close()
		return nil, fmt.Errorf("connecting to Skein: %w", err)
	}
	s.offsets, s.rejects = companion(s.table, consumername.OffsetsPrefix, ""), companion(s.table, "", consumername.RejectsSuffix)
	if o.MovesRows() {
		s.moved = companion(s.table, consumername.MovedPrefix, "")
	}
	if o.VersionBy != "" {
		s.versions = companion(s.table, consumername.VersionsPrefix, "")
	}
	return s, nil
}

// configure overrides all defaults but the user's schema and time zone.
func (s *Session) configure(ctx context.Context) error {
	rows, err := s.query(ctx, "SELECT max(cluster_id), current_schema, current_setting('TimeZone') FROM skein.cluster")
	if err != nil {
		return err
	}
	s.cluster, s.table.Schema, s.zone = rows[0][0], cmp.Or(s.table.Schema, rows[0][1], "public"), rows[0][2]
	if err := s.client.OverrideDefaults(ctx); err != nil {
		return err
	}
	for _, statement := range timeouts {
		if err := s.setTimeout(ctx, statement); err != nil {
			return err
		}
	}
	return s.exec(ctx, "SET numeric_rules = 'postgresql'; SET default_transaction_isolation = 'read committed'; SET TIME ZONE "+sqllex.QuoteString(s.zone))
}

// setTimeout runs a SET. The server refuses a timeout above the user's ceiling, and the lower one then stays.
func (s *Session) setTimeout(ctx context.Context, statement string) error {
	if err := s.exec(ctx, statement); sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
		return err
	}
	return nil
}

// companion names a table that belongs to another.
func companion(of client.Table, prefix, suffix string) client.Table {
	return client.Table{Schema: of.Schema, Name: consumername.Companion(of.Name, prefix, suffix)}
}

// Close rolls back, and ends the connection.
func (s *Session) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if s.exec(ctx, "ROLLBACK") == nil { // Otherwise the session expires.
		s.client.EndSession()
	}
	_ = s.client.Close()
}

// Table returns the target table, with its schema.
func (s *Session) Table() client.Table { return s.table }

// RejectsName returns the quoted name of the table of rejects.
func (s *Session) RejectsName() string { return quoted(s.rejects) }

// Destination identifies the target table among those of all databases.
func (s *Session) Destination() string { return s.cluster + "-" + quoted(s.table) }

func (s *Session) exec(ctx context.Context, statement string) error {
	_, err := s.client.Exec(ctx, statement)
	return err
}

// query returns a small result as text, with "" for NULL.
func (s *Session) query(ctx context.Context, query string) (rows [][]string, _ error) {
	err := s.client.QueryWith(ctx, query, nil, func(batch arrow.RecordBatch) {
		for i := range int(batch.NumRows()) {
			row := make([]string, batch.NumCols())
			for j, column := range batch.Columns() {
				if column.IsValid(i) {
					row[j] = strings.Clone(column.ValueStr(i))
				}
			}
			rows = append(rows, row)
		}
	})
	return rows, err
}

func quoted(t client.Table) string { return sqllex.QuoteName(t.Schema, t.Name) }

// named is the condition for a table's rows in a system table.
func named(t client.Table) string {
	return "table_schema = " + sqllex.QuoteString(t.Schema) + " AND table_name = " + sqllex.QuoteString(t.Name)
}

// eachName formats and joins names. The format's arguments are the quoted name and its number, which starts at first.
func eachName(names []string, first int, format, separator string) string {
	parts := make([]string, len(names))
	for i, name := range names {
		parts[i] = fmt.Sprintf(format, sqllex.QuoteName(name), first+i)
	}
	return strings.Join(parts, separator)
}

func nameList(names []string) string { return eachName(names, 1, "%[1]s", ", ") }

func stringList(texts ...string) string {
	literals := make([]string, len(texts))
	for i, text := range texts {
		literals[i] = sqllex.QuoteString(text)
	}
	return strings.Join(literals, ", ")
}
